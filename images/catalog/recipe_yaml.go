package catalog

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/plain/yamlfile"
)

// reader takes values from a file's syntax tree, which knows their lines and keeps 16.0 from becoming 16.
// It remembers the first mistake, and reads on with empty values.
type reader struct {
	file    string
	mistake error
}

// fields is a YAML mapping.
type fields struct {
	node   *yaml.Node
	values map[string]*yaml.Node
}

// at returns a key's value, or the mapping itself if the key is missing.
func (f fields) at(key string) *yaml.Node {
	if value := f.values[key]; value != nil {
		return value
	}
	return f.node
}

func (f fields) has(key string) bool { return f.values[key] != nil }

func (r *reader) refuse(n *yaml.Node, format string, args ...any) {
	line := 1
	if n != nil {
		line = n.Line
	}
	r.refuseLine(line, fmt.Sprintf(format, args...))
}

func (r *reader) refuseLine(line int, what string) {
	if r.mistake == nil {
		r.mistake = fmt.Errorf("%s:%d: %s", r.file, line, what)
	}
}

func (r *reader) document(data []byte) *yaml.Node {
	text, err := textfile.DecodeAnySize(r.file, data)
	if err != nil {
		r.mistake = err
		return nil
	}
	roots, fault := yamlfile.ParseStrictly(text)
	switch {
	case fault != nil:
		r.refuseLine(fault.Line, fault.Text)
	case len(roots) > 1 && slices.ContainsFunc(roots[1:], func(n *yaml.Node) bool { return !yamlfile.IsNull(n) }):
		r.refuse(roots[1], "a catalog must be a single YAML document")
	case len(roots) > 0:
		return roots[0]
	}
	return nil
}

func (r *reader) mapping(n *yaml.Node, keys ...string) fields {
	f := fields{node: n, values: map[string]*yaml.Node{}}
	if n == nil || n.Kind != yaml.MappingNode {
		r.refuse(n, "expected a mapping with these keys: %s", strings.Join(keys, ", "))
		return f
	}
	withoutAliases := yamlfile.Walk{File: r.file, Follow: func(n *yaml.Node) *yaml.Node { return n }, Refuse: r.refuse}
	for _, e := range withoutAliases.Entries(n) {
		key := r.text(e.Key)
		if !slices.Contains(keys, key) {
			r.refuse(e.Key, "unknown key %.40q; valid keys are %s", key, strings.Join(keys, ", "))
		}
		f.values[key] = e.Value
	}
	return f
}

// list returns nothing for a value that is missing.
func (r *reader) list(n *yaml.Node) []*yaml.Node {
	if n == nil {
		return nil
	}
	if n.Kind != yaml.SequenceNode || len(n.Content) == 0 {
		r.refuse(n, "expected a list with at least one item")
		return nil
	}
	return n.Content
}

// text returns "" for a value that is missing.
func (r *reader) text(n *yaml.Node) string {
	switch {
	case n == nil:
	case n.Kind != yaml.ScalarNode || n.Anchor != "" || n.Style&yaml.TaggedStyle != 0:
		r.refuse(n, "expected a string; quote it if it starts with { [ * & or !")
	case n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		return strings.TrimSpace(n.Value)
	case !yamlfile.IsNull(n):
		return n.Value
	}
	return ""
}
