package yamlfile

import (
	"slices"

	"go.yaml.in/yaml/v4"
)

// Entry is a key of a mapping with its value, which may be an alias.
type Entry struct{ Key, Value *yaml.Node }

// Walk reads the mappings of a file strictly.
type Walk struct {
	File string
	// Follow resolves an alias. It counts what it is given, and returns nil once that has been too much.
	Follow func(*yaml.Node) *yaml.Node
	Refuse func(at *yaml.Node, format string, args ...any)
}

// Entries returns those of a mapping, followed by those that it merges and does not have itself.
func (w Walk) Entries(mapping *yaml.Node) []Entry { return w.entries(mapping, 0) }

func (w Walk) entries(n *yaml.Node, depth int) (all []Entry) {
	var merged []Entry
	seen := map[string]*yaml.Node{}
	for pair := range slices.Chunk(n.Content, 2) {
		name := w.Follow(pair[0])
		switch {
		case name == nil:
			return nil
		case name.Kind != yaml.ScalarNode:
			w.Refuse(name, "keys must be strings; quote values that start with {")
		case name.ShortTag() == "!!merge":
			merged = append(merged, w.merged(pair[1], depth+1)...)
		case seen[name.Value] != nil:
			first := seen[name.Value]
			w.Refuse(pair[0], "duplicate key %.40q; also defined at %s:%d:%d", name.Value, w.File, first.Line, first.Column)
		default:
			seen[name.Value] = name
			all = append(all, Entry{name, pair[1]})
		}
	}
	for _, e := range merged {
		if seen[e.Key.Value] == nil {
			seen[e.Key.Value] = e.Key
			all = append(all, e)
		}
	}
	return all
}

// merged returns the entries that the value of << brings.
func (w Walk) merged(value *yaml.Node, depth int) (all []Entry) {
	const maxDepth = 16
	n := w.Follow(value)
	switch {
	case n == nil:
	case depth > maxDepth:
		w.Refuse(value, "merge keys are circular or nested more than %d levels deep", maxDepth)
	case n.Kind == yaml.MappingNode:
		return w.entries(n, depth)
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			all = append(all, w.merged(item, depth+1)...)
		}
	default:
		w.Refuse(value, "<< requires an alias to a mapping, such as *rack7")
	}
	return all
}
