package agent

import (
	"errors"
	"reflect"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func fastBootGrant() wire.Grant {
	g := approved()
	g.Plan.FastBoot = &wire.BootEntry{Kernel: wire.ImageFile{Path: "/vmlinuz"}, Args: "ro"}
	g.PlanHash = g.Plan.Hash()
	return g
}

func TestTheNodeLearnsWhetherTheKernelIsLoaded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		grant   wire.Grant
		refusal error
		outcome Outcome
		told    *wire.FastBootResult
	}{
		"loaded":        {fastBootGrant(), nil, OutcomeFastBoot, &wire.FastBootResult{}},
		"refused":       {fastBootGrant(), errors.New("it is unsigned"), OutcomeInstalled, &wire.FastBootResult{Refused: "it is unsigned"}},
		"not asked for": {approved(), nil, OutcomeInstalled, nil},
	} {
		r := newRig(t)
		r.verdicts = []wire.ApprovalResponse{installing(c.grant)}
		cfg := r.config()
		cfg.LoadKernel = func(disk wire.DiskID, entry wire.BootEntry) error {
			if disk != c.grant.Plan.Erase.DiskID || !reflect.DeepEqual(&entry, c.grant.Plan.FastBoot) {
				t.Errorf("%s: it loads %+v from %v", name, entry, disk)
			}
			return c.refusal
		}
		outcome := r.run(cfg)
		if outcome != c.outcome || !reflect.DeepEqual(r.fastBoot, c.told) {
			t.Errorf("%s: the outcome is %q, and the node is told %+v", name, outcome, r.fastBoot)
		}
	}
}

// The node would not watch over a fast boot that it has no record of.
func TestALoadedKernelIsNotStartedIfTheNodeRejectsTheInstall(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.verdicts = []wire.ApprovalResponse{installing(fastBootGrant())}
	cfg := r.config()
	cfg.LoadKernel = func(wire.DiskID, wire.BootEntry) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.refuse = func(path string) int { return map[string]int{"status": 409}[path] }
		return nil
	}
	outcome := r.run(cfg)
	if outcome != OutcomeOwnDisk {
		t.Errorf("the outcome is %q", outcome)
	}
}
