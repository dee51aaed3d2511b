package operators

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// noMishaps is a source of randomness with which nothing that has a chance happens, such as a power cut.
type noMishaps struct{}

func (noMishaps) Uint64() uint64 { return math.MaxUint64 }

func TestAnEraseFailsIfItMissesAKnownDisk(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct{ hasUnusableDisk, namesDisk, succeeds bool }{
		{hasUnusableDisk: false, succeeds: true},
		{hasUnusableDisk: true, succeeds: false},
		{hasUnusableDisk: true, namesDisk: true, succeeds: true},
	} {
		w := s.play(t, 1, func(w *world) {
			h := w.newHost(1)
			h.dice = dice{rand.New(noMishaps{})}
			h.hiddenData = c.hasUnusableDisk
			w.hosts, w.disksFail = []*host{h}, func(*host) bool { return false }
			w.setUp()
			w.must(anna, "PUT /policy", types.PolicyRequest{ApprovalCap: 100, ApprovalWindowMinutes: 10, SecondApprover: "cap"})
			w.twoPeople = false
			h.boot++
			h.startAgent()
			args := []string{"erase", h.name, "--restart", "--wait"}
			request := types.BatchRequest{Selection: types.Selection{Select: "*"}, Settings: fleet.Settings{Erase: wire.EraseClear}}
			if c.namesDisk {
				args = append(args, "--disk", h.disks[0].serial)
				request.Settings.EraseDisks = []string{h.disks[0].serial}
			}
			var review types.Review
			w.send(olga, "POST /batches/plan", request, &review)
			var disks []wire.PlanDisk
			for _, d := range review.Machines[0].Emptied {
				disks = append(disks, d.PlanDisk)
			}
			h.allow(consent{by: olga, erases: erasureOf(disks, ""), shutdown: true, askedRestart: true})
			out := w.lpmosConfirming(olga, args, nil)
			text := out.stdout.String() + out.stderr.String()
			isNamed := strings.Contains(out.stdout.String(), "HIDDEN-"+h.serial)
			if (out.err == nil) != c.succeeds || isNamed == c.succeeds {
				w.fail("got error %v and this output:\n%s", out.err, text)
			}
		})
		if w.failure != "" {
			t.Errorf("%+v: %s", c, w.failure)
		}
	}
}
