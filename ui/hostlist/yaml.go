package hostlist

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/lpmos/lpmos/ui/textfile"
)

const (
	maxYAMLPiece  = 64 << 10
	maxYAMLTokens = 6000
)

// piece is a part of the text that is parsed by itself (yaml_blocks.go).
type piece struct {
	text string
	line int
}

type yamlParser struct {
	*reader
	text      string
	hidesText bool // because it may be a password
	anchors   map[string]node
	firstLine int
	lines     []string // of the piece
	fault     error
}

func (y *yamlParser) parse(p piece) (n node, err error) {
	defer func() {
		if recover() != nil { // the parser panics on some tags
			err = fmt.Errorf("line %d: this is not valid YAML; check its tags", p.line)
		}
	}()
	y.firstLine, y.lines, y.fault = p.line, strings.Split(p.text, "\n"), nil
	tooLong := fmt.Errorf(`line %d: this part of the YAML is too long; put each host on lines of its own under "machines:"`, p.line)
	if len(p.text) > maxYAMLPiece {
		return n, tooLong
	}
	if err := checkSpaces(p); err != nil {
		return n, err
	}
	tokens := lexer.Tokenize(p.text)
	if len(tokens) > maxYAMLTokens || !y.spend(len(tokens)*len(tokens)/4) {
		return n, tooLong
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if fault, ok := errors.AsType[yaml.Error](err); ok {
		at, message := fault.GetToken().Position, fault.GetMessage()
		if y.hidesText {
			message = "this is not valid YAML" // the parser quotes what it has found
		}
		return n, fmt.Errorf("line %d, column %d: %.100s; check the indentation and the quotes", p.line+at.Line-1, at.Column, message)
	} else if err != nil {
		return n, fmt.Errorf("line %d: this is not valid YAML", p.line)
	}
	for _, doc := range file.Docs {
		if doc.Body != nil {
			n = y.convert(doc.Body)
		}
	}
	n.line = p.line
	return n, y.fault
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
			return fmt.Errorf("line %d, column %d: there is %s; replace it with an ordinary space", p.line+i, len(line)-len(content)+1, name)
		}
	}
	return nil
}

func (y *yamlParser) lineOf(n ast.Node) int { return y.firstLine + n.GetToken().Position.Line - 1 }

func (y *yamlParser) convert(from ast.Node) (n node) {
	switch v := from.(type) {
	case *ast.NullNode:
	case *ast.TagNode:
		n = y.convert(v.Value)
	case *ast.AnchorNode:
		n = y.convert(v.Value)
		y.anchors[v.Name.GetToken().Value] = n
	case *ast.AliasNode:
		var known bool
		if n, known = y.anchors[v.Value.GetToken().Value]; !known {
			y.fault = fmt.Errorf("line %d: the alias has no anchor; put quotes around text that begins with *", y.lineOf(v))
		}
		y.spendCopy(n)
	case *ast.SequenceNode:
		n.isList = true
		for _, item := range v.Values {
			n.children = append(n.children, y.convert(item))
		}
	case *ast.MappingNode:
		n = y.mapping(v.Values)
	case *ast.LiteralNode:
		n.text = v.Value.Value
	default:
		n.text = v.GetToken().Value
	}
	n.line = y.lineOf(from)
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
func (y *yamlParser) compareWithSource(n *node, value ast.Node) {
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
	switch v := value.(type) {
	case *ast.TagNode:
		n.losesText = v.Start.Value != "!!str"
	case *ast.AnchorNode, *ast.LiteralNode:
		n.losesText = n.text == ""
	case *ast.NullNode:
		n.isBareKey = !hasColon || !strings.HasPrefix(strings.TrimLeft(afterKey, ` "'`), ":")
		n.losesText = tightComment.MatchString(written)
	default:
		rest, isPlain := strings.CutPrefix(written, n.text)
		n.losesText = (isPlain && tightComment.MatchString(rest)) || y.isAltered(value)
	}
}

// isAltered finds text without quotes that is not in its line as the parser gives it, which drops tabs.
func (y *yamlParser) isAltered(value ast.Node) bool {
	t := value.GetToken()
	at := t.Position.Line - 1
	isPlain := t.Indicator == token.NotIndicator && at >= 0 && at < len(y.lines)
	return isPlain && !strings.Contains(y.lines[at], t.Value)
}

// tightComment is more likely the rest of a password than a remark.
var tightComment = regexp.MustCompile(`^\s*#\S`)

func (y *yamlParser) mapping(entries []*ast.MappingValueNode) node {
	n, has := node{isMap: true}, map[string]bool{}
	var merged []node
	for _, e := range entries {
		switch child := y.convert(e.Value); {
		case !e.Key.IsMergeKey():
			child.key, child.line = y.convert(e.Key).text, y.lineOf(e.Key)
			y.compareWithSource(&child, e.Value)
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
