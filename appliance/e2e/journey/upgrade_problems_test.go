//go:build system

package journey

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/pxeclient"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A cluster of the previous release has open problems, a paused rollout, a running install, a pending installer boot
// and a pending BIOS value. Upgrading it node by node loses nothing, reports no problem as cleared, changes no
// machine's boot, and neither erases nor reboots any.
//
//tier:no-qemu
func TestUpgradeWithOpenProblems(t *testing.T) {
	t.Parallel()
	old := releasedBuild(t, previousRelease(t))
	isolated(t, func() {
		s := newSite(t, old)
		first, last := s.hosts[0], s.hosts[2]
		events := s.receiveProblemEvents()
		failing, troubled := s.openProblems()
		rollout := s.newPausedRollout()
		running := s.newRestarted(3)
		running.writes.hold()
		running.install(first)
		running.awaitHeldWrite()
		s.addInstallerProfile()
		notUpgraded := s.newPendingInstaller(7) // it shows what such a boot does without an upgrade
		notUpgraded.finish()
		installer, bios := s.newPendingInstaller(5), s.newPendingBIOSValue(6)
		installed := s.newInstalled("", 4)
		macs := s.addBootCases(installed)
		boots := s.networkBoots(macs)
		reported := []types.ProblemKind{types.ProblemBad, types.ProblemBMC, types.ProblemUnreachable, types.ProblemStalled}
		for _, kind := range reported {
			events.await(fleet.ProblemRaisedEvent, kind)
		}
		machines, audit := first.machineFacts(), first.storedAudit()
		if machines[installer.mac].NextBoot == nil {
			t.Fatalf("%s has no pending boot", installer.mac)
		}
		simulated := slices.Concat(troubled, rollout.waiting, []*restarted{running, installed, installer.restarted, bios.restarted})
		effects := effectsOn(simulated)

		for _, h := range s.hosts {
			s.say("%s is upgraded", h.name)
			h.stop(syscall.SIGTERM)
			s.upgrade(h)
			s.whole()
			if h != last {
				h.lead()
			}
			rollout.wantPaused()
			bios.wantPending()
		}
		// A leader that has just started clears nothing until it has had time to find each problem again. One problem
		// ends before that leader sees it, so its event comes no earlier than a false one would.
		first.run("lpmos machine resolve " + failing + " hardware")
		last.lead()
		events.await(fleet.ProblemClearedEvent, types.ProblemBad)
		events.awaitDelivery()
		for _, kind := range reported[1:] {
			if cleared := events.count(fleet.ProblemClearedEvent, kind); cleared != 0 {
				t.Errorf("%s was reported as cleared %d times", kind, cleared)
			}
			// Several machines stall, and not all at once.
			if raised := events.count(fleet.ProblemRaisedEvent, kind); raised != 1 && kind != types.ProblemStalled {
				t.Errorf("%s was raised %d times, want once", kind, raised)
			}
		}

		delete(machines, failing)
		for _, h := range s.hosts {
			after := h.machineFacts()
			delete(after, failing)
			if diff := cmp.Diff(machines, after); diff != "" {
				t.Errorf("the machines of %s have changed (-before +after):\n%s", h.name, diff)
			}
			h.wantAuditSinceUpgrade(audit)
		}
		if diff := cmp.Diff(boots, s.networkBoots(macs)); diff != "" {
			t.Errorf("network boots have changed (-before +after):\n%s", diff)
		}
		if diff := cmp.Diff(effects, effectsOn(simulated)); diff != "" {
			t.Errorf("the upgrade has touched machines (-before +after):\n%s", diff)
		}
		installer.finish()
		installer.wantEffects(notUpgraded.effects())
		bios.finish()
		running.writes.release()
		running.awaitTasks()
		running.awaitUp(running.tasks(first)[0].ID)
		rollout.wantPaused()
		last.run("lpmos batch resume " + rollout.batch)
		rollout.begin()()
		rollout.verify()
		s.sameAudit()
		s.sameDigest()
	})
}

