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

// maxYAMLPiece bounds the memory of a syntax tree, which is a hundred times the size of its text.
const maxYAMLPiece = 64 << 10

// piece is a part of the text that is parsed by itself (yaml_blocks.go).
type piece struct {
	text string
	line int
}

type yamlParser struct {
	*reader
	text      string
	anchors   map[string]node
	firstLine int
	lines     []string // of the piece
	fault     error
}

func (y *yamlParser) parse(p piece) (n node, err error) {
	y.firstLine, y.lines, y.fault = p.line, strings.Split(p.text, "\n"), nil
	if len(p.text) > maxYAMLPiece || !y.spend(len(p.text)) {
		return n, fmt.Errorf(`line %d: this YAML block is too long; start each host on a new line under "machines:"`, p.line)
	}
	if err := checkSpaces(p); err != nil {
		return n, err
	}
	roots, fault := yamlfile.ParseLeniently(p.text, p.line, yaml.WithPlugin(anyAlias{}))
	if fault != nil {
		return n, fmt.Errorf("line %d, column %d: %s", fault.Line, fault.Column, fault.Text)
	}
	for _, root := range roots {
		n = y.convert(root)
	}
	n.line = p.line
	return n, y.fault
}

// anyAlias makes the parser take every alias, since its anchor may be in an earlier piece. convert resolves it.
type anyAlias struct{}

func (a anyAlias) NewAliasDataContext(yaml.AliasDataServices) (yaml.AliasDataContext, error) {
	return a, nil
}
func (anyAlias) BeginDocument() error                  { return nil }
func (anyAlias) EndDocument() error                    { return nil }
func (anyAlias) DefineAnchor(string, *yaml.Node) error { return nil }

func (anyAlias) ResolveAlias(string) (*yaml.Node, bool, error) {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}, true, nil
}

// checkSpaces finds pasted spaces, which YAML would silently make part of a key.
func checkSpaces(p piece) error {
	for i, line := range strings.Split(p.text, "\n") {
		content := strings.TrimLeft(line, " -")
		if key, _, ok := strings.Cut(content, ":\u00a0"); ok && !strings.Contains(key, " ") {
			content = content[len(key)+1:]
		}
		r, _ := utf8.DecodeRuneInString(content)
		if name := textfile.Lookalike(r); name != "" && unicode.IsSpace(r) {
			return fmt.Errorf("line %d, column %d: found %s; replace it with a regular space", p.line+i, len(line)-len(content)+1, name)
		}
	}
	return nil
}

func (y *yamlParser) lineOf(n *yaml.Node) int { return y.firstLine + n.Line - 1 }

func (y *yamlParser) convert(from *yaml.Node) (n node) {
	y.spend(0)
	switch from.Kind {
	case yaml.AliasNode:
		var known bool
		n, known = y.anchors[from.Value]
		if !known {
			y.fault = fmt.Errorf("line %d: %s", y.lineOf(from), yamlfile.NoAnchor)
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
	n.line = y.lineOf(from)
	if from.Anchor != "" {
		y.anchors[from.Anchor] = n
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
func (y *yamlParser) compareWithSource(n *node, value *yaml.Node) {
	at := n.line - y.firstLine
	if at < 0 || at >= len(y.lines) {
		return
	}
	afterKey := y.lines[at]
	if _, rest, found := strings.Cut(afterKey, n.key); found {
		afterKey = rest
	}
	_, written, hasColon := strings.Cut(afterKey, ":")
	written = strings.TrimLeft(written, " \t")
	switch {
	case value.Style&yaml.TaggedStyle != 0, strings.HasPrefix(written, "!"):
		n.losesText = !strings.HasPrefix(written, "!!str")
	case value.Anchor != "", value.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		n.losesText = n.text == ""
	case yamlfile.IsNull(value):
		n.isBareKey = !hasColon || !strings.HasPrefix(strings.TrimLeft(afterKey, ` "'`), ":")
		n.losesText = tightComment.MatchString(written)
	default:
		rest, isPlain := strings.CutPrefix(written, n.text)
		n.losesText = (isPlain && tightComment.MatchString(rest)) || y.isFolded(value)
	}
}

// isFolded finds text without quotes that goes on in the next line, which YAML joins with a space.
func (y *yamlParser) isFolded(value *yaml.Node) bool {
	isPlain := value.Kind == yaml.ScalarNode && value.Style == 0 && value.Line <= len(y.lines)
	return isPlain && !strings.Contains(y.lines[value.Line-1], value.Value)
}

// tightComment is more likely the rest of a password than a remark.
var tightComment = lazyregexp.New(`^\s*#\S`)

func (y *yamlParser) mapping(from *yaml.Node) node {
	n, has := node{isMap: true}, map[string]bool{}
	var merged []node
	for pair := range slices.Chunk(from.Content, 2) {
		key, value := pair[0], pair[1]
		switch child := y.convert(value); {
		case key.ShortTag() != "!!merge":
			child.key, child.line = y.convert(key).text, y.lineOf(key)
			y.compareWithSource(&child, value)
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
				child.isMerged = true
				n.children, has[child.key] = append(n.children, child), true
			}
		}
	}
	return n
}
