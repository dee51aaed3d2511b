package console

import (
	"bytes"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	esc = 0x1b

	maxSequence = 64   // bytes; a longer escape sequence is dropped
	maxString   = 4096 // bytes; noise on the line can begin a control string that never ends
)

// drawing matches the escape sequences (ECMA-48, DEC VT220) that do nothing but draw. All others are dropped:
// they could set a viewer's title or clipboard, or make every viewer's terminal type an answer.
// Wrapping cannot be switched off either: SeaBIOS leaves it off, which would cut every long line after it.
var drawing = regexp.MustCompile(`^\x1b(?:[78DEM]|[()][0B]|\[(?:[0-9;]*[@A-HKLMPSTXdfmr]|0?[012]?J|[su]|4[hl]|\?(?:1|6|25)[hl]))$`)

// Restore undoes every mode that a console's output can set, and leaves the cursor where it is.
const Restore = "\x1b7\x1b[r\x1b[?6l\x1b8" + plainModes

const plainModes = "\x1b[m\x1b(B\x1b)B\x0f\x1b[4l\x1b[?1l\x1b[?25h"

// reset stands in for ESC c, which in many terminals also erases the scrollback and the title.
const reset = plainModes + "\x1b[?6l\x1b[r\x1b[H\x1b[2J"

// cp437 is the upper half of the PC's character set, in which firmware draws its menus.
var cp437 = []rune("ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
	"└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■ ")

// filter turns what a machine sends into UTF-8 that is safe on any terminal. It holds back an unfinished
// character or escape sequence, so each result stands by itself.
type filter struct {
	partial  []byte // of a character
	sequence []byte // from ESC on
	skip     int    // how much more of a control string is skipped
	legacy   bool   // the last character beyond ASCII was not UTF-8
}

func (f *filter) clean(in []byte) (out []byte) {
	in = append(f.partial, in...)
	for utf8.FullRune(in) {
		r, size := f.decode(in)
		in = in[size:]
		out = f.put(out, r)
	}
	f.partial = bytes.Clone(in)
	return out
}

func (f *filter) decode(in []byte) (rune, int) {
	r, size := utf8.DecodeRune(in)
	if r < utf8.RuneSelf {
		return r, 1
	}
	// A line or block followed by a corner or shade, such as ─┐, happens to be valid UTF-8.
	box := size == 2 && (in[0] == 0xc4 || in[0] == 0xcd || in[0] >= 0xda) && in[1] >= 0xb0
	if f.legacy = size == 1 || f.legacy && box; f.legacy {
		return cp437[in[0]-0x80], 1
	}
	return r, size
}

func (f *filter) put(out []byte, r rune) []byte {
	switch {
	case r == esc:
		f.sequence, f.skip = append(f.sequence[:0], esc), 0
	case r == '\a' || r == 0x18 || r == 0x1a: // BEL ends a string; CAN and SUB cancel anything
		f.sequence, f.skip = f.sequence[:0], 0
	case strings.ContainsRune("\b\t\n\v\f\r\x0e\x0f", r):
		f.skip = 0
		return append(out, byte(r))
	case f.skip > 0:
		f.skip--
	case unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
	case len(f.sequence) > 0 && r < utf8.RuneSelf:
		return f.continueSequence(out, byte(r))
	default:
		f.sequence = f.sequence[:0]
		return utf8.AppendRune(out, r)
	}
	return out
}

func (f *filter) continueSequence(out []byte, b byte) []byte {
	first := len(f.sequence) == 1
	if len(f.sequence) < maxSequence {
		f.sequence = append(f.sequence, b)
	}
	switch {
	case b < '0', f.sequence[1] == '[' && (first || b < '@'):
		return out // more follows
	case first && strings.IndexByte("]PX^_", b) >= 0:
		f.skip = maxString
	case first && b == 'c':
		out = append(out, reset...)
	case drawing.Match(f.sequence):
		out = append(out, f.sequence...)
	}
	f.sequence = f.sequence[:0]
	return out
}

var control = regexp.MustCompile(`\x1b\[(\d*)[0-9;]*([Hf])|\x1b(?:\[[?0-9;]*|[()])?.|[\x00-\x08\x0a-\x1f]`)

// Plain turns a console's output into lines of text. Screens that were cleared stay.
func Plain(output string) string {
	var text []byte
	row, fresh, from := "", false, 0 // fresh: the cursor has left the line
	write := func(s string) {
		if s == "" {
			return
		}
		if fresh && len(text) > 0 && text[len(text)-1] != '\n' {
			text = append(text, '\n')
		}
		text, fresh = append(text, s...), false
	}
	for _, at := range control.FindAllStringSubmatchIndex(output, -1) {
		write(output[from:at[0]])
		from = at[1]
		switch {
		case at[4] >= 0:
			to := output[at[2]:at[3]]
			row, fresh = to, fresh || to != row || to == ""
		case output[at[0]] == '\b':
			if last, size := utf8.DecodeLastRune(text); last != '\n' {
				text = text[:len(text)-size]
			}
		case output[at[0]] == '\r':
			fresh = true
		case output[at[0]] == '\n':
			text, row = append(text, '\n'), ""
		}
	}
	write(output[from:])
	return string(text)
}
