package cloudinit

import (
	"encoding/base64"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"strings"
)

// Split returns the files that Combine made a message of. Any other user data is one file without a name, and blank
// user data is none.
func Split(userData string) []File {
	if strings.TrimSpace(userData) == "" {
		return nil
	}
	whole := []File{{Text: userData}}
	body, isCombined := strings.CutPrefix(userData, combinedHeader)
	if !isCombined {
		return whole
	}
	var files []File
	parts := multipart.NewReader(strings.NewReader(body), combinedBoundary)
	for {
		part, err := parts.NextRawPart()
		if errors.Is(err, io.EOF) && len(files) > 0 {
			return files
		}
		if err != nil {
			return whole
		}
		file, ok := fileOfPart(part, len(files)+1)
		if !ok {
			return whole
		}
		files = append(files, file)
	}
}

// fileOfPart reverses mimePart. It fails if the part was edited so that combining it again would change its meaning.
func fileOfPart(part *multipart.Part, number int) (_ File, ok bool) {
	var body io.Reader = part
	switch part.Header.Get("Content-Transfer-Encoding") {
	case "7bit":
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, part)
	default:
		return File{}, false
	}
	text, err := io.ReadAll(body)
	if err != nil {
		return File{}, false
	}
	_, params, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // without it, the name has no prefix
	name, isInOrder := strings.CutPrefix(params["filename"], orderPrefix(number))
	hasOwnType := part.Header.Get("Content-Type") == headerTypes[known(string(text))]
	return File{Name: name, Text: string(text)}, isInOrder && hasOwnType && part.Header.Get("Merge-Type") == combinedMergeType
}
