// Package strictjson refuses JSON that is ambiguous or too expensive to read.
package strictjson

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// The limits of a JSON document from outside. The size is limited where it is read.
const (
	maxDepth  = 25
	maxTokens = 25_000 // enough to name every machine
)

// Decode is json.Unmarshal for documents from outside.
func Decode(data []byte, v any) error {
	if err := checkBeyondSyntax(data); err != nil {
		return err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return cmp.Or(checkSyntax(data), err)
	}
	return nil
}

// Check refuses a document that two readers could understand in two ways or
// that costs more to read than it can be worth: not UTF-8, a name given twice in
// one object (RFC 8259 section 4), half a surrogate pair (section 8.2), more
// than 25 levels or 25,000 tokens, or anything after its end.
func Check(data []byte) error {
	if err := checkBeyondSyntax(data); err != nil {
		return err
	}
	return checkSyntax(data)
}

func checkBeyondSyntax(data []byte) error {
	if !utf8.Valid(data) {
		return errors.New("the JSON is not valid UTF-8")
	}
	if loneSurrogate(data) {
		return errors.New("a JSON string contains an unpaired surrogate")
	}
	return checkStructure(data)
}

func checkSyntax(data []byte) error {
	if json.Valid(data) {
		return nil
	}
	err := json.NewDecoder(bytes.NewReader(data)).Decode(new(json.RawMessage))
	if err == nil {
		return errors.New("unexpected data after the end of the JSON")
	}
	syntax, isSyntax := errors.AsType[*json.SyntaxError](err)
	if isSyntax {
		return fmt.Errorf("invalid JSON at byte %d: %w", syntax.Offset-1, err)
	}
	return fmt.Errorf("invalid JSON at byte %d: %w", len(data), io.ErrUnexpectedEOF)
}

// checkStructure counts tokens and levels, and compares names. It does without json.Decoder.Token, which takes
// longer than decoding the document twice.
func checkStructure(data []byte) error {
	var open []map[string]bool // the names at each level
	for tokens := 1; ; tokens++ {
		data = bytes.TrimLeft(data, jsonSpace+",:")
		if len(data) == 0 {
			return nil
		}
		token := data[:tokenLength(data)]
		data = bytes.TrimLeft(data[len(token):], jsonSpace)
		opens := token[0] == '{' || token[0] == '['
		switch {
		case tokens > maxTokens:
			return fmt.Errorf("the JSON exceeds the limit of %d tokens", maxTokens)
		case opens && len(open) == maxDepth:
			return fmt.Errorf("the JSON is nested more than %d levels deep", maxDepth)
		case opens:
			open = append(open, map[string]bool{})
		case len(open) == 0:
			return nil // it is a single value, or no JSON
		case token[0] == '}' || token[0] == ']':
			open = open[:len(open)-1]
		case bytes.HasPrefix(data, []byte(":")):
			name, names := nameIn(token), open[len(open)-1]
			if names[name] {
				return fmt.Errorf("duplicate key %.80q in a JSON object", name)
			}
			names[name] = true
		}
	}
}

const jsonSpace = " \t\r\n"

// tokenLength measures the bracket, string or other value with which data begins.
func tokenLength(data []byte) int {
	if data[0] != '"' {
		return max(1, len(data)-len(bytes.TrimLeftFunc(data, isInLiteral)))
	}
	for i := 1; i < len(data); i++ {
		switch data[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(data)
}

func isInLiteral(r rune) bool { return !strings.ContainsRune(jsonSpace+`,:{}[]"`, r) }

func nameIn(token []byte) (name string) {
	if !bytes.ContainsRune(token, '\\') {
		return string(bytes.Trim(token, `"`))
	}
	_ = json.Unmarshal(token, &name) // checkSyntax reports the error
	return name
}

// loneSurrogate looks for \uD800 to \uDFFF that is not a high one followed by a
// low one. Outside of strings a backslash is an error that the decoder finds.
func loneSurrogate(data []byte) bool {
	for i := 0; i < len(data); i++ {
		if data[i] != '\\' {
			continue
		}
		r, ok := escaped(data[i:])
		if !ok {
			i++ // skips what is escaped, another backslash perhaps
			continue
		}
		i += 5
		switch {
		case r >= 0xDC00 && r <= 0xDFFF:
			return true
		case r >= 0xD800 && r <= 0xDBFF:
			low, ok := escaped(data[i+1:])
			if !ok || low < 0xDC00 || low > 0xDFFF {
				return true
			}
			i += 6
		}
	}
	return false
}

// escaped reads a \uXXXX at the start of b.
func escaped(b []byte) (rune, bool) {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	var r rune
	for _, c := range b[2:6] {
		r <<= 4
		switch {
		case c >= '0' && c <= '9':
			r |= rune(c - '0')
		case c >= 'a' && c <= 'f':
			r |= rune(c-'a') + 10
		case c >= 'A' && c <= 'F':
			r |= rune(c-'A') + 10
		default:
			return 0, false
		}
	}
	return r, true
}
