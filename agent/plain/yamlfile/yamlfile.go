// Package yamlfile parses user-written YAML, and reports the position and cause of errors in the same way for every kind
// of file. It returns syntax trees, in which each value keeps its original text.
package yamlfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// Fault is the first place at which a text is not YAML. It quotes no value, since that may be a secret.
type Fault struct {
	Line, Column int // from 1
	Text         string
}

// Parse returns the root of each document that comes before the first fault.
func Parse(text string) (roots []*yaml.Node, fault *Fault) {
	masked := mask(text)
	loader, err := yaml.NewLoader(strings.NewReader(masked))
	for err == nil {
		var document yaml.Node
		err = loader.Load(&document)
		if masked != text {
			unmask(&document)
		}
		roots = append(roots, document.Content...)
	}
	if errors.Is(err, io.EOF) {
		return roots, nil
	}
	return roots, faultOf(text, err)
}

// ParseStrictly also refuses {mtu:9000}, in which YAML sees one key without a value.
func ParseStrictly(text string) ([]*yaml.Node, *Fault) {
	roots, fault := Parse(text)
	if fault == nil {
		fault = findTightPair(roots)
	}
	if fault != nil {
		return nil, fault
	}
	return roots, nil
}

func findTightPair(nodes []*yaml.Node) *Fault {
	for _, n := range nodes {
		if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 {
			for pair := range slices.Chunk(n.Content, 2) {
				key, value := pair[0], pair[1]
				name, _, hasColon := strings.Cut(key.Value, ":")
				if hasColon && key.Style == 0 && IsNull(value) && value.Value == "" {
					return &Fault{key.Line, key.Column + utf8.RuneCountInString(name), "YAML requires a space after this colon; add one"}
				}
			}
		}
		if fault := findTightPair(n.Content); fault != nil {
			return fault
		}
	}
	return nil
}

// IsNull reports whether a node has no value, as after a bare key, or in a document of only comments.
func IsNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// IsControl is true for what YAML forbids, and for what some readers take for the end of a line.
func IsControl(r rune) bool {
	return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r >= 0x7f && r <= 0x9f || r == 0x2028 || r == 0x2029 || r == 0xfffe || r == 0xffff
}

// faultOf names the likely cause, since the parser's own words seldom do.
func faultOf(text string, err error) *Fault {
	found, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return &Fault{1, 1, fmt.Sprintf("invalid YAML: %v", err)}
	}
	line := max(1, found.Mark.Line)
	fault := &Fault{Line: line, Column: max(1, found.Mark.Column)}
	lines := strings.Split(text, "\n")
	start := strings.TrimSpace(text)
	allowsTabs := strings.HasPrefix(start, "{") || strings.HasPrefix(start, "[") // as in JSON
	for _, number := range []int{line, found.ContextMark.Line, line - 1} {
		if number < 1 || number > len(lines) {
			continue
		}
		if column, cause := leftInLine(lines[number-1], allowsTabs); cause != "" {
			return &Fault{number, column, cause}
		}
	}
	// For aliases and tags, the parser would quote from a password that begins with * or !.
	switch {
	case found.Stage == yaml.ComposerStage: // which only resolves aliases
		fault.Text = "unknown YAML anchor; quote values that start with *"
		return fault
	case found.Stage == yaml.ScannerStage && characterAt(lines, found.ContextMark) == '!':
		fault.Text = "invalid YAML; quote values that start with !"
		return fault
	}
	context := ""
	if begun := found.ContextMark.Line; begun > 0 && begun != line {
		context = fmt.Sprintf(" %s that starts on line %d", found.ContextMsg, begun)
	}
	fault.Text = fmt.Sprintf("invalid YAML: %s%s; check the indentation and quoting", found.Message, context)
	return fault
}

// characterAt returns 0 for a place outside the text.
func characterAt(lines []string, at yaml.Mark) rune {
	if at.Line < 1 || at.Line > len(lines) {
		return 0
	}
	line := []rune(lines[at.Line-1])
	if at.Column < 1 || at.Column > len(line) {
		return 0
	}
	return line[at.Column-1]
}

// leftInLine finds what editors, merges and pasting leave in a line.
func leftInLine(line string, allowsTabs bool) (column int, cause string) {
	if strings.HasPrefix(line, "<<<<<<<") || strings.HasPrefix(line, "=======") || strings.HasPrefix(line, ">>>>>>>") {
		return 1, "found a merge conflict marker; resolve the conflict first"
	}
	if strings.HasPrefix(line, "```") {
		return 1, "found a Markdown code fence; remove this line"
	}
	if key, _, found := strings.Cut(line, ":\u00a0"); found {
		return utf8.RuneCountInString(key) + 2, "the colon is followed by a non-breaking space (U+00A0); retype the line"
	}
	for i, r := range line {
		switch {
		case r == '\t' && allowsTabs:
		case r == '\t':
			return i + 1, "this line is indented with a tab, which YAML does not allow; use spaces"
		case textfile.Lookalike(r) != "":
			return i + 1, "this line starts with " + textfile.Lookalike(r) + "; retype the line"
		case r != ' ' && r != '-':
			return 0, ""
		}
	}
	return 0, ""
}
