package fastjson

import (
	"hash/maphash"
	"unicode/utf8"
)

// scanner takes pieces off the front of a text.
type scanner struct {
	rest  []byte
	words [1 << 13]string // read lately, by their hash
}

var seed = maphash.MakeSeed()

func (s *scanner) intern(text []byte) string {
	word := &s.words[maphash.Bytes(seed, text)%uint64(len(s.words))]
	if *word != string(text) {
		*word = string(text)
	}
	return *word
}

// take skips the text if it comes next.
func (s *scanner) take(text string) bool {
	if len(s.rest) < len(text) || string(s.rest[:len(text)]) != text {
		return false
	}
	s.rest = s.rest[len(text):]
	return true
}

func (s *scanner) next(n int) []byte {
	piece := s.rest[:n]
	s.rest = s.rest[n:]
	return piece
}

// plainString takes a string of ASCII without escapes, with its quotes. Otherwise it takes nothing.
func (s *scanner) plainString() (quoted []byte, ok bool) {
	if len(s.rest) == 0 || s.rest[0] != '"' {
		return nil, false
	}
	for i, c := range s.rest[1:] {
		if c == '"' {
			return s.next(i + 2), true
		}
		if c < ' ' || c == '\\' || c >= utf8.RuneSelf {
			break
		}
	}
	return nil, false
}

// integer takes a sign and digits. After a leading 0, JSON allows no more.
func (s *scanner) integer() []byte {
	first := 0
	if len(s.rest) > 0 && s.rest[0] == '-' {
		first = 1
	}
	end := first
	for end < len(s.rest) && '0' <= s.rest[end] && s.rest[end] <= '9' {
		end++
		if s.rest[first] == '0' {
			break
		}
	}
	return s.next(end)
}

// value takes the next value of any kind, without checking it.
func (s *scanner) value() []byte {
	depth, quoted := 0, false
	for i := 0; i < len(s.rest); i++ {
		switch c := s.rest[i]; {
		case c == '"':
			quoted = !quoted
		case quoted:
			if c == '\\' {
				i++
			}
		case depth == 0 && (c == ',' || c == '}' || c == ']'):
			return s.next(i)
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
	}
	return s.next(len(s.rest))
}
