package hostlist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// YAML is cut by its indentation, and each host is parsed by itself. So a mistake in one spares the others,
// and no syntax tree is large.

// maxWholeEntry is the size from which even a single host is cut into its keys.
const maxWholeEntry = 2 << 10

// yamlLine is a line that is neither empty nor a comment.
type yamlLine struct {
	number, indent int
	content        string // without the indentation
	start, end     int    // of the content, up to the next such line
}

func (l yamlLine) isItem() bool { return l.content == "-" || strings.HasPrefix(l.content, "- ") }

var (
	// blockKey is a key whose value is in the following lines. It may have an anchor.
	blockKey = lazyregexp.New(`^(?:"([^"\\]*)"|'([^']*)'|(\w(?:[\w./ -]|:\S)*?)) *:(?: +&([\w-]+))?(\s+#.*)?$`)
	anyKey   = lazyregexp.New(`^("[^"]*"|'[^']*'|[\w<][^#]*?) *:(\s|$)`)
	marker   = lazyregexp.New(`^(---|\.\.\.)\s*(!\S*\s*)?`)
)

func (r *reader) readYAML(text string) error {
	y := &yamlParser{reader: r, text: text, anchors: map[string]node{}}
	var docs []node
	for _, lines := range y.documents() {
		switch {
		case len(lines) == 0:
		case isBlock(lines[0]):
			docs = append(docs, y.block(lines, "", 0))
		default:
			docs = append(docs, y.whole(lines))
		}
	}
	return r.readDocuments(docs)
}

// documents returns the lines of each document.
func (y *yamlParser) documents() [][]yamlLine {
	var docs [][]yamlLine
	var lines []yamlLine
	end, number := 0, 0
	for line := range strings.Lines(y.text) {
		number, end = number+1, end+len(line)
		indent := len(line) - len(strings.TrimLeft(line, " "))
		if strings.HasPrefix(line, "---") || strings.HasPrefix(line, "...") {
			docs, lines, indent = append(docs, lines), nil, len(marker.FindString(line))
			y.spend(0)
		}
		content := strings.TrimRight(line[indent:], " \t\r\n")
		bare := strings.TrimSpace(content)
		switch {
		case y.overLimit != nil:
			return nil
		case bare != "" && bare[0] != '#' && line[0] != '%':
			y.spend(0)
			lines = append(lines, yamlLine{number: number, indent: indent, content: content, start: end - len(line) + indent, end: end})
		case len(lines) > 0:
			lines[len(lines)-1].end = end
		}
	}
	return append(docs, lines)
}

func isBlock(first yamlLine) bool { return first.isItem() || anyKey.MatchString(first.content) }

// block reads the entries of a list or a mapping.
func (y *yamlParser) block(lines []yamlLine, key string, depth int) node {
	n := node{line: lines[0].number, isList: lines[0].isItem(), isMap: !lines[0].isItem()}
	holdsHosts := n.isList || slices.Contains(listKeys, key)
	indent := lines[0].indent
	for len(lines) > 0 && y.overLimit == nil {
		length := entryLength(lines, n.isList)
		part := y.entry(lines[:length], holdsHosts, depth)
		isScalar := !part.isMap && !part.isList
		if !holdsHosts && part.fault == "" && (isScalar || lines[0].indent != indent) {
			part, isScalar = node{line: part.line, fault: fmt.Sprintf("line %d: this is not valid YAML; check the indentation and the colon", part.line)}, true
		}
		if isScalar {
			n.children = append(n.children, part)
		} else {
			n.children = append(n.children, part.children...)
		}
		n.fault = cmp.Or(n.fault, part.fault)
		lines = lines[length:]
	}
	n.children = withoutOverridden(n.children)
	return n
}

// entryLength counts the lines of the first entry.
func entryLength(lines []yamlLine, inList bool) int {
	first := lines[0]
	for i, l := range lines[1:] {
		isOddSpace := strings.TrimSpace(l.content) != l.content // which the parser will name
		continues := l.indent > first.indent || isOddSpace || strings.ContainsAny(l.content[:1], "[]{},") ||
			l.indent == first.indent && l.isItem() && !inList
		if !continues {
			return i + 1
		}
	}
	return len(lines)
}

// entry returns a list or a mapping of the one entry in lines, or else a scalar or a fault.
func (y *yamlParser) entry(lines []yamlLine, mayBeHost bool, depth int) node {
	first, rest := lines[0], lines[1:]
	key := blockKey.FindStringSubmatch(first.content)
	if key != nil && len(rest) == 0 && key[4]+key[5] == "" { // as the members of Ansible's groups are
		return node{line: first.number, isMap: true, children: []node{{key: key[1] + key[2] + key[3], line: first.number}}}
	}
	isSmall := lines[len(lines)-1].end-first.start <= maxWholeEntry
	switch {
	case depth > maxDepth, mayBeHost && isSmall && !slices.ContainsFunc(lines, opensHostList):
	case first.isItem():
		return y.item(lines, depth)
	case key != nil && len(rest) > 0 && (isBlock(rest[0]) || opensHostList(first) && isMACs(rest[0].content)):
		name := key[1] + key[2] + key[3]
		value := y.block(rest, name, depth+1)
		if anchor := key[4]; anchor != "" {
			y.anchors[anchor] = value
		}
		value.key, value.line = name, first.number
		return node{line: first.number, isMap: true, children: []node{value}, fault: value.fault}
	}
	return y.whole(lines)
}

// item cuts an entry of a list further, if it is a block itself.
func (y *yamlParser) item(lines []yamlLine, depth int) node {
	inner := slices.Clone(lines)
	y.spend(len(inner) * cellOverhead / 4)
	first := &inner[0]
	dash := len(first.content) - len(strings.TrimLeft(first.content[1:], " "))
	first.content, first.indent, first.start = first.content[dash:], first.indent+dash, first.start+dash
	if first.content == "" {
		inner = inner[1:]
	}
	if len(inner) == 0 || !isBlock(inner[0]) {
		return y.whole(lines)
	}
	value := y.block(inner, "", depth+1)
	return node{line: value.line, isList: true, children: []node{value}, fault: value.fault}
}

func opensHostList(l yamlLine) bool {
	key, value, _ := strings.Cut(strings.TrimLeft(l.content, "- "), ":")
	value = strings.TrimSpace(value)
	return (value == "" || value[0] == '#' || value[0] == '&') && slices.Contains(listKeys, strings.Trim(key, `"'`))
}

// whole gives lines to the parser.
func (y *yamlParser) whole(lines []yamlLine) node {
	first := lines[0]
	if !y.spend(1 << 9) {
		return node{}
	}
	n, err := y.parse(piece{text: strings.Repeat(" ", first.indent) + y.text[first.start:lines[len(lines)-1].end], line: first.number})
	if err != nil {
		return node{line: first.number, fault: err.Error()}
	}
	return n
}

// withoutOverridden drops the keys that << has brought into a mapping which has them itself.
func withoutOverridden(children []node) []node {
	if !slices.ContainsFunc(children, func(c node) bool { return c.isMerged }) {
		return children
	}
	own := map[string]bool{}
	for _, c := range children {
		own[c.key] = own[c.key] || !c.isMerged
	}
	return slices.DeleteFunc(children, func(c node) bool { return c.isMerged && own[c.key] })
}
