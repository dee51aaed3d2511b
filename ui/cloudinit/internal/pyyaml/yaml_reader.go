package pyyaml

import (
	"errors"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// reader reads YAML as cloud-init's parser, PyYAML, does. Go's libraries follow other rules, and each
// difference is a file that is wrongly accepted or refused.
//
// The first fault is kept, and from then on the reader is at the end of the text, so that every loop stops.
type reader struct {
	place
	text    []rune
	err     error
	depth   int
	anchors map[string]*Node // nil while the anchor's value is being read
	// hasTagHandles is set by a %TAG line, which gives tags meanings that are not followed here.
	hasTagHandles bool
}

// place is where a reader stands.
type place struct {
	Position
	offset    int
	lineBegun bool // something other than spaces came before on this line
}

// end is what a reader sees after the last character.
const end rune = 0

const quoteIt = "quote the whole value"

// Parse reads one YAML document. The result is nil if there are only comments.
func Parse(text string) (*Node, error) {
	text = strings.ReplaceAll(strings.TrimPrefix(text, "\uFEFF"), "\r\n", "\n")
	r := &reader{text: []rune(text), anchors: map[string]*Node{}}
	r.checkCharacters()
	root := r.document()
	if r.err != nil {
		return nil, lookalike(text, r.err)
	}
	if root.Kind == IsNothing {
		return nil, nil
	}
	return root, nil
}

// lookalike blames an invisible character if the faulty line has one, or the line above has one after a colon.
func lookalike(text string, err error) error {
	lines := strings.Split(text, "\n")
	var fault *Error
	if !errors.As(err, &fault) || fault.Line > len(lines) {
		return err
	}
	for line := max(1, fault.Line-1); line <= fault.Line; line++ {
		previous := end
		for i, r := range []rune(lines[line-1]) {
			name := textfile.Lookalike(r)
			if name != "" && (line == fault.Line || previous == ':') {
				return &Error{line, i + 1, "found " + name + ": replace it with a plain ASCII character"}
			}
			previous = r
		}
	}
	return err
}

func (r *reader) checkCharacters() {
	start := place{Position: Position{1, 1}}
	for r.place = start; r.offset < len(r.text); r.next() {
		c := r.text[r.offset]
		isControl := c < ' ' || (c >= 0x7f && c < 0xa0) || c == 0xfffe || c == 0xffff
		if isControl && !isBreak(c) && c != '\t' {
			r.fail(r.Position, "found a control character (%U): remove it", c)
		}
	}
	r.place = start
}

var directive = lazyregexp.New(`^%(YAML +1\.\d+ *(#.*)?$|TAG +!\S* +\S+|[\w-]+( |$))`)

func (r *reader) document() *Node {
	r.skip()
	for r.Column == 1 && r.peek(0) == '%' {
		at := r.Position
		line := r.until(isBreak)
		r.hasTagHandles = r.hasTagHandles || strings.HasPrefix(line, "%TAG ")
		r.skip()
		isFollowed := r.atMarker("---") || r.peek(0) == '%'
		if !directive.MatchString(line) || !isFollowed {
			r.fail(at, "a line cannot start with %%: indent it if it is part of a multiline value, or %s", quoteIt)
		}
	}
	if r.atMarker("...") {
		r.fail(r.Position, "unexpected end-of-document marker (...): remove this line")
	}
	if r.atMarker("---") {
		r.advance(3)
	}
	root := r.value(r.block(0, afterKey))
	r.skip()
	closed := false
	for r.atMarker("...") {
		closed = true
		r.advance(3)
		r.skip()
	}
	switch {
	case r.peek(0) == end:
	case closed || r.atMarker("---"):
		r.fail(r.Position, "a second YAML document starts here, so cloud-init ignores both: remove the line with --- or ...")
	default:
		r.failStray()
	}
	return root
}

func (r *reader) fail(at Position, format string, args ...any) {
	r.stop(FaultAt(at, format, args...))
}

func (r *reader) stop(err error) {
	if r.err == nil {
		r.err = err
	}
}

// failStray refuses what stands after a value that is complete.
func (r *reader) failStray() {
	switch {
	case !r.lineBegun:
		r.fail(r.Position, "incorrect indentation: align this line with the preceding key or dash")
	case r.peek(0) == ':':
		r.fail(r.Position, "an unquoted value cannot contain a colon followed by a space: %s, or, if this is a key, put it on a new line aligned with the other keys", quoteIt)
	default:
		r.fail(r.Position, "unexpected %q after the value: %s", r.peek(0), quoteIt)
	}
}

// enter counts a level of nesting, and returns the function that leaves it.
func (r *reader) enter() func() {
	r.depth++
	if r.depth > MostLevels {
		r.stop(ErrTooMany)
	}
	return func() { r.depth-- }
}

func (r *reader) peek(ahead int) rune {
	if r.err != nil || r.offset+ahead >= len(r.text) {
		return end
	}
	return r.text[r.offset+ahead]
}

func (r *reader) next() rune {
	if r.offset >= len(r.text) {
		return end
	}
	c := r.text[r.offset]
	r.offset++
	if isBreak(c) {
		r.Line, r.Column, r.lineBegun = r.Line+1, 1, false
		return '\n'
	}
	r.Column++
	r.lineBegun = r.lineBegun || c != ' '
	return c
}

func (r *reader) advance(count int) {
	for range count {
		r.next()
	}
}

// until reads up to the first character for which stop is true.
func (r *reader) until(stop func(rune) bool) string {
	from := r.offset
	for r.peek(0) != end && !stop(r.peek(0)) {
		r.next()
	}
	return string(r.text[from:r.offset])
}

func (r *reader) spaces() string {
	return r.until(func(c rune) bool { return c != ' ' })
}

// skip passes over spaces, comments and line breaks.
func (r *reader) skip() {
	for {
		switch c := r.peek(0); {
		case c == ' ' || isBreak(c):
			r.next()
		case c == '#':
			r.until(isBreak)
		case c == '\t':
			r.fail(r.Position, "YAML does not allow a tab here: use spaces")
		default:
			return
		}
	}
}

// atSign reports whether the reader stands at a character that is followed by white space.
func (r *reader) atSign(c rune) bool { return r.peek(0) == c && isBlank(r.peek(1)) }

// atMarker reports whether a line begins here with --- or with three dots.
func (r *reader) atMarker(marker string) bool {
	return r.Column == 1 && string([]rune{r.peek(0), r.peek(1), r.peek(2)}) == marker && isBlank(r.peek(3))
}

func (r *reader) atDocumentEnd() bool {
	return r.peek(0) == end || r.atMarker("---") || r.atMarker("...")
}

func isBreak(c rune) bool { return strings.ContainsRune("\n\r\u0085\u2028\u2029", c) }
func isBlank(c rune) bool { return c == end || c == ' ' || c == '\t' || isBreak(c) }
