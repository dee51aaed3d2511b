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
func ParseNames(text string) (p NamePattern, err error) {
	bad := func(why string) error {
		return refusal.Field("names", "invalid name pattern %.80q: %s, for example web-{01..40} or {role}-{rack}-{unit}", text, why)
	}
	if len(text) > maxSetting {
		return p, bad("use a shorter pattern")
	}
	sample := ""
	for rest := text; rest != ""; {
		plain, after, open := strings.Cut(rest, "{")
		p.Parts, sample = append(p.Parts, plain), sample+plain
		if !open {
			break
		}
		inside, after, closed := strings.Cut(after, "}")
		if !closed || inside == "" || strings.ContainsAny(inside, "{, ") {
			return p, bad("put a range or a label between each pair of braces")
		}
		if first, last, isRange := strings.Cut(inside, ".."); isRange {
			from, err1 := strconv.ParseUint(first, 10, 30)
			to, err2 := strconv.ParseUint(last, 10, 30)
			if err1 != nil || err2 != nil || from > to || p.Counter != 0 {
				return p, bad("use a single ascending range")
			}
			p.Counter, p.From, p.To, p.Width = len(p.Parts), int(from), int(to), len(first)
		}
		p.Parts, sample, rest = append(p.Parts, inside), sample+"1", after
	}
	if text != "" && !plain.ValidFQDN(sample) {
		return p, bad("use up to 63 letters, digits and dashes")
	}
	return p, nil
}
