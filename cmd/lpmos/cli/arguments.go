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
	type pair struct{ key, value string }
	var given []pair
	for _, word := range words {
		before := len(given)
		for part := range strings.SplitSeq(word, ",") {
			key, value, isPair := strings.Cut(part, "=")
			switch key = strings.TrimSpace(key); {
			case isPair && key != "":
				given = append(given, pair{key, value})
			case len(given) > before:
				given[len(given)-1].value += "," + part
			default:
				return nil, &UsageError{fmt.Errorf("invalid %s %q: use KEY=VALUE, or KEY= to remove it", what, word)}
			}
		}
	}
	pairs := map[string]string{}
	for _, p := range given {
		if earlier, wasGiven := pairs[p.key]; wasGiven && earlier != p.value {
			return nil, &UsageError{fmt.Errorf("%s %q takes one value, but was given more than once with different values", what, p.key)}
		}
		pairs[p.key] = p.value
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
