package console

import (
	"bytes"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

var filtered = []struct{ about, in, want string }{
	{"a menu", "\x1b[2J\x1b[01;01H\x1b[1;44mBoot\x1b[?25l\x1b(0q\r\n", "\x1b[2J\x1b[01;01H\x1b[1;44mBoot\x1b[?25l\x1b(0q\r\n"},
	{"UTF-8", "┌─┐ größe Ŀ 日本", "┌─┐ größe Ŀ 日本"},
	{"CP437, then UTF-8", "\xda\xc4\xc4\xbf \xc9\xcd\xbb \xc0\xc4\xd9 \xff für", "┌──┐ ╔═╗ └─┘   für"},
	{"title and clipboard", "a\x1b]0;title\ab\x1b]52;c;eA==\x1b\\c", "abc"},
	{"other strings", "a\x1bP$q\x1b\\\x1b_G\x1b\\b", "ab"},
	{"a string that never ends", "\x1b]noise\nlogin:", "\nlogin:"},
	{"questions", "a\x1b[6n\x1b[c\x1bZ\x05\x1b[21tb", "ab"},
	{"modes of the viewer's terminal", "\x1b[?1000h\x1b[3J\x1b[5i\x1b[>4;2m\x1b%@\x1b[=3h\x1b[?7l", ""},
	{"controls of eight bits", "\u009d0;x\u009c\x9b\u202e", "0;x¢"},
	{"a sequence within a sequence", "\x1b\x1b[6n]0;x\x1b\x00]0;y\a", "]0;x"},
	{"a long sequence", "\x1b[" + strings.Repeat("1;", 99) + "mx", "x"},
	{"a reset", "\x1bc", reset},
}

func TestFilter(t *testing.T) {
	t.Parallel()
	for _, c := range filtered {
		if got := string(new(filter).clean([]byte(c.in))); got != c.want {
			t.Errorf("%s: got %q, want %q", c.about, got, c.want)
		}
	}
}

func FuzzFilter(f *testing.F) {
	for _, c := range filtered {
		f.Add([]byte(c.in))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		whole := new(filter).clean(in)
		var slow filter
		var pieces []byte
		for _, b := range in {
			pieces = append(pieces, slow.clean([]byte{b})...)
		}
		if !bytes.Equal(whole, pieces) {
			t.Errorf("at once %q, byte by byte %q", whole, pieces)
		}
		if !utf8.Valid(whole) || bytes.Contains(whole, []byte("\x1b]")) || !bytes.Equal(new(filter).clean(whole), whole) {
			t.Errorf("%q is not clean", whole)
		}
		if text := Plain(string(whole)); strings.ContainsFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }) {
			t.Errorf("%q is not plain", text)
		}
	})
}

func TestPlain(t *testing.T) {
	t.Parallel()
	got := Plain(reset + "\x1b[1monx\b \be\r\r\n\r\n1%\r2%\x1b[05;01HBo\x1b[05;03Hot\x1b[06;01HExit")
	if want := "one\n\n1%\n2%\nBoot\nExit"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
