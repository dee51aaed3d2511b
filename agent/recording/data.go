package recording

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
)

// Data holds arbitrary bytes. Text is written to the file as text, so that users can read and search it. Other bytes are
// escaped as in %1f, and a run of zeros as in %{12}.
type Data []byte

// longestRun bounds how much memory a small file can ask for.
const longestRun = 99

// MarshalText implements encoding.TextMarshaler.
func (d Data) MarshalText() ([]byte, error) {
	var text []byte
	for len(d) > 0 {
		zeros := 0
		for zeros < min(len(d), longestRun) && d[zeros] == 0 {
			zeros++
		}
		c := d[0]
		switch {
		case zeros > 1:
			text = fmt.Appendf(text, "%%{%d}", zeros)
		case c == '\n' || c == '\t' || c >= ' ' && c <= '~' && c != '%':
			text = append(text, c)
		default:
			text = fmt.Appendf(text, "%%%02x", c)
		}
		d = d[max(zeros, 1):]
	}
	return text, nil
}

var errEscape = errors.New("invalid escape: % must be followed by two hex digits or a count in braces")

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Data) UnmarshalText(text []byte) error {
	var data []byte
	for {
		plain, rest, escaped := bytes.Cut(text, []byte("%"))
		data = append(data, plain...)
		if !escaped {
			*d = data
			return nil
		}
		if len(rest) < 2 {
			return errEscape
		}
		if rest[0] == '{' {
			count, after, closed := bytes.Cut(rest[1:], []byte("}"))
			zeros, err := strconv.ParseUint(string(count), 10, 8)
			if !closed || err != nil || zeros > longestRun {
				return errEscape
			}
			data, text = append(data, make([]byte, zeros)...), after
			continue
		}
		one, err := hex.DecodeString(string(rest[:2]))
		if err != nil {
			return errEscape
		}
		data, text = append(data, one...), rest[2:]
	}
}
