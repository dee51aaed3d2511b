package cli

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// ShellWord matches what is safe to offer: names can come from firmware, and shells expand completions.
var ShellWord = regexp.MustCompile(`^\w[\w.@+-]*$`)

func ParseLabels(words []string) (map[string]string, error) { return ParsePairs("label", words) }

// ParsePairs reads KEY=VALUE words. A word may hold several, as machine list prints them; a comma
// that is not followed by another KEY= is part of the value.
func ParsePairs(what string, words []string) (map[string]string, error) {
	if len(words) == 0 {
		return nil, nil
	}
	pairs := map[string]string{}
	for _, word := range words {
		last := ""
		for part := range strings.SplitSeq(word, ",") {
			key, value, isPair := strings.Cut(part, "=")
			switch key = strings.TrimSpace(key); {
			case isPair && key != "":
				pairs[key], last = value, key
			case last != "":
				pairs[last] += "," + part
			default:
				return nil, &UsageError{fmt.Errorf("invalid %s %q: use KEY=VALUE, or KEY= to remove it", what, word)}
			}
		}
	}
	return pairs, nil
}

func Exactly(n int, what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != n {
			return &UsageError{fmt.Errorf("specify %s", what)}
		}
		return nil
	}
}
