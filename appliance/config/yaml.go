package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
	"github.com/lpmos/lpmos/ui/textfile"
)

// places maps the names used in errors ("listen", "reservations[3]") to "FILE:LINE:COLUMN".
type places map[string]string

// parseYAML reads a file into cfg and returns the keys it found. Look-alike characters are an error
// unless lenient is set.
func parseYAML(file, text string, cfg *Config, lenient bool) (keys []string, at places, err error) {
	defer func() {
		if recover() != nil { // the parser panics on some files with tags ("interfaces: !0 0")
			keys, at, err = nil, nil, yamlError(file, errors.New("cannot parse this YAML; check for a tag (!name), which the configuration does not need"))
		}
	}()
	if err := checkSpaces(file, text, false); err != nil && !lenient {
		return nil, nil, err
	}
	parsed, err := parser.ParseBytes([]byte(text), 0)
	if err != nil {
		// Leading tabs are legal between brackets, so blame one only if parsing fails.
		if tab := checkSpaces(file, text, true); tab != nil {
			return nil, nil, tab
		}
		return nil, nil, yamlError(file, err)
	}
	at = places{}
	for _, doc := range parsed.Docs {
		if doc.Body == nil || doc.Body.Type() == ast.CommentType || doc.Body.Type() == ast.DirectiveType {
			continue // an empty document leaves the defaults as they are
		}
		asTyped(doc.Body, reflect.TypeFor[Config]())
		if err := yaml.NodeToValue(doc.Body, cfg, yaml.Strict()); err != nil {
			return nil, nil, yamlError(file, err)
		}
		for _, v := range valuesOf(doc.Body) {
			key := v.Key.GetToken().Value
			keys = append(keys, key)
			at[key] = position(file, v.Key.GetToken())
			if list, ok := v.Value.(*ast.SequenceNode); ok {
				for i, item := range list.Values {
					first := item.GetToken()
					if inside := valuesOf(item); len(inside) > 0 {
						first = inside[0].Key.GetToken() // a mapping's own token is its first colon
					}
					at[fmt.Sprintf("%s[%d]", key, i)] = position(file, first)
				}
			}
		}
		break // only the first document counts
	}
	return keys, at, nil
}

func position(file string, t *token.Token) string {
	if t == nil || t.Position == nil {
		return file
	}
	return fmt.Sprintf("%s:%d:%d", file, t.Position.Line, t.Position.Column)
}

func valuesOf(n ast.Node) []*ast.MappingValueNode {
	switch v := n.(type) {
	case *ast.MappingNode:
		return v.Values
	case *ast.MappingValueNode:
		return []*ast.MappingValueNode{v}
	}
	return nil
}

// asTyped keeps numbers and booleans as text where t expects text: otherwise the serial number 0012345
// would be read as octal, and 12_345 would lose its underscore. A scalar in place of a list of strings
// is split at its commas.
func asTyped(n ast.Node, t reflect.Type) {
	fields := fieldsOf(t)
	for _, v := range valuesOf(n) {
		key := v.Key.GetToken()
		if key == nil {
			continue
		}
		// An unknown key is left for the strict reader to refuse.
		if f, ok := fields[key.Value]; ok {
			v.Value = typed(v.Value, f.Type)
		} else if t.Kind() == reflect.Map {
			v.Value = typed(v.Value, t.Elem())
		}
	}
}

func typed(n ast.Node, t reflect.Type) ast.Node {
	if anchor, ok := n.(*ast.AnchorNode); ok {
		anchor.Value = typed(anchor.Value, t)
		return anchor
	}
	list, isList := n.(*ast.SequenceNode)
	switch {
	case t.Kind() == reflect.Slice && isList:
		for i, item := range list.Values {
			list.Values[i] = typed(item, t.Elem())
		}
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.String && isScalar(n):
		list := ast.Sequence(n.GetToken(), true)
		for part := range strings.SplitSeq(textOf(n), ",") {
			item := ast.String(n.GetToken())
			item.Value = strings.TrimSpace(part)
			list.Values = append(list.Values, item)
		}
		return list
	case t == reflect.TypeFor[Several]() && isList && !slices.ContainsFunc(list.Values, func(n ast.Node) bool { return !isScalar(n) }):
		var all []string
		for _, item := range list.Values {
			all = append(all, textOf(item))
		}
		text := ast.String(n.GetToken())
		text.Value = strings.Join(all, "+")
		return text
	case t.Kind() == reflect.String && isScalar(n):
		text := ast.String(n.GetToken())
		text.Value = textOf(n)
		return text
	case t.Kind() == reflect.Struct || t.Kind() == reflect.Map:
		asTyped(n, t)
	}
	return n
}

