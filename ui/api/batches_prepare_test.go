package api

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func TestPrepareFlagsAreThoseThatTheFindingsAdvise(t *testing.T) {
	t.Parallel()
	for kind := range prepareFlagOf {
		advice := wire.Finding{Kind: kind, Args: map[string]string{"image": "os"}}
		flags := prepareFlags(wire.Finding{Because: []wire.Finding{{Hints: []wire.Finding{advice, advice}}}})
		if len(flags) != 1 || !strings.HasSuffix(finding.Text(advice), "lpmos image prepare os "+flags[0]) {
			t.Errorf("%q gives the flags %q", finding.Text(advice), flags)
		}
	}
}

func TestARefusalHasItsKindCommandAndReason(t *testing.T) {
	t.Parallel()
	for kind, flag := range prepareFlagOf {
		advice := wire.Finding{Kind: kind, Args: map[string]string{"image": "os"}}
		refusal := wire.Finding{Kind: "root_unknown", Args: advice.Args, Hints: []wire.Finding{advice}}
		p := new(Server).problem(&fleet.Error{Code: fleet.Conflict, Message: finding.Text(refusal), Finding: &refusal})
		if p.Kind != refusal.Kind || p.Args["image"] != "os" || p.Detail != finding.Text(refusal) {
			t.Errorf("%s: got %#v, want the kind, arguments and text of %+v", kind, *p, refusal)
		}
		if !strings.HasPrefix(p.Command, "lpmos image prepare os --") || !strings.Contains(p.Command, flag) {
			t.Errorf("%s: got the command %q, want one that prepares os with %s", kind, p.Command, flag)
		}
		if p.Reason == "" || strings.Contains(p.Reason, "lpmos") {
			t.Errorf("%s: got the reason %q, want %q without commands", kind, p.Reason, p.Detail)
		}
	}
}