// openProblems adds machines with a hung OS, failed user data, a wrong BMC password and a failing disk. It returns the
// MAC of the last, and the others.
func (s *site) openProblems() (failing string, others []*restarted) {
	s.Helper()
	first := s.hosts[0]
	for i, behavior := range []string{"hang=40s", "fail"} { // the OS must respond to a probe before it hangs
		m := s.newRestarted(i)
		first.run(fmt.Sprintf(`printf '#cloud-config\n# lpmos-sim: %s\n' >user-data
			lpmos install %s --image tiny --user-data user-data --confirm 1`, behavior, m.mac))
		m.ordered++
		m.awaitTasks()
		others = append(others, m)
	}
	locked := s.newRestarted(2)
	out, _ := first.try("echo wrong | lpmos machine bmc " + locked.mac + " --user root --password-file /dev/stdin") // its test fails
	s.say("%s", out)

	macs := make(chan string, 1)
	var running sync.WaitGroup
	s.Cleanup(running.Wait)
	o := sim.Options{Device: "eth0", Dir: first.root + "/disks", First: 2000, Machines: 1, Short: 64 << 10, Quick: true,
		Plants: []sim.Plant{{What: "failing-disk"}},
		AddBMC: func(_ context.Context, _ int, _, mac string, _ bmcsim.Config) error { // it keeps the machine running
			macs <- mac
			return nil
		}}
	running.Go(func() {
		defer close(macs)
		if _, err := sim.Run(s.Context(), o); err != nil {
			s.Errorf("the machine with a failing disk: %v", err)
		}
	})
	return <-macs, append(others, locked)
}

// newPausedRollout returns a rollout that is paused after the first of its two machines.
func (s *site) newPausedRollout() *slowRollout {
	s.Helper()
	r := s.newSlowRollout(2)
	machines := slices.Clone(r.waiting)
	r.begin()
	s.hosts[0].run("lpmos batch pause " + r.batch)
	for _, m := range machines {
		if m != r.waiting[0] {
			m.writes.release()
		}
	}
	r.wantPaused()
	return r
}

// wantPaused checks that every node has the rollout paused, and that its remaining machines were not shut down.
func (r *slowRollout) wantPaused() {
	r.Helper()
	for _, h := range r.hosts {
		r.await(h.name+" has the rollout paused", func(ctx context.Context) error {
			b, err := h.Batch(ctx, r.batch)
			if err == nil && (!b.Roll.Paused || b.Up != r.total-len(r.waiting)) {
				return fmt.Errorf("it is %s: %s", b.State, b.Text)
			}
			return err
		})
	}
	for _, m := range r.waiting {
		if offs := m.test.powerOffs(); offs != 0 {
			r.Fatalf("%s was shut down %d times in a paused rollout", m.mac, offs)
		}
	}
}

// machineFacts is what an upgrade must not change about a machine.
type machineFacts struct {
	ID, Name, TaskID, BMC string
	Phase                 types.Phase
	Record                fleet.Record
	Installed             *fleet.Installed
	Protected             bool
	Problems              []types.ProblemKind
	NextBoot              *types.NextBoot
}

// machineFacts returns the facts of every machine, by its first MAC.
func (h *host) machineFacts() map[string]machineFacts {
	h.s.Helper()
	machines, err := h.Machines(h.s.Context())
	h.s.must(err)
	all := map[string]machineFacts{}
	for _, m := range machines {
		facts := machineFacts{ID: m.ID, Name: m.Name, TaskID: m.TaskID, BMC: m.BMC, Phase: m.Phase, Record: m.Record, Installed: m.Installed, Protected: m.Protected}
		if m.NextBoot != nil {
			facts.NextBoot = m.NextBoot
			facts.NextBoot.Waits = "" // display text
		}
		for _, p := range m.Problems {
			// The machines of addBootCases stall, because they never run what they have fetched, and a restart takes that off the list.
			if p.Kind != types.ProblemStalled {
				facts.Problems = append(facts.Problems, p.Kind)
			}
		}
		all[m.IDs.MACs[0]] = facts
		h.s.say("%s: %s is %s with the problems %v", h.name, m.Name, m.Phase, facts.Problems)
	}
	return all
}

// wantAuditSinceUpgrade checks that the audit log has kept its records, and has reached this build's level.
func (h *host) wantAuditSinceUpgrade(before string) {
	h.s.Helper()
	audit := h.storedAudit()
	for record := range strings.Lines(before) {
		if strings.Contains(record, `"hash"`) && !strings.Contains(audit, record) {
			h.s.Errorf("%s lacks the audit record %s", h.name, record)
		}
	}
	if !strings.Contains(audit, fmt.Sprintf(`"level":%d`, fleet.Level)) {
		h.s.Errorf("the audit log of %s does not have level %d", h.name, fleet.Level)
	}
}