func isScalar(n ast.Node) bool {
	switch n.(type) {
	case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		return true
	}
	return false
}

// textOf is a scalar as it was typed.
func textOf(n ast.Node) string {
	if s, ok := n.(*ast.StringNode); ok {
		return s.Value
	}
	return strings.TrimSpace(n.GetToken().Origin)
}

// fieldsOf maps a struct's YAML keys to its fields, including those of inlined structs.
func fieldsOf(t reflect.Type) map[string]reflect.StructField {
	out := map[string]reflect.StructField{}
	if t.Kind() != reflect.Struct {
		return out
	}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("yaml"), ","); name != "" {
			out[name] = f
		}
	}
	return out
}

// checkSpaces finds characters that look like a space or a quotation mark but that YAML reads as part
// of a word. They come from web pages and word processors, and are fine inside quotes and comments. If
// tabs is set, it also finds leading tabs.
func checkSpaces(file, text string, tabs bool) error {
	for number, line := range strings.Split(text, "\n") {
		quote, before := rune(0), ' '
		for column, r := range []rune(line) {
			if quote == 0 && r == '#' && unicode.IsSpace(before) {
				break
			}
			name := ""
			switch {
			case quote != 0:
				if r == quote {
					quote = 0
				}
			case r == '"' || r == '\'':
				quote = r
			case tabs && r == '\t' && strings.TrimSpace(string([]rune(line)[:column])) == "" && strings.TrimSpace(line) != "":
				name = "a tab"
			default:
				name = textfile.Lookalike(r)
			}
			if name != "" {
				return &Error{Where: fmt.Sprintf("%s:%d:%d", file, number+1, column+1), Text: "found " + name, Hint: "replace it with an ordinary space or quotation mark"}
			}
			before = r
		}
	}
	return nil
}

func yamlError(file string, err error) error {
	e := &Error{Where: file, Text: err.Error()}
	if text, ok := strings.CutPrefix(e.Text, "time: "); ok { // the parser does not say where
		e.Text = text + "; write it as 90s, 10m or 2h"
	}
	var fault yaml.Error
	if !errors.As(err, &fault) {
		return e
	}
	e.Text = fault.GetMessage()
	t := fault.GetToken()
	if t == nil || t.Position == nil {
		return e
	}
	e.Where = position(file, t)
	var unknown *yaml.UnknownFieldError
	var kind *yaml.TypeError
	var shape *yaml.UnexpectedNodeTypeError
	switch {
	case errors.As(err, &kind):
		e.Text = wrongKind(t, kind.DstType)
	case errors.As(err, &unknown):
		e.Text = fmt.Sprintf("unknown key %q", t.Value)
		e.Hint = "lpmos config reference prints every key"
		switch near := textfile.Nearest(t.Value, fileKeys()); near {
		case "":
		case t.Value:
			e.Text = fmt.Sprintf("the key %q does not belong here", t.Value)
			e.Hint = "lpmos config reference shows where each key belongs"
		default:
			e.Hint = fmt.Sprintf("did you mean %q?", near)
		}
	case errors.As(err, &shape):
		e.Text = `expected keys with values, such as "name: value"`
		if shape.Expected == ast.SequenceType {
			e.Text = `expected a list, with each item on its own line after "- "`
		}
	}
	return e
}

// wrongKind describes a type mismatch in terms of the configuration file.
func wrongKind(t *token.Token, wanted reflect.Type) string {
	value := fmt.Sprintf("%q", t.Value)
	switch t.Type {
	case token.SequenceStartType, token.SequenceEntryType:
		value = "a list"
	case token.MappingStartType, token.MappingValueType:
		value = "a set of keys with values"
	}
	switch {
	case wanted == reflect.TypeFor[time.Duration]():
		return value + " is not a duration; write it as 90s, 10m or 2h"
	case wanted.Kind() == reflect.Int:
		return value + " is not a number"
	case wanted.Kind() == reflect.Bool:
		return value + " is neither true nor false"
	}
	return value + " is not text"
}

// located adds the position in the file to an error about a key.
func located(err error, at places, from Origins, file string) error {
	var e *Error
	if !errors.As(err, &e) {
		return err
	}
	key, _, _ := strings.Cut(e.Where, "[")
	if where := at[e.Where]; where != "" && from[key] == file {
		return &Error{Where: where + ": " + e.Where, Text: e.Text, Hint: e.Hint}
	}
	return err
}
