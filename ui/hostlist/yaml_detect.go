package hostlist

import (
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/yamlfile"
)

// startsWithYAMLKeys tells YAML from a table whose title has a colon: below a key there is a list or a mapping, or
// else a later key has a MAC address. The parser gets single lines, so that YAML with a mistake in its indentation is
// still recognized, and refused as YAML.
func (r *reader) startsWithYAMLKeys(text string) bool {
	isYAML, lines := false, 0
	for line := range strings.Lines(text) {
		isIndented := strings.TrimLeftFunc(line, unicode.IsSpace) != line
		if line = strings.TrimSpace(line); line == "" || isComment(line) {
			continue
		}
		if lines++; lines > maxTitle {
			break
		}
		root := parseLine(line)
		isItem := root.Kind == yaml.SequenceNode && root.Style == 0
		isKey := root.Kind == yaml.MappingNode && root.Style == 0
		switch {
		case lines == 1 && (!isKey || strings.HasPrefix(line, `"`) && !strings.HasSuffix(line, ":")): // perhaps JSON
			return false
		case isItem:
			isYAML = isYAML || len(root.Content[0].Content) > 0 || isMACs(root.Content[0].Value)
		case isKey:
			key, value := root.Content[0], root.Content[1]
			hasMAC := columnNamed(key.Value).field == "macs" && isMACs(value.Value)
			isYAML = isYAML || holdsMappings(value) || lines > 1 && (isIndented || hasMAC)
		case holdsMappings(root):
			isYAML = isYAML || isIndented
		case !isIndented:
			return isYAML && !r.isHeaderLine(line)
		}
	}
	return isYAML
}

// holdsMappings is false for the brackets in a title, such as "Rack 7: [draft]".
func holdsMappings(n *yaml.Node) bool {
	if n.Kind == yaml.SequenceNode {
		return len(n.Content) == 0 || n.Content[0].Kind == yaml.MappingNode
	}
	return n.Kind == yaml.MappingNode
}

// parseLine returns an empty node for what is not YAML. Brackets and quotes may close in a later line, so it judges a
// line that does not parse by its start.
func parseLine(line string) *yaml.Node {
	line = line[:min(len(line), 1000)]
	roots, fault := yamlfile.Parse(line)
	if open := strings.IndexAny(line, "[{"); fault != nil && open > 0 {
		roots, fault = yamlfile.Parse(line[:open] + "{key: value}")
	} else if key, _, found := strings.Cut(line, ": "); fault != nil && found {
		roots, fault = yamlfile.Parse(key + ":")
	}
	if fault != nil || len(roots) == 0 {
		return &yaml.Node{}
	}
	return roots[0]
}
