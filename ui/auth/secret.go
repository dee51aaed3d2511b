package auth

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"strings"
)

// sessionChars is the length of a session's secret.
const sessionChars = 43

func newSecret() string { return base64.RawURLEncoding.EncodeToString(random(32)) }

// NewID is a new id of a kind.
func NewID(kind string) string { return kind + hex.EncodeToString(random(8)) }

// NewToken is the text of a new API token, and its id.
func NewToken() (text, id string) {
	id = hex.EncodeToString(random(8))
	return "lpat_" + id + "_" + hex.EncodeToString(random(16)), id
}

func isTokenText(s string) bool {
	if len(s) != 5+16+1+32 || s[:5] != "lpat_" || s[21] != '_' {
		return false
	}
	_, err := hex.DecodeString(s[5:21] + s[22:])
	return err == nil
}

// codeLetters omits letters that are easily misread (Crockford's base 32).
const codeLetters = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// newCodeText is a code of 100 bits that people can type.
func newCodeText() string {
	var b strings.Builder
	for i, r := range random(20) {
		if i > 0 && i%5 == 0 {
			b.WriteByte('-')
		}
		b.WriteByte(codeLetters[r&31])
	}
	return b.String()
}

// plainCode removes separators and corrects misread letters.
func plainCode(s string) string {
	return strings.NewReplacer("-", "", " ", "", "O", "0", "I", "1", "L", "1").Replace(strings.ToUpper(strings.TrimSpace(s)))
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) //nolint:errcheck // never fails
	return b
}
