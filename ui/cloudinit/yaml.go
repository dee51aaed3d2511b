package cloudinit

import (
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
	"github.com/lpmos/lpmos/ui/textfile"
)

// Error is a mistake in a text, with its position.
type Error struct {
	Line, Column int
	Text         string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Text)
}

func faultAt(t *token.Token, format string, args ...any) error {
	e := &Error{Line: 1, Column: 1, Text: fmt.Sprintf(format, args...)}
	if t != nil && t.Position != nil {
		e.Line, e.Column = t.Position.Line, t.Position.Column
	}
	return e
}

// errTooMany means that a text is too large to check.
var errTooMany = fmt.Errorf("it has more than %d keys and list entries", mostParts)

// mostParts bounds the time that parsing takes, which grows with the square of them:
// half a second at this many, and minutes at what 64 KiB can hold.
const mostParts = 3000

// errQuotedTab also prevents checking: PyYAML treats such a tab as a space, and this parser does not.
var errQuotedTab = errors.New("a line between quotation marks begins with a tab")

// parse reads one YAML document by the rules of cloud-init's parser, PyYAML. It is not decoded, so
// nested aliases do not expand. The result is nil if there are only comments.
func parse(text string) (root ast.Node, err error) {
	defer func() {
		if recover() != nil { // the parser panics on some tags
			root, err = nil, &Error{1, 1, "this is not valid YAML"}
		}
	}()
	tokens := joinLines(lexer.Tokenize(text))
	parts := 0
	for _, t := range tokens {
		switch t.Type {
		case token.MappingValueType, token.SequenceEntryType, token.SequenceStartType, token.MappingStartType, token.CollectEntryType, token.MappingKeyType:
			parts++
		}
	}
	if parts > mostParts {
		return nil, errTooMany
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		var fault yaml.Error
		if errors.As(err, &fault) {
			if strings.HasPrefix(fault.GetMessage(), "tab character cannot be used for indentation in double-quoted") {
				return nil, errQuotedTab
			}
			return nil, lookalike(text, faultAt(fault.GetToken(), "%s", fault.GetMessage()))
		}
		return nil, &Error{1, 1, err.Error()}
	}
	if err := checkTabs(text, tokens); err != nil {
		return nil, err
	}
	for _, doc := range file.Docs {
		blank := doc.Body == nil || doc.Body.Type() == ast.CommentType || doc.Body.Type() == ast.DirectiveType
		if root != nil && (doc.Start != nil || !blank) {
			return nil, faultAt(doc.Start, "a second document begins here, and cloud-init then reads neither")
		}
		if !blank {
			root = doc.Body
		}
	}
	return root, nil
}

// joinLines joins a value that continues on the next line inside braces, as programs write long keys.
// The lexer does this only inside brackets.
func joinLines(tokens token.Tokens) token.Tokens {
	var out token.Tokens
	braces := 0
	for _, t := range tokens {
		switch t.Type {
		case token.MappingStartType:
			braces++
		case token.MappingEndType:
			braces--
		case token.StringType:
			before, after := t.Prev, t.Next
			if braces > 0 && before.Type == token.StringType && t.Position.Line > before.Position.Line &&
				after != nil && after.Type != token.MappingValueType { // that would be a key, and the comma before it is missing
				before.Value, before.Origin = before.Value+" "+t.Value, before.Origin+t.Origin
				before.Next, after.Prev = after, before
				continue
			}
		}
		out = append(out, t)
	}
	return out
}

// lookalike blames an invisible character if the faulty line has one.
func lookalike(text string, err error) error {
	var fault *Error
	if lines := strings.Split(text, "\n"); errors.As(err, &fault) && fault.Line <= len(lines) {
		for i, r := range []rune(lines[fault.Line-1]) {
			if name := textfile.Lookalike(r); name != "" {
				return &Error{fault.Line, i + 1, "there is " + name + ": replace it with an ordinary one"}
			}
		}
	}
	return err
}

// checkTabs finds a tab between words, which other parsers take for a space and
// PyYAML for a fault. Inside of quotes, comments and block scalars it is text.
func checkTabs(text string, tokens token.Tokens) error {
	lines := strings.Split(text, "\n")
	for _, t := range tokens {
		if t.Position.Line > len(lines) {
			break
		}
		line := lines[t.Position.Line-1]
		switch {
		case !strings.Contains(line, "\t") || t.Type == token.CommentType || t.Type == token.LiteralType || t.Type == token.FoldedType,
			t.PreviousType() == token.LiteralType || t.PreviousType() == token.FoldedType:
			continue
		}
		origin, quoted := strings.TrimLeft(t.Origin, " \t\n"), t.Type == token.SingleQuoteType || t.Type == token.DoubleQuoteType
		before := t.Origin[:len(t.Origin)-len(origin)]
		last := t.Next == nil || t.Next.Position.Line > t.Position.Line
		if strings.Contains(before, "\t") || !quoted && strings.Contains(origin, "\t") ||
			last && strings.HasSuffix(line, "\t") && !strings.Contains(strings.TrimSpace(origin), "\n") {
			return &Error{t.Position.Line, strings.Index(line, "\t") + 1, "there is a tab where YAML needs spaces"}
		}
	}
	return nil
}

// entry is a key of a mapping with its value.
type entry struct {
	key   string
	at    *token.Token
	value ast.Node
}

// kind is a value's type, as error messages name it.
type kind string

const (
	isMapping kind = "mapping"
	isList    kind = "list"
	isText    kind = "plain value"
	isNothing kind = "nothing"
	isAlias   kind = "alias" // of anything
)

// look says what a node is, below its anchors and tags.
func look(n ast.Node) (ast.Node, kind) {
	for {
		switch v := n.(type) {
		case *ast.AnchorNode:
			n = v.Value
		case *ast.TagNode:
			n = v.Value
		case *ast.MappingNode, *ast.MappingValueNode:
			return n, isMapping
		case *ast.SequenceNode:
			return n, isList
		case *ast.AliasNode:
			return n, isAlias
		case nil, *ast.NullNode:
			return nil, isNothing
		default:
			return n, isText
		}
	}
}

// entries returns a mapping's entries, or nil for any other node.
func entries(n ast.Node) (out []entry) {
	n, _ = look(n)
	var values []*ast.MappingValueNode
	switch v := n.(type) {
	case *ast.MappingNode:
		values = v.Values
	case *ast.MappingValueNode:
		values = []*ast.MappingValueNode{v}
	}
	for _, v := range values {
		if t := v.Key.GetToken(); t != nil { // of a merge it is "<<"
			out = append(out, entry{t.Value, t, v.Value})
		}
	}
	return out
}

// items returns a list's items, or nil for any other node.
func items(n ast.Node) []ast.Node {
	n, _ = look(n)
	if list, ok := n.(*ast.SequenceNode); ok {
		return list.Values
	}
	return nil
}

// scalar is the text of a plain value.
func scalar(n ast.Node) string {
	n, k := look(n)
	switch v := n.(type) {
	case *ast.LiteralNode:
		return v.Value.Value
	case *ast.StringNode:
		return v.Value
	}
	if k != isText || n.GetToken() == nil {
		return ""
	}
	return n.GetToken().Value
}

// find is the value of a key.
func find(all []entry, key string) (ast.Node, bool) {
	for _, e := range all {
		if e.key == key {
			return e.value, true
		}
	}
	return nil, false
}
