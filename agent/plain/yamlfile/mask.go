package yamlfile

import (
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// The parser knows no later version than 1.1. They differ in what values mean, which our readers decide themselves.
var laterVersion = regexp.MustCompile(`(?m)^%YAML 1\.[2-9]`)

// The parser refuses a whole file for one control character, even in a comment, and cannot tell its line.
// So these characters pass it in a plane for private use.
const privatePlane = 0x100000

// mask hides from the parser what it would refuse, and keeps lines and columns.
func mask(text string) string {
	return strings.Map(func(r rune) rune {
		if IsControl(r) {
			return r + privatePlane
		}
		return r
	}, maskSurrogates(laterVersion.ReplaceAllLiteralString(text, "%YAML 1.1")))
}

func unmask(n *yaml.Node) {
	n.Value = strings.Map(func(r rune) rune {
		if r >= privatePlane && IsControl(r-privatePlane) {
			return r - privatePlane
		}
		return r
	}, n.Value)
	n.Value = unmaskSurrogates(n)
	for _, inner := range n.Content {
		unmask(inner)
	}
}
