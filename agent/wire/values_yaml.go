package wire

import (
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// yamlFiller fills in a YAML text. It reads only as much of the language as it takes to know in which
// kind of scalar a variable stands, and copies all else.
type yamlFiller struct {
	text   string
	at     int
	line   int // where the line with that byte begins
	out    strings.Builder
	lookup Lookup
	depth  int // of [ and {
	parent int // the column of the last key or dash, by which a block scalar knows its end
}

func fillYAML(text string, lookup Lookup) string {
	f := &yamlFiller{text: text, lookup: lookup}
	for f.at < len(text) {
		f.token()
	}
	return f.out.String()
}

// token passes over at least one byte.
func (f *yamlFiller) token() {
	rest := f.text[f.at:]
	first := rest[0]
	switch {
	case isBlank(first):
		f.copy(1)
	case first == '#':
		f.copy(lineLength(rest))
	case first == '"':
		f.quoted(func(value string) string {
			inQuotes := plain.Quote(value)
			return inQuotes[1 : len(inQuotes)-1]
		})
	case first == '\'':
		f.quoted(func(value string) string { return strings.ReplaceAll(value, "'", "''") })
	case first == '|', first == '>':
		f.block()
	case first == '&', first == '!': // an anchor or a tag
		f.copy(strings.IndexAny(rest+" ", " \t\r\n"))
	case first == '-' && blankAt(rest, 1):
		f.parent = f.column()
		f.copy(1)
	case first == ':' && (f.depth > 0 || blankAt(rest, 1)):
		f.copy(1)
	case bracesLength(rest) > 0:
		f.plain()
	case first == '[', first == '{':
		f.depth++
		f.copy(1)
	case first == ']', first == '}':
		f.depth = max(f.depth-1, 0)
		f.copy(1)
	case first == ',':
		f.copy(1)
	default:
		f.plain()
	}
}

// replace writes filled in place of the next n bytes.
func (f *yamlFiller) replace(n int, filled string) {
	f.out.WriteString(filled)
	if end := strings.LastIndexByte(f.text[f.at:f.at+n], '\n'); end >= 0 {
		f.line = f.at + end + 1
	}
	f.at += n
}

func (f *yamlFiller) copy(n int) { f.replace(n, f.text[f.at:f.at+n]) }

func (f *yamlFiller) column() int { return f.at - f.line }

// scalar is replace for what may be a key.
func (f *yamlFiller) scalar(n int, filled string) {
	if strings.HasPrefix(strings.TrimLeft(f.text[f.at+n:], " \t"), ":") {
		f.parent = f.column()
	}
	f.replace(n, filled)
}

func (f *yamlFiller) quoted(escape func(string) string) {
	rest := f.text[f.at:]
	mark, end := rest[0], 1
	for end < len(rest) {
		escapes := (mark == '"' && rest[end] == '\\') || (mark == '\'' && strings.HasPrefix(rest[end:], "''"))
		if rest[end] == mark && !escapes {
			break
		}
		if escapes {
			end++
		}
		end += max(1, bracesLength(rest[min(end, len(rest)):]))
	}
	end = min(end+1, len(rest))
	f.scalar(end, fillText(rest[:end], false, f.lookup, escape))
}

// plain puts a scalar in quotation marks if it gets a value. A number stays bare: Talos takes that both
// where it wants a number and where it wants text.
func (f *yamlFiller) plain() {
	rest, end := f.text[f.at:], 0
	for end == 0 || !f.endsPlain(rest, end) {
		end += max(1, bracesLength(rest[end:]))
	}
	text := strings.TrimRight(rest[:end], " \t")
	filled := fillText(text, false, f.lookup, asItIs)
	if filled != text && !isNumber(filled) {
		filled = plain.Quote(filled)
	}
	f.scalar(len(text), filled)
}

func (f *yamlFiller) endsPlain(text string, at int) bool {
	if at == len(text) {
		return true
	}
	switch text[at] {
	case '\r', '\n':
		return true
	case ':':
		return blankAt(text, at+1)
	case '#':
		return isBlank(text[at-1])
	case ',', '[', ']', '{', '}':
		return f.depth > 0 && bracesLength(text[at:]) == 0
	}
	return false
}

// block fills in the lines below | or >, where every character is text.
func (f *yamlFiller) block() {
	f.copy(lineLength(f.text[f.at:]))
	for f.at < len(f.text) {
		line := f.text[f.at:][:lineLength(f.text[f.at:])]
		indent := len(line) - len(strings.TrimLeft(line, " "))
		if indent <= f.parent && strings.TrimSpace(line) != "" {
			return
		}
		f.replace(len(line), fillText(line, true, f.lookup, asItIs))
	}
}

// bracesLength is the length of the variable at the start of text, or 0.
func bracesLength(text string) int {
	if !strings.HasPrefix(text, "{{") {
		return 0
	}
	_, escaped := readEscaped(text)
	_, size := readVariable(text)
	return max(escaped, size)
}

// lineLength counts the line's end too.
func lineLength(text string) int {
	if n := strings.IndexByte(text, '\n'); n >= 0 {
		return n + 1
	}
	return len(text)
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

func blankAt(text string, at int) bool { return at >= len(text) || isBlank(text[at]) }

// isNumber reports whether text is a whole number that reads back as the same digits.
func isNumber(text string) bool {
	n, err := strconv.ParseUint(text, 10, 31)
	return err == nil && strconv.FormatUint(n, 10) == text
}
