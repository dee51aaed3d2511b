package firstboot

import (
	"errors"
	"fmt"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"

	"github.com/lpmos/lpmos/ui/cloudinit"
)

// mostTokens bounds the time that parsing takes, which grows with the square of them.
const mostTokens = 9000

// checkTalos only warns: Talos has another parser, and its schema changes with every release.
func checkTalos(text string) (warnings []cloudinit.Warning) {
	const judge = "check it with talosctl validate"
	defer func() {
		if recover() != nil { // the parser panics on some tags
			warnings = []cloudinit.Warning{{Text: "this does not seem to be valid YAML; " + judge}}
		}
	}()
	tokens := lexer.Tokenize(text)
	if len(tokens) > mostTokens {
		return []cloudinit.Warning{{Text: "this is too long to be checked here; " + judge}}
	}
	file, err := parser.Parse(tokens, 0)
	if err != nil {
		const invalid = "this is not valid YAML, so Talos will not start with it; " + judge
		if fault, found := errors.AsType[yaml.Error](err); found && fault.GetToken() != nil {
			return []cloudinit.Warning{warningAt(fault.GetToken().Position.Line, invalid)}
		}
		return []cloudinit.Warning{{Text: invalid}}
	}
	for _, doc := range file.Docs {
		name := child(child(child(doc.Body, "machine"), "network"), "hostname")
		if textOf(child(doc.Body, "kind")) == "HostnameConfig" {
			name = child(doc.Body, "hostname")
		}
		if textOf(name) != "" && textOf(name) != standIn+"name" {
			warnings = append(warnings, warningAt(name.GetToken().Position.Line, "it sets a host name, so the system will not have the planned one; leave it out, or write {{name}}"))
		}
	}
	return warnings
}

func warningAt(line int, text string) cloudinit.Warning {
	return cloudinit.Warning{Line: line, Text: fmt.Sprintf("line %d: %s", line, text)}
}

// child returns the value of a key in a mapping, or nil.
func child(n ast.Node, key string) ast.Node {
	mapping, isMapping := n.(ast.MapNode)
	if !isMapping {
		return nil
	}
	for entries := mapping.MapRange(); entries.Next(); {
		if entries.Key().GetToken().Value == key {
			return entries.Value()
		}
	}
	return nil
}

func textOf(n ast.Node) string {
	if s, isString := n.(*ast.StringNode); isString {
		return s.Value
	}
	return ""
}
