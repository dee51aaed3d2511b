package luks

import (
	"bytes"
	"encoding/json"
	"io"
	"strconv"
)

// maxTokens is cryptsetup's limit.
const maxTokens = 32

// ReadNote returns the HeaderOptions.Note of the volume that begins at byte off, or nil if LPMOS has left none there.
func ReadNote(r io.ReaderAt, off int64) json.RawMessage {
	b := make([]byte, metadataBytes)
	_, err := r.ReadAt(b, off)
	if err != nil || !bytes.HasPrefix(b, []byte(primaryMagic)) {
		return nil
	}
	text, _, _ := bytes.Cut(b[binaryBytes:], []byte{0})
	var metadata struct {
		Tokens map[string]struct {
			Type string          `json:"type"`
			Note json.RawMessage `json:"note"`
		} `json:"tokens"`
	}
	if json.Unmarshal(text, &metadata) != nil {
		return nil
	}
	for id := range maxTokens {
		token := metadata.Tokens[strconv.Itoa(id)]
		if token.Type == noteType {
			return token.Note
		}
	}
	return nil
}
