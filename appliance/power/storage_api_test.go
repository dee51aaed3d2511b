package power

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// follower is a node that never polls.
type follower struct{ *apitest.Cluster }

func (follower) Leads() bool { return false }

// raidRack is an API in front of running servers with a mirror, of each vendor in turn.
type raidRack struct {
	tb   testing.TB
	api  *api.Server
	bmcs []*bmcsim.BMC
}

func newRAIDRack(tb testing.TB, servers int, latency time.Duration) *raidRack {
	r, node := &raidRack{tb: tb}, apitest.NewNode()
	do := func(body fleet.Body) any {
		result, err := node.Cluster.Propose(tb.Context(), body)
		r.check(err)
		return result
	}
	c := New(Config{Cluster: follower{node.Cluster}, Secret: trust.NewSecret(), Log: slog.New(slog.DiscardHandler)})
	do(fleet.PutBMCNetwork{Network: netip.MustParsePrefix("127.0.0.1/32"), User: new("admin"), Password: new(c.Seal(password))})
	var serving sync.WaitGroup
	tb.Cleanup(serving.Wait)
	for i := range servers {
		consensustest.Server(i, do)
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		r.check(err)
		m := do(fleet.PutBMC{MachineID: consensustest.MachineID(i), Address: new(fmt.Sprint("redfish://", listener.Addr()))}).(*fleet.Machine)
		note := fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Step: fleet.PowerDone,
			Reading: fleet.PowerReading{State: fleet.PowerOn, Protocol: "redfish"}}
		node.Cluster.View(func(s *fleet.State) { note.Term = s.Leader().Term })
		do(note)
		b := bmcsim.New(bmcsim.Config{Host: &host{on: true}, User: "admin", Password: password, UUID: m.IDs.UUID, Serial: m.IDs.Serial,
			Vendor: bmcsim.RAIDVendors()[i%3], RAID: simulatedMirror(), Latency: latency})
		serving.Go(func() { _ = b.ServeRedfish(tb.Context(), listener) })
		r.bmcs = append(r.bmcs, b)
	}
	config := node.Config()
	config.ReadStorage = c.ReadStorage
	var err error
	r.api, err = api.New(config)
	r.check(err)
	return r
}

func (r *raidRack) check(err error) {
	r.tb.Helper()
	if err != nil {
		r.tb.Fatal(err)
	}
}

func (r *raidRack) as(role people.Role) *client.Client {
	pipes := consensustest.Serve(r.tb, auth.As(auth.Caller{Name: "anna", Role: role}, r.api))
	c, err := client.New("http://127.0.0.1", pipes.Client())
	r.check(err)
	return c
}

func (r *raidRack) read(ctx context.Context, c *client.Client, machines types.Selection) []types.RAID {
	found, err := c.ReadRAID(ctx, types.RAIDQuery{Selection: machines})
	r.check(err)
	return found.Machines
}

var (
	everyRunningMachine = types.Selection{Select: "power=on"}
	firstMachine        = types.Selection{Machines: []string{consensustest.MachineID(0)}}
)

func TestOnlyOperatorsMakeTheAPIReadDrives(t *testing.T) {
	t.Parallel()
	r := newRAIDRack(t, 3, 0)
	viewer, operator := r.as(people.Viewer), r.as(people.Operator)
	want := func(c *client.Client, fresh bool, controllers, faults int) {
		t.Helper()
		all := r.read(t.Context(), c, everyRunningMachine)
		for _, got := range all {
			if len(all) != 3 || got.Fresh != fresh || len(got.Controllers) != controllers || len(got.Faults) != faults {
				t.Fatalf("got %+v; want fresh %v, %d controllers and %d faults", all, fresh, controllers, faults)
			}
		}
	}
	want(viewer, false, 0, 0)
	want(operator, true, 1, 0)
	for _, b := range r.bmcs {
		r.check(b.SetFaults("drive-failed"))
	}
	want(viewer, false, 1, 0)
	_, err := operator.StartCheck(t.Context(), types.CheckOrder{Selection: everyRunningMachine})
	r.check(err)
	want(viewer, false, 1, 2)
}

// Webhooks get an event for each new key of a problem.
func TestEachFailedDriveIsNewsOnce(t *testing.T) {
	t.Parallel()
	r := newRAIDRack(t, 1, 0)
	operator := r.as(people.Operator)
	keyWith := func(bay int, drive bmcsim.Drive) string {
		drive.Bytes = 1 << 40
		r.bmcs[0].SetDrive(bay, drive)
		r.read(t.Context(), operator, firstMachine)
		groups, _ := r.api.Problems()
		for _, group := range groups {
			if group.Kind == types.ProblemBad && !group.Examples[0].NoEvent {
				return group.Examples[0].Key
			}
		}
		return ""
	}
	first := keyWith(0, bmcsim.Drive{Serial: "S0", Failing: true})
	second := keyWith(1, bmcsim.Drive{Serial: "S1", Failing: true})
	oneReplaced := keyWith(0, bmcsim.Drive{Serial: "N0"})
	repaired := keyWith(1, bmcsim.Drive{Serial: "N1"})
	if first == "" || second == first || oneReplaced != second || repaired != "" {
		t.Errorf("got the keys %q; want A, B, B and none", []string{first, second, oneReplaced, repaired})
	}
}

// BenchmarkRAIDReadings compares a selection of 40 BMCs with one BMC, at 300 ms per request.
func BenchmarkRAIDReadings(b *testing.B) {
	r := newRAIDRack(b, 40, 300*time.Millisecond)
	operator := r.as(people.Operator)
	timeOf := func(machines types.Selection, want int) float64 {
		began := time.Now()
		all := r.read(b.Context(), operator, machines)
		for _, got := range all {
			if !got.Fresh || len(all) != want {
				b.Fatalf("read %d of %d machines, with the problem %q", len(all), want, got.Problem)
			}
		}
		return time.Since(began).Seconds()
	}
	timeOf(everyRunningMachine, 40) // the first contact also identifies each BMC
	for b.Loop() {
		one, forty := timeOf(firstMachine, 1), timeOf(everyRunningMachine, 40)
		b.ReportMetric(one, "s/one")
		b.ReportMetric(forty, "s/forty")
		b.ReportMetric(forty/one, "ratio")
		if forty > 3*one {
			b.Errorf("40 BMCs took %.1f s, more than three times the %.1f s of one", forty, one)
		}
	}
}
