package defaultdisk

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

var (
	selection = types.Selection{Machines: []string{machineID}}
	plainly   = fleet.Settings{Image: image, SSHKeys: []string{sshKey}}
	mirrored  = fleet.Settings{Image: image, SSHKeys: []string{sshKey}, Mirror: true}
)

func uplink() *wire.Uplink {
	return &wire.Uplink{Cards: []string{mac}, Address: "192.0.2.10/24", Gateway: "192.0.2.1"}
}

// entryPoints return the serials of the disks that are erased, and the disks that should be. None is a refusal.
var entryPoints = map[string]func(n *node) (got []string, want server){
	"install": func(n *node) ([]string, server) {
		n.putToUse()
		return n.review(types.BatchRequest{Settings: plainly}), n.server.wantedDefault()
	},
	"install --mirror": func(n *node) ([]string, server) {
		n.putToUse()
		got := n.review(types.BatchRequest{Settings: mirrored})
		if got == nil && len(n.server.fitting(blank)) >= 2 {
			n.Errorf("%v gets no mirror, though two disks are blank", n.server)
		}
		return got, n.server.where(func(d disk) bool { return slices.Contains(got, d.Serial) }) // other tests rank pairs
	},
	"reinstall": func(n *node) ([]string, server) {
		n.putToUse()
		return n.review(types.BatchRequest{Reinstall: true}), n.server.where(func(d disk) bool { return d.installed })
	},
	"task create": func(n *node) ([]string, server) {
		n.putToUse()
		if !n.ask("POST /tasks", types.TaskRequest{MachineID: machineID, Settings: plainly}, new(types.Task)) {
			return nil, n.server.wantedDefault()
		}
		return erasedBy(n.task().Plan), n.server.wantedDefault()
	},
	"the dashboard": func(n *node) ([]string, server) {
		n.putToUse()
		if n.marker != nil {
			return n.review(types.BatchRequest{Reinstall: true, Settings: fleet.Settings{Image: image}}), n.server.where(func(d disk) bool { return d.installed })
		}
		var preview struct{ Plan *wire.Plan }
		n.ask("POST /plan", types.TaskRequest{MachineID: machineID, Settings: plainly}, &preview)
		return erasedBy(preview.Plan), n.server.wantedDefault()
	},
	"a boot ISO": func(n *node) ([]string, server) {
		n.putToUse()
		inv := n.inventory(true)
		inv.Uplink = uplink()
		n.propose(fleet.IssueTicket{MachineID: machineID, ID: "iso", Door: wire.DoorMedium, Uplink: *uplink(), Life: fleet.MaxTicketLife})
		n.propose(fleet.ReportMachine{BootID: "iso", SessionHash: "iso", MAC: mac, Ticket: "iso", TicketOf: machineID, Inventory: inv})
		return n.review(types.BatchRequest{Settings: plainly}), n.server.wantedDefault()
	},
	"--ssh from a rescue system": func(n *node) ([]string, server) {
		n.survey(nil)
		return n.review(types.BatchRequest{Settings: plainly, Restart: true}), n.server.wantedDefault()
	},
	"--ssh": func(n *node) ([]string, server) {
		root := n.server.runningOS()
		n.survey(root)
		got := n.review(types.BatchRequest{Settings: plainly, Restart: true})
		switch {
		case len(root) == 0:
			return got, n.server.wantedDefault()
		case root[0].SizeBytes < imageBytes:
			return got, nil
		case len(root) == 2 && got != nil:
			n.Errorf("%v loses the redundancy of its root on %v", n.server, got)
		case len(root) == 2:
			got = n.review(types.BatchRequest{Settings: mirrored, Restart: true})
		}
		return got, root
	},
	"a pool's holder": func(n *node) ([]string, server) {
		n.allocate()
		n.putToUse()
		return n.review(types.BatchRequest{Settings: plainly}), n.server.wantedDefault()
	},
	// The provider sends one request, and repeats it in a later apply. That installs only a machine that is still blank.
	"Terraform": func(n *node) ([]string, server) {
		n.allocate()
		n.putToUse()
		before := n.task()
		n.ask("POST /pools/lab/allocate", allocation(&types.AllocationInstall{Settings: plainly}), new(types.Allocated))
		if after := n.task(); after != nil && (before == nil || after.ID != before.ID) {
			return erasedBy(after.Plan), n.server.wantedDefault()
		}
		if len(n.server.fitting(blank)) == len(n.server) {
			return nil, n.server.wantedDefault()
		}
		return nil, nil
	},
}

