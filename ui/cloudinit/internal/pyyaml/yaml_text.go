package pyyaml

import (
	"strconv"
	"strings"
	"unicode"
)

func (r *reader) nothing() *Node {
	return &Node{At: r.Position, Kind: IsNothing, Tag: "null", Read: "null"}
}

func TextNode(at Position, text string) *Node {
	return &Node{At: at, Kind: IsText, Tag: "str", Text: text, Read: text}
}

// atBareText reports whether a value without quotation marks can begin here.
func (r *reader) atBareText(inBrackets bool) bool {
	switch c := r.peek(0); c {
	case '-':
		return !isBlank(r.peek(1))
	case '?', ':':
		return !isBlank(r.peek(1)) && !inBrackets
	default:
		return !isBlank(c) && !strings.ContainsRune(",[]{}#&*!|>'\"%@`", c)
	}
}

func (r *reader) atWordEnd(inBrackets bool) bool {
	c := r.peek(0)
	if isBlank(c) || r.atSign(':') {
		return true
	}
	if c == ':' {
		return inBrackets && strings.ContainsRune(",[]{}", r.peek(1))
	}
	return inBrackets && strings.ContainsRune(",?[]{}", c)
}

// bareText reads a value without quotation marks. It goes on in lines that are indented beyond outer.
func (r *reader) bareText(outer int, inBrackets bool) *Node {
	n := &Node{At: r.Position}
	var text strings.Builder
	for {
		for !r.atWordEnd(inBrackets) {
			text.WriteRune(r.next())
		}
		wordEnd := r.place
		gap := r.gap(" ")
		isOutside := !inBrackets && r.Column <= outer
		if isOutside || r.peek(0) == '#' || r.atDocumentEnd() || r.atWordEnd(inBrackets) {
			r.place = wordEnd
			break
		}
		text.WriteString(gap)
	}
	n.Text = text.String()
	n.setType(typeOf(n.Text))
	return n
}

// gap reads the white space between two words, and returns what it stands for.
func (r *reader) gap(blanks string) string {
	line := r.Line
	written := r.until(func(c rune) bool { return !isBreak(c) && !strings.ContainsRune(blanks, c) })
	switch breaks := r.Line - line; breaks {
	case 0:
		return written
	case 1:
		return " "
	default:
		return strings.Repeat("\n", breaks-1)
	}
}

func (r *reader) quotedText() *Node {
	start := r.Position
	quote := r.next()
	var text strings.Builder
	for !r.atDocumentEnd() {
		switch c := r.peek(0); {
		case c == '\'' && quote == c && r.peek(1) == c:
			text.WriteRune(c)
			r.advance(2)
		case c == quote:
			r.next()
			r.checkQuoteEnd(start, quote)
			return TextNode(start, text.String())
		case c == '\\' && quote == '"':
			text.WriteString(r.escape())
		case isBlank(c):
			text.WriteString(r.gap(" \t"))
		default:
			text.WriteRune(r.next())
		}
	}
	r.fail(start, "unclosed quote: add %c at the end of the value", quote)
	return r.nothing()
}

// checkQuoteEnd blames the opening mark where what seems to close it is the start of a later value.
func (r *reader) checkQuoteEnd(start Position, quote rune) {
	c := r.peek(0)
	if r.Line > start.Line && (unicode.IsLetter(c) || unicode.IsDigit(c)) {
		r.fail(start, "this quote is not closed before line %d: add %c at the end of the value", r.Line, quote)
	}
}

var (
	escapes = map[rune]string{
		'0': "\x00", 'a': "\a", 'b': "\b", 't': "\t", '\t': "\t", 'n': "\n", 'v': "\v", 'f': "\f", 'r': "\r", 'e': "\x1b",
		' ': " ", '"': `"`, '\\': `\`, '/': "/", 'N': "\u0085", '_': "\u00a0", 'L': "\u2028", 'P': "\u2029",
	}
	digitsOfEscapes = map[rune]int{'x': 2, 'u': 4, 'U': 8}
)

func (r *reader) escape() string {
	at := r.Position
	r.next()
	if isBreak(r.peek(0)) {
		return strings.TrimPrefix(r.gap(" \t"), " ")
	}
	letter := r.next()
	if text, ok := escapes[letter]; ok {
		return text
	}
	var digits []rune
	for range digitsOfEscapes[letter] {
		digits = append(digits, r.next())
	}
	code, err := strconv.ParseUint(string(digits), 16, 32)
	if err != nil || code > unicode.MaxRune {
		r.fail(at, `invalid escape sequence in double quotes: use \\ for a backslash, or use single quotes`)
		return ""
	}
	return string(rune(code))
}

// blockHeader is what | or > and the signs after it say about the lines below.
type blockHeader struct {
	folded bool
	ending rune // '-' drops the last line break, and '+' keeps empty lines after it
	indent int  // 0 leaves it to the first line
}

func (r *reader) blockHeader() (h blockHeader) {
	at := r.Position
	sign := r.next()
	h.folded = sign == '>'
	for range 2 {
		c := r.peek(0)
		if h.ending == 0 && (c == '+' || c == '-') {
			h.ending = r.next()
		} else if h.indent == 0 && c >= '1' && c <= '9' {
			h.indent = int(r.next() - '0')
		}
	}
	if r.spaces() != "" && r.peek(0) == '#' {
		r.until(isBreak)
	}
	if r.peek(0) != end && !isBreak(r.peek(0)) {
		r.fail(at, "the text after %c must start on the next line: move it there, or %s", sign, quoteIt)
	}
	r.next()
	return h
}

// blockText reads the lines below | or >.
func (r *reader) blockText(outer int) *Node {
	start := r.Position
	h := r.blockHeader()
	column := max(outer, 1) + h.indent
	if h.indent == 0 {
		column = max(outer+1, 2, r.firstColumn())
	}
	var text strings.Builder
	previous, breaks := "", 0
	for {
		for r.Column < column && r.peek(0) == ' ' {
			r.next()
		}
		if isBreak(r.peek(0)) {
			r.next()
			breaks++
			continue
		}
		if r.Column < column || r.peek(0) == end {
			break
		}
		line := r.until(isBreak)
		text.WriteString(h.between(previous, line, breaks) + line)
		previous, breaks = line, 0
	}
	switch {
	case h.ending == '+':
		text.WriteString(strings.Repeat("\n", breaks))
	case h.ending == 0 && previous != "" && breaks > 0:
		text.WriteString("\n")
	}
	return TextNode(start, text.String())
}

// firstColumn looks ahead for the deepest indentation up to the first line that is not empty.
func (r *reader) firstColumn() (column int) {
	start := r.place
	for r.peek(0) == ' ' || isBreak(r.peek(0)) {
		r.next()
		column = max(column, r.Column)
	}
	r.place = start
	return column
}

// between is what the line breaks between two lines stand for.
func (h blockHeader) between(previous, line string, breaks int) string {
	flows := func(s string) bool { return s != "" && s[0] != ' ' && s[0] != '\t' }
	switch {
	case !h.folded || !flows(previous) || !flows(line):
		return strings.Repeat("\n", breaks)
	case breaks == 1:
		return " "
	}
	return strings.Repeat("\n", breaks-1)
}
