package auditfilter

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func TestAUserIsFoundByTheApprovalsOfTheirTokens(t *testing.T) {
	t.Parallel()
	r := &audit.Record{By: "token ci", Kind: "task.approved", Args: audit.Args{"token_owner": "oli"}.Stored()}
	for by, want := range map[string]bool{"token ci": true, "Oli": true, "ann": false} {
		if got := (&Filter{By: by}).Keeps(r, nil); got != want {
			t.Errorf("by=%s keeps the record: %v, want %v", by, got, want)
		}
	}
}

func TestTheSubjectNodeIncludesChangesOfMembership(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]bool{"node.lost_vote": true, "cluster.standby_made": true, "cluster.network_added": false} {
		if got := (&Filter{Kinds: []string{"node"}}).Keeps(&audit.Record{Kind: kind}, nil); got != want {
			t.Errorf("kind=node keeps %s: %v, want %v", kind, got, want)
		}
	}
}
