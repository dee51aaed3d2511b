package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// utf16Order is the byte order of text in UTF-16, and nil for what is not. Without
// a mark the zero bytes tell: UTF-8 has none, and in UTF-16 every letter, digit and
// line end of ASCII has one, before it or behind it.
func utf16Order(data []byte) binary.ByteOrder {
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		return binary.LittleEndian
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		return binary.BigEndian
	case len(data) < 4 || len(data)%2 != 0:
		return nil
	case data[0] != 0 && data[1] == 0 && mostlyASCII(data, binary.LittleEndian):
		return binary.LittleEndian
	case data[0] == 0 && data[1] != 0 && mostlyASCII(data, binary.BigEndian):
		return binary.BigEndian
	}
	return nil
}

// mostlyASCII reports whether half of the characters are ASCII that text has, and
// none is a control character.
func mostlyASCII(data []byte, order binary.ByteOrder) bool {
	ascii := 0
	for i := 0; i < len(data); i += 2 {
		switch u := order.Uint16(data[i:]); {
		case u < ' ' && u != '\t' && u != '\n' && u != '\r':
			return false
		case u < utf8.RuneSelf:
			ascii++
		}
	}
	return ascii >= len(data)/4
}

// decodeUTF16 refuses what is UTF-16 in its beginning only: ">>" of an older
// PowerShell or of a Unix shell puts text of another encoding behind it.
func decodeUTF16(name string, data []byte, order binary.ByteOrder) (string, error) {
	var out strings.Builder
	for i := 0; i < len(data); i += 2 {
		if i+1 == len(data) {
			return "", mixed(name, out.String())
		}
		r := rune(order.Uint16(data[i:]))
		if utf16.IsSurrogate(r) {
			if i+4 > len(data) {
				return "", mixed(name, out.String())
			}
			r = utf16.DecodeRune(r, rune(order.Uint16(data[i+2:])))
			i += 2
		}
		if r == 0 || r == utf8.RuneError || r == 0xFFFE {
			return "", mixed(name, out.String())
		}
		out.WriteRune(r)
	}
	return out.String(), nil
}

func mixed(name, before string) error {
	return fmt.Errorf("%s: the file mixes UTF-16 with another encoding; save it as UTF-8", place(name, before))
}