func (n *node) review(req types.BatchRequest) (erased []string) {
	req.Selection = selection
	var review types.Review
	if !n.ask("POST /batches/plan", req, &review) || review.Machines[0].Erase == nil {
		return nil
	}
	row := review.Machines[0]
	for _, d := range row.Used {
		erased = append(erased, d.Serial)
	}
	if erased == nil {
		return []string{row.Erase.Serial}
	}
	return erased
}

func erasedBy(p *wire.Plan) (serials []string) {
	if p == nil {
		return nil
	}
	for _, d := range p.Disks() {
		serials = append(serials, d.Serial)
	}
	return serials
}

// survey is what the agent answers on a running Linux whose / is on these disks.
func (n *node) survey(root server) {
	n.putToUse()
	n.propose(fleet.LeaveAgent{SessionHash: "second"})
	var ids []wire.DiskID
	for _, d := range root {
		ids = append(ids, d.ID())
	}
	inv := n.inventory(true)
	inv.Uplink = uplink()
	storage := map[string]any{"root": []string{"none", "single", "mirror"}[len(root)], "root_disks": ids}
	if err := json.Unmarshal([]byte(`{"host": {"storage": `+plain.JSON(storage)+`}}`), &inv); err != nil {
		n.Fatal(err)
	}
	n.propose(fleet.SurveyMachine{MachineID: machineID, IP: "192.0.2.10", Inventory: inv})
}

func allocation(install *types.AllocationInstall) types.AllocationRequest {
	return types.AllocationRequest{Count: 1, Purpose: "tests", Key: "tests", Group: "team", Install: install}
}

func (n *node) allocate() {
	var review types.Review
	n.must("PUT /pools/lab", types.PoolChange{Machines: []string{machineID}}, new(types.MachinePool))
	n.must("GET /pools/lab/review", nil, &review)
	n.must("POST /pools/lab/approve", types.ApprovalOf(review.Machines), new(types.MachinePool))
	n.must("POST /pools/lab/allocate", allocation(nil), new(types.Allocated))
}

func setting(name string, usual uint64) uint64 {
	value, err := strconv.ParseUint(os.Getenv(name), 10, 64)
	if err != nil {
		return usual
	}
	return value
}

func TestNoDefaultErasesADataDiskWhileAnotherFits(t *testing.T) {
	first, count := setting("LPMOS_SEED", 1), setting("LPMOS_LAYOUTS", 200)
	for name, run := range entryPoints {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			plans, failures := 0, 0
			for seed := first; seed < first+count && failures < 3; seed++ {
				s := newServer(rand.New(rand.NewPCG(seed, 0)))
				got, want := run(c.reset(t, s))
				slices.Sort(got)
				erasedData := s.where(func(d disk) bool { return d.role == data && slices.Contains(got, d.Serial) })
				switch {
				case len(erasedData) > 0 && len(s.fitting(blank))+len(s.fitting(anOS)) > 0:
					t.Errorf("seed %d: the data on %v is erased, though another disk fits: %v", seed, erasedData.serials(), s)
					failures++
				case !slices.Equal(got, slices.Sorted(slices.Values(want.serials()))):
					t.Errorf("seed %d: got a plan for %v, want one for %v: %v", seed, got, want.serials(), s)
					failures++
				case len(got) > 0:
					plans++
				}
			}
			t.Logf("%d of %d servers got a plan", plans, count)
		})
	}
}
