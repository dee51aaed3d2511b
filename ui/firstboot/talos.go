package firstboot

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/yamlfile"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// checkTalos returns no error, so that the user can override it: Talos has another parser, and its schema changes with
// every release.
func checkTalos(text string) (warnings []cloudinit.Warning) {
	roots, fault := yamlfile.Parse(text)
	if fault != nil {
		return invalidAt(fault.Line)
	}
	for _, root := range roots {
		if key := repeatedKey(root); key != nil {
			return invalidAt(key.Line)
		}
		name := child(child(child(root, "machine"), "network"), "hostname")
		if textOf(child(root, "kind")) == "HostnameConfig" {
			name = child(root, "hostname")
		}
		if textOf(name) != "" && textOf(name) != standIn+"name" {
			warnings = append(warnings, warningAt(name.Line, "the config overrides the planned hostname; remove the hostname, or use {{name}}"))
		}
	}
	return warnings
}

func invalidAt(line int) []cloudinit.Warning {
	w := warningAt(line, "the config is not valid YAML, so Talos will not start; check it with talosctl validate")
	w.IsFatal = true
	return []cloudinit.Warning{w}
}

func warningAt(line int, text string) cloudinit.Warning {
	return cloudinit.Warning{Line: line, Text: fmt.Sprintf("line %d: %s", line, text)}
}

// repeatedKey returns the first key that its mapping has had before, or nil.
func repeatedKey(n *yaml.Node) *yaml.Node {
	seen := map[string]bool{}
	for i, inner := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && inner.Kind == yaml.ScalarNode {
			if seen[inner.Value] {
				return inner
			}
			seen[inner.Value] = true
		}
		if key := repeatedKey(inner); key != nil {
			return key
		}
	}
	return nil
}

// child returns the value of a key in a mapping, or nil.
func child(n *yaml.Node, key string) *yaml.Node {
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	for pair := range slices.Chunk(n.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	return nil
}

func textOf(n *yaml.Node) string {
	if n == nil || n.Kind != yaml.ScalarNode || yamlfile.IsNull(n) {
		return ""
	}
	return n.Value
}
