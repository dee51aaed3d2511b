package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

// Go 1.27 knows these characters, and Go 1.26 does not.
func TestRulesTreatNewCharactersAsInGo126(t *testing.T) {
	t.Parallel()
	const emoji, quoted = "\U0001fae9", `"\U0001fae9"`
	const upper, lower = "\ua7cb", "\u0264"
	records := audit.Wording{Kinds: map[string]string{"k": "{name:quoted}"}}
	findings := finding.Wording{"k": "{name:.9q}"}
	for _, c := range []struct{ name, got, want string }{
		{"audit record", records.OfFact(audit.Fact{Kind: "k", Args: audit.Args{"name": emoji}}), quoted},
		{"finding", findings.Text(wire.Finding{Kind: "k", Args: map[string]string{"name": emoji}}), quoted},
		{"lookup key", keyOf(keySerial, upper).value, upper},
		{"machine ID", IDs{Serial: upper}.all()[0], upper},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %+q, want %+q", c.name, c.got, c.want)
		}
	}
	if hasSerial([]string{upper}, lower) {
		t.Errorf("the serial numbers %+q and %+q match", upper, lower)
	}
}
