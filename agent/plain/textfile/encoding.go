package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// EncodingError is the first place at which a file is neither UTF-8 nor what its byte order mark says.
type EncodingError struct {
	Name         string
	Line, Column int // from 1
	Cause        string
}

func (e *EncodingError) Error() string {
	return fmt.Sprintf("%s:%d:%d: %s; save the file as UTF-8", e.Name, e.Line, e.Column, e.Cause)
}

// toUTF8 follows a byte order mark, and otherwise requires UTF-8. A file does not name its code page, and a wrong
// guess would corrupt names and passwords. If lossy is set, it leaves invalid bytes in the text.
func toUTF8(name string, data []byte, lossy bool) (string, error) {
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return "", fmt.Errorf("cannot decode %s: %w", name, err)
	}
	const mixed = "the file mixes UTF-16 with another encoding"
	text := string(decoded)
	isLittleEndian := bytes.HasPrefix(data, []byte("\xff\xfe"))
	isUTF16 := isLittleEndian || bytes.HasPrefix(data, []byte("\xfe\xff"))
	// A line that a shell has appended with >> can decode without an error, but its line end is a single byte.
	if isLittleEndian && bytes.HasSuffix(data, []byte("\n")) {
		return "", encodingError(name, text[:strings.LastIndex(text, "\n")+1], mixed)
	}
	for i, r := range text {
		switch {
		case r == 0:
			return "", encodingError(name, text[:i], "found a NUL byte (the file may be binary, or UTF-16 without a byte order mark)")
		case r != utf8.RuneError:
		case isUTF16:
			return "", encodingError(name, text[:i], mixed)
		case !lossy && !strings.HasPrefix(text[i:], string(utf8.RuneError)):
			return "", encodingError(name, text[:i], fmt.Sprintf("byte 0x%02X is not valid UTF-8 (the file may use a legacy encoding such as Windows-1252)", text[i]))
		}
	}
	return text, nil
}

// encodingError places a cause at the end of before.
func encodingError(name, before, cause string) error {
	before = Clean(before)
	lastLine := before[strings.LastIndex(before, "\n")+1:]
	return &EncodingError{Name: name, Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(lastLine) + 1, Cause: cause}
}
