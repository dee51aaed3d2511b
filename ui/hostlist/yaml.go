package hostlist

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/plain/yamlfile"
)

// maxYAMLCost keeps the parser within about 650 MB, since the service may use 1 GB. A unit is about one node.
const maxYAMLCost = 1_500_000

type yamlParser struct {
	*reader
	lines   []string
	anchors map[*yaml.Node]node
	fault   error

	// The place that textFrom found last. Without it, a list on one long line would take quadratic time.
	line, column int
	rest         string
}

func (r *reader) readYAML(text string) error {
	// A syntax tree can be a hundred times the size of its text, so its size is checked before it is built.
	if parsingCost(text) > maxYAMLCost {
		return errTooManyValues
	}
	y := &yamlParser{reader: r, lines: strings.Split(text, "\n"), anchors: map[*yaml.Node]node{}}
	if err := checkSpaces(y.lines); err != nil {
		return err
	}
	roots, fault := yamlfile.ParseStrictly(text)
	if fault != nil {
		return fmt.Errorf("line %d, column %d: %s", fault.Line, fault.Column, fault.Text)
	}
	var docs []node
	for _, root := range slices.DeleteFunc(roots, yamlfile.IsNull) {
		docs = append(docs, y.convert(root))
	}
	if y.fault != nil {
		return y.fault
	}
	return r.readDocuments(docs)
}

// parsingCost adds up the marks that can start a document, a key, a value, an anchor or a tag. Brackets and commas cost more, because
// the parser holds back all tokens until it knows whether the brackets are a key.
func parsingCost(text string) (cost int) {
	for i := range len(text) {
		endsWord := i+1 == len(text) || text[i+1] <= ' '
		followsValue := i > 0 && strings.IndexByte(`"']}`, text[i-1]) >= 0 // then a colon needs no space
		switch c := text[i]; {
		case strings.HasPrefix(text[i:], "\n---"):
			cost += 10
		case c == ',', c == '[', c == '{':
			cost += 3
		case c == ':' && (endsWord || followsValue), endsWord && (c == '?' || c == '-'), c == '&', c == '!':
			cost += 2
		}
	}
	return cost
}

// checkSpaces finds pasted spaces, which YAML would silently make part of a key.
func checkSpaces(lines []string) error {
	for i, line := range lines {
		content := strings.TrimLeft(line, " -")
		if key, _, ok := strings.Cut(content, ":\u00a0"); ok && !strings.Contains(key, " ") {
			content = content[len(key)+1:]
		}
		r, _ := utf8.DecodeRuneInString(content)
		if name := textfile.Lookalike(r); name != "" && unicode.IsSpace(r) {
			return fmt.Errorf("line %d, column %d: found %s; replace it with a regular space", i+1, len(line)-len(content)+1, name)
		}
	}
	return nil
}

// textFrom returns the line of a node, from where the node starts.
func (y *yamlParser) textFrom(n *yaml.Node) string {
	if n.Line < 1 || n.Line > len(y.lines) {
		return ""
	}
	if n.Line != y.line || n.Column < y.column {
		y.line, y.column, y.rest = n.Line, 1, y.lines[n.Line-1]
	}
	for ; y.column < n.Column; y.column++ {
		_, size := utf8.DecodeRuneInString(y.rest)
		y.rest = y.rest[size:]
	}
	return y.rest
}

func (y *yamlParser) convert(from *yaml.Node) (n node) {
	if !y.spend(0) {
		return n
	}
	switch from.Kind {
	case yaml.AliasNode:
		var known bool
		n, known = y.anchors[from.Alias]
		if !known {
			y.fault = fmt.Errorf("line %d: this alias is inside the value that it refers to; remove it", from.Line)
		}
		y.spendCopy(n)
	case yaml.SequenceNode:
		n.isList = true
		for _, item := range from.Content {
			n.children = append(n.children, y.convert(item))
		}
	case yaml.MappingNode:
		n = y.mapping(from)
	case yaml.ScalarNode:
		if !yamlfile.IsNull(from) {
			n.text = from.Value
		}
	}
	n.line = from.Line
	from.Content = nil // so that both trees need not be in memory in full
	if from.Anchor != "" {
		y.anchors[from] = n
	}
	return n
}

// spendCopy counts an alias as if its value had been written out.
func (y *yamlParser) spendCopy(n node) {
	y.spend(len(n.key) + len(n.text))
	for i := 0; i < len(n.children) && y.overLimit == nil; i++ {
		y.spendCopy(n.children[i])
	}
}

// compareWithSource looks at how a key's value was written, and notes what YAML has taken from it.
func (y *yamlParser) compareWithSource(n *node, fromKey string, value *yaml.Node) {
	afterKey := strings.TrimPrefix(strings.TrimLeft(fromKey, `"'`), n.key)
	written, hasColon := strings.CutPrefix(strings.TrimLeft(afterKey, " \t\"'"), ":")
	written = strings.TrimLeft(written, " \t")
	switch {
	case value.Style&yaml.TaggedStyle != 0, strings.HasPrefix(written, "!"):
		n.losesText = !strings.HasPrefix(written, "!!str")
	case value.Anchor != "", value.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		n.losesText = n.text == ""
	case yamlfile.IsNull(value):
		n.isBareKey = !hasColon
		n.losesText = tightComment.MatchString(written)
	default:
		rest, isPlain := strings.CutPrefix(written, n.text)
		n.losesText = (isPlain && tightComment.MatchString(rest)) || y.isFolded(value)
	}
}

// isFolded finds text without quotes that goes on in the next line, which YAML joins with a space.
func (y *yamlParser) isFolded(value *yaml.Node) bool {
	isPlain := value.Kind == yaml.ScalarNode && value.Style == 0
	return isPlain && !strings.HasPrefix(y.textFrom(value), value.Value)
}

// tightComment is more likely the rest of a password than a remark.
var tightComment = lazyregexp.New(`^\s*#\S`)

func (y *yamlParser) mapping(from *yaml.Node) node {
	n, has := node{isMap: true}, map[string]bool{}
	var merged []node
	for pair := range slices.Chunk(from.Content, 2) {
		key, value := pair[0], pair[1]
		name, fromKey := y.convert(key).text, y.textFrom(key)
		switch child := y.convert(value); {
		case key.ShortTag() != "!!merge":
			child.key, child.line = name, key.Line
			y.compareWithSource(&child, fromKey, value)
			n.children, has[child.key] = append(n.children, child), true
		case !child.isList:
			merged = append(merged, child)
		case y.spend(len(child.children) * cellOverhead):
			merged = append(merged, child.children...)
		}
	}
	for _, defaults := range merged {
		for _, child := range defaults.children {
			if !y.spend(0) {
				return n
			}
			if !has[child.key] {
				n.children, has[child.key] = append(n.children, child), true
			}
		}
	}
	return n
}