// addBootCases adds a machine for each way to boot, and returns their MACs by name.
func (s *site) addBootCases(installed *restarted) map[string]string {
	s.Helper()
	first := s.hosts[0]
	macs := map[string]string{"installed": installed.mac, "unknown": "52:54:00:00:bb:00"}
	for i, name := range []string{"declared", "disk", "diskless"} {
		macs[name] = fmt.Sprint("52:54:00:00:bb:0", i+1)
		first.run(fmt.Sprintf("lpmos machine add %s --mac %s --address 10.0.0.%d", name, macs[name], 51+i))
	}
	first.run("lpmos machine set disk --boots-by disk; lpmos machine boot diskless rescue --every-time")
	return macs
}

// networkBoots boots each MAC with UEFI until it has a kernel or leaves for its disk, and describes what it got.
func (s *site) networkBoots(macs map[string]string) map[string]string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), sitePatience)
	defer cancel()
	wire, err := pxeclient.OpenWire(ctx, "eth0", func(_ context.Context, address netip.Prefix) error {
		return shell(`ip addr replace "$1" dev eth0`, address.String())
	})
	s.must(err)
	defer func() { s.must(wire.Close()) }()
	boots := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(macs)) {
		mac, err := net.ParseMAC(macs[name])
		s.must(err)
		card := wire.Client()
		firmware := pxeclient.Client{Shape: pxeclient.UEFI, MAC: mac, Net: card, Retries: 10}
		got, err := firmware.Boot(ctx)
		card.Close()
		s.must(err)
		boots[name] = fmt.Sprintf("address %s, bootloader %q, %s, rescue %t",
			got.Firmware.Addr, got.Firmware.File, got.Outcome, strings.Contains(got.Cmdline, "rescue"))
		s.say("%s boots with %s", name, boots[name])
	}
	return boots
}

// problemEvents is the receiver of a webhook.
type problemEvents struct {
	*site
	received sync.Map // problemEvent by ID, because a new leader may deliver an event again
}

type problemEvent struct {
	ID, Type, Text string
	Data           struct{ Problem fleet.ProblemSummary }
}

func (s *site) receiveProblemEvents() *problemEvents {
	s.Helper()
	e := &problemEvents{site: s}
	listener, err := net.Listen("tcp", "10.0.0.250:0")
	s.must(err)
	server := &http.Server{Handler: e, ReadHeaderTimeout: sitePatience}
	go func() { _ = server.Serve(listener) }() // until the test ends
	s.Cleanup(func() { _ = server.Close() })
	s.hosts[0].run(fmt.Sprintf("lpmos webhook add alerts http://%s/ --events failures", listener.Addr()))
	return e
}

func (e *problemEvents) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event problemEvent
	if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	e.say("the webhook gets %s: %s", event.Type, event.Text)
	e.received.Store(event.ID, event)
}

func (e *problemEvents) count(eventType string, kind types.ProblemKind) (n int) {
	for _, value := range e.received.Range {
		if event := value.(problemEvent); event.Type == eventType && event.Data.Problem.Kind == string(kind) {
			n++
		}
	}
	return n
}

// await waits for an event. Finding an outage takes minutes, and so does clearing a problem after a restart.
func (e *problemEvents) await(eventType string, kind types.ProblemKind) {
	e.Helper()
	ctx, cancel := context.WithTimeout(e.Context(), 5*time.Minute)
	defer cancel()
	for e.count(eventType, kind) == 0 {
		if !pause(ctx, 200*time.Millisecond) {
			e.Fatalf("the webhook got no %s for %s", eventType, kind)
		}
	}
}

func (e *problemEvents) awaitDelivery() {
	e.Helper()
	e.site.await("the webhook has every event", func(ctx context.Context) error {
		webhooks, err := e.hosts[0].Webhooks(ctx)
		if err == nil && webhooks[0].Waiting > 0 {
			return fmt.Errorf("%d are waiting", webhooks[0].Waiting)
		}
		return err
	})
}
