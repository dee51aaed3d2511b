package api

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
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
