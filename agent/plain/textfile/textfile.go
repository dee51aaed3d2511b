// Package textfile reads files of text as people save them: with a byte-order
// mark in UTF-8 or UTF-16, with the line ends of Windows or of an old Mac, and where the
// format allows it packed with gzip. What comes out is UTF-8 with "\n" and nothing
// else changed. What is not text, or is in an encoding that cannot be told with
// certainty, is refused with the place and what to do.
package textfile

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"
)

// Limit is the maximum size of a text file, both on disk and decompressed.
const Limit = 4 << 20

// mark is U+FEFF, which Windows puts before UTF-8 and UTF-16.
const mark = "\uFEFF"

// ReadFile reads a file of text.
func ReadFile(path string) (string, error) { return read(path, Decode) }

// ReadPacked reads a file of text that may be packed with gzip.
func ReadPacked(path string) (string, error) { return read(path, DecodePacked) }

func read(path string, decode func(string, []byte) (string, error)) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, Limit+1)) // a pipe or a device has no size to ask for
	if err != nil {
		return "", err
	}
	return decode(path, data)
}

// Decode is the text of a file's bytes. Errors begin with name, which is the file's
// or says what the text is for.
func Decode(name string, data []byte) (string, error) {
	if len(data) > Limit {
		return "", tooLong(name)
	}
	return decode(name, data, false)
}

func decode(name string, data []byte, lossy bool) (string, error) {
	if kind := binaryKind(data); kind != "" {
		return "", fmt.Errorf("%s is %s, not plain text", name, kind)
	}
	text, err := toUTF8(name, data, lossy)
	return Clean(text), err
}

// DecodePacked is Decode for text that may be packed with gzip, as cloud-init takes
// its user data.
func DecodePacked(name string, data []byte) (string, error) {
	if len(data) > Limit {
		return "", tooLong(name)
	}
	if !bytes.HasPrefix(data, []byte("\x1f\x8b")) {
		return Decode(name, data)
	}
	unpack, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return "", fmt.Errorf("cannot decompress %s: %w", name, err)
	}
	data, err = io.ReadAll(io.LimitReader(unpack, Limit+1))
	if err != nil {
		return "", fmt.Errorf("cannot decompress %s (the file may be truncated): %w", name, err)
	}
	return Decode(name, data)
}

// Clean takes byte-order marks and foreign line ends out of text that is decoded
// already, as that of a JSON string.
func Clean(s string) string {
	// What "copy a+b" joins on Windows ends with Ctrl-Z.
	s = strings.TrimSuffix(s, "\x1a")
	if strings.Contains(s, "\r") {
		s = strings.ReplaceAll(s, "\r\n", "\n")
		// In a text that has "\n", a lone "\r" is intentional, as in a script that redraws its line.
		if !strings.Contains(s, "\n") {
			s = strings.ReplaceAll(s, "\r", "\n")
		}
	}
	if !strings.Contains(s, mark) {
		return s
	}
	// Files that were joined have a mark at the start of each.
	lines := strings.SplitAfter(s, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimLeft(line, mark)
	}
	return strings.Join(lines, "")
}

// binaryKind names the kinds of file that are given in place of text.
func binaryKind(data []byte) string {
	isText := utf8.Valid(data) && bytes.IndexByte(data, 0) < 0
	if tool := EncryptedWith(data); tool != "" && !isText {
		return "still encrypted with " + tool
	}
	for _, k := range []struct{ start, kind string }{
		{"\x1f\x8b", "compressed with gzip"},
		{"\x1f\uFFFD", "compressed with gzip and corrupted by a text conversion"},
		{"BZh", "compressed with bzip2"},
		{"\xfd7zXZ\x00", "compressed with xz"},
		{"\x28\xb5\x2f\xfd", "compressed with zstd"},
		{"PK\x03\x04", "a ZIP archive or an office document"},
		{"\xd0\xcf\x11\xe0", "an office document"},
		{"{\\rtf", "an RTF document"},
		{"%PDF-", "a PDF document"},
		{"\x7fELF", "an executable"},
		{"\xff\xfe\x00\x00", "UTF-32 data"},
		{"\x00\x00\xfe\xff", "UTF-32 data"},
	} {
		if bytes.HasPrefix(data, []byte(k.start)) {
			return k.kind
		}
	}
	return ""
}

func tooLong(name string) error {
	return fmt.Errorf("%s exceeds the limit of %d MiB for text files", name, Limit>>20)
}

// Lines returns the lines of a list such as authorized_keys, without blank lines and comments.
func Lines(s string) (out []string) {
	for line := range strings.FieldsFuncSeq(Clean(s), func(r rune) bool { return r == '\n' || r == '\r' }) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			out = append(out, line)
		}
	}
	return out
}

// DecodeAnySize is Decode for callers that have a limit of their own.
func DecodeAnySize(name string, data []byte) (string, error) { return decode(name, data, false) }

// DecodeLossy is DecodeAnySize for a file of which only parts are used. It replaces each byte that is not UTF-8 by
// U+FFFD, and reports whether there was one. The caller must then refuse to use the parts that have this character.
func DecodeLossy(name string, data []byte) (text string, replaced bool, err error) {
	text, err = decode(name, data, true)
	if utf8.ValidString(text) {
		return text, false, err
	}
	return string([]rune(text)), true, err
}
