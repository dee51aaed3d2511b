package settings

import (
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// NamePattern is a parsed pattern for host names, such as {role}-{01..40}.
type NamePattern struct {
	Parts           []string // text, and at odd indexes what was between braces
	Counter         int      // the index of the range among the parts, 0 for none
	From, To, Width int
}

// ParseNames reads Settings.Names.
func ParseNames(text string) (NamePattern, error) {
	p, sample, why := ParsePattern(text)
	if why == "" && text != "" && !plain.ValidFQDN(sample) {
		why = "use up to 63 letters, digits and dashes"
	}
	if why != "" {
		return p, refusal.Field("names", "invalid name pattern %.80q: %s, for example web-{01..40} or {role}-{rack}-{unit}", text, why)
	}
	return p, nil
}

// ParsePattern reads the syntax that patterns of names and addresses share. sample has a 1 for each pair of braces.
// why says what is wrong, or is empty.
func ParsePattern(text string) (p NamePattern, sample, why string) {
	if len(text) > maxSetting {
		return p, "", "use a shorter pattern"
	}
	for rest := text; rest != ""; {
		plain, after, open := strings.Cut(rest, "{")
		p.Parts, sample = append(p.Parts, plain), sample+plain
		if !open {
			break
		}
		inside, after, closed := strings.Cut(after, "}")
		if !closed || inside == "" || strings.ContainsAny(inside, "{, ") {
			return p, "", "put a range or a label between each pair of braces"
		}
		if first, last, isRange := strings.Cut(inside, ".."); isRange {
			from, err1 := strconv.ParseUint(first, 10, 30)
			to, err2 := strconv.ParseUint(last, 10, 30)
			if err1 != nil || err2 != nil || from > to || p.Counter != 0 {
				return p, "", "use a single ascending range"
			}
			p.Counter, p.From, p.To, p.Width = len(p.Parts), int(from), int(to), len(first)
		}
		p.Parts, sample, rest = append(p.Parts, inside), sample+"1", after
	}
	return p, sample, ""
}
