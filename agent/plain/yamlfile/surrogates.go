package yamlfile

import (
	"encoding/json"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// JSON escapes a character above U+FFFF as a pair of surrogates, which the parser refuses. Only the parser knows
// whether a pair is in double quotes, and so an escape. Therefore its backslashes are masked, and it is joined later.

const (
	maskedBackslash = string(rune(privatePlane + '\\'))
	highSurrogate   = `u[dD][89abAB][[:xdigit:]]{2}`
	lowSurrogate    = `u[dD][c-fC-F][[:xdigit:]]{2}`
)

var (
	// An escaped backslash matches too, so that its second half cannot start a pair.
	escapedPair = regexp.MustCompile(`\\\\|\\` + highSurrogate + `\\` + lowSurrogate)
	maskedPair  = regexp.MustCompile(maskedBackslash + highSurrogate + maskedBackslash + lowSurrogate)
)

func maskSurrogates(text string) string {
	return escapedPair.ReplaceAllStringFunc(text, func(escape string) string {
		if escape == `\\` {
			return escape
		}
		return strings.ReplaceAll(escape, `\`, maskedBackslash)
	})
}

// unmaskSurrogates returns the value of a node.
func unmaskSurrogates(n *yaml.Node) string {
	return maskedPair.ReplaceAllStringFunc(n.Value, func(masked string) string {
		text := strings.ReplaceAll(masked, maskedBackslash, `\`)
		if n.Style&yaml.DoubleQuotedStyle != 0 {
			_ = json.Unmarshal([]byte(`"`+text+`"`), &text) // the pattern matches only valid pairs
		}
		return text
	})
}
