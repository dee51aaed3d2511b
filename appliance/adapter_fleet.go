package appliance

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/stall"
)

// fleetAdapter is what netboot asks of the fleet.
type fleetAdapter struct {
	cluster *consensus.Node
	now     func() time.Time
}

func (f fleetAdapter) Decide(_ context.Context, m netboot.Machine) netboot.Decision {
	var d fleet.BootDecision
	var t *fleet.Task
	var machine *fleet.Machine
	var known *fleet.Machine
	var keeps2019 bool
	look := func() {
		f.cluster.View(func(s *fleet.State) {
			d = s.NetbootAt(m.MAC, f.now())
			known = s.Machine(d.MachineID)
			keeps2019 = known != nil && s.Keeps2019(known)
			if t = s.TaskForMAC(m.MAC); t != nil {
				machine = s.Machine(t.MachineID)
			}
		})
	}
	look()
	if t != nil && t.Status == wire.StatusInstalling && t.Spec.NeedsImage() {
		// The install may have finished while the peers were unreachable, so that only this node knows.
		// DeferredFor may wait for the disk, so it is called outside View.
		if end, kept := f.cluster.DeferredFor(t.ID); kept && end.Error == nil && end.Generation == t.Generation {
			d.Action, d.Reason = fleet.BootLocal, "task "+t.ID+" installed the OS; the other nodes will be updated when they are reachable"
			d.LocalDrive = machine.BIOSDrive(t.Plan.Erase.DiskID)
		} else {
			look() // the result may have just been committed
		}
	}
	out := netboot.Decision{Action: pxe.Action(d.Action), MachineID: d.MachineID, Name: d.Name,
		Reason: d.Reason, LocalDrive: d.LocalDrive, OtherDrives: d.OtherDrives, SecureBoot: d.SecureBoot, Counted: d.MachineID != "" || t != nil}
	if known != nil {
		out.ReportedAt, out.Keeps2019 = known.ReportedAt, keeps2019
		out.StoppedAt = known.Power.StoppedAt
		out.Loader, out.Learned = bootloader.UEFILoader(known.Bootloader), learnedForNetboot(known.Learned)
	}
	if d.Once != nil {
		out.BootRequest = &netboot.BootRequest{ID: d.Once.ID, Profile: d.Once.Profile}
	}
	if d.Every != nil {
		out.Action, out.BootRequest = pxe.BootProfile, &netboot.BootRequest{Profile: d.Every.Profile, EveryTime: true}
	}
	return out
}

// BootServed records that a known or expected machine was told to start the agent, and advances its
// task. Nothing is recorded for an unknown client. A held machine keeps asking, but is recorded only
// once.
func (f fleetAdapter) BootServed(ctx context.Context, m netboot.Machine, d netboot.Decision) error {
	if !d.Counted || d.Action != pxe.BootAgent && d.Action != pxe.BootHold {
		return nil
	}
	held := false
	f.cluster.View(func(s *fleet.State) { held = s.IsHeld(m.MAC) })
	if held {
		return nil
	}
	_, err := f.cluster.Propose(ctx, fleet.ServeBoot{MAC: m.MAC})
	return err
}

func (f fleetAdapter) Address(mac string) (netip.Addr, bool) {
	var text string
	f.cluster.View(func(s *fleet.State) { text = addressOf(s, mac, f.now()) })
	addr, err := netip.ParseAddr(text)
	return addr, err == nil
}

// owners returns the machines that have the given lower-case UUIDs or serial numbers.
func (f fleetAdapter) owners(ids []string) map[string][]netboot.Owner {
	out := map[string][]netboot.Owner{}
	f.cluster.View(func(s *fleet.State) {
		for _, m := range s.Machines() {
			for _, id := range []string{m.IDs.UUID, strings.ToLower(m.IDs.Serial)} {
				if id != "" && slices.Contains(ids, id) && len(m.IDs.MACs) > 0 {
					out[id] = append(out[id], netboot.Owner{Name: m.Name, Card: cmp.Or(m.AgentMAC, m.IDs.MACs[0])})
				}
			}
		}
	})
	return out
}

func (f fleetAdapter) Taken(addr netip.Addr) bool {
	taken := false
	f.cluster.View(func(s *fleet.State) {
		taken = s.MachineByAddress(addr.String()) != nil || s.LongLease(addr.String(), f.now()) != nil
	})
	return taken
}

// machineStates gives stall detection what the network does not show about a machine.
type machineStates struct {
	cluster *consensus.Node
	agents  *agents.Server
}

func (j machineStates) of(mac string) stall.MachineState {
	var m *fleet.Machine
	var t *fleet.Task
	var before []*fleet.Evidence
	var installer *stall.Installer
	toDisk := false
	j.cluster.View(func(s *fleet.State) {
		if m = s.MachineByMAC(mac); m != nil {
			t = s.Task(m.TaskID)
			toDisk = s.Boot(mac).Action == fleet.BootLocal
			installer = installerOf(s, m, mac)
		}
		if t != nil && t.Status == wire.StatusCompleted && t.CameUp == nil {
			before = s.Evidence(m.ID)
		}
	})
	var out stall.MachineState
	if m != nil {
		out = machineStateOf(m, t, j.agents.LastContact(m.ID))
		out.UpTook, out.ToDisk, out.Installer = upTook(before), toDisk, installer
	}
	if a, waits, rebooted := j.agents.Unrecorded(mac); m == nil || a.HeardAt.After(m.ReportedAt) {
		out.AgentSpoke = a.HeardAt
		out.AgentDue = out.AgentDue && !rebooted
		if waits {
			out.AgentWaits = a.Since
		}
	}
	return out
}

// installerOf describes the installer that the machine has started from this card, or is nil.
func installerOf(s *fleet.State, m *fleet.Machine, mac string) *stall.Installer {
	if !m.AwaitsInstaller() || m.LastBoot.MAC != mac || m.EveryBoot != nil {
		return nil
	}
	p := s.Profile(m.LastBoot.Profile)
	if p == nil {
		return nil
	}
	installer := &stall.Installer{Profile: p.Name, Since: m.LastBoot.At, Reports: p.AsRead(nil).Reports()}
	for _, a := range p.Answers {
		installer.Answers = append(installer.Answers, a.Name)
	}
	for _, f := range p.Initrds {
		if strings.HasSuffix(f.Name, isoSuffix) { // the answers come inside it
			installer.Answers = append(installer.Answers, f.Name)
		}
	}
	return installer
}

// upTook is the longest known time from the end of an install to the system's first report.
func upTook(installs []*fleet.Evidence) (longest time.Duration) {
	for _, e := range installs {
		if e.CameUp != nil && !e.EndedAt.IsZero() {
			longest = max(longest, e.CameUp.At.Sub(e.EndedAt))
		}
	}
	return longest
}

// machineStateOf returns the state of a machine whose latest task is t, which may be nil.
func machineStateOf(m *fleet.Machine, t *fleet.Task, contact time.Time) stall.MachineState {
	out := stall.MachineState{AgentSpoke: m.ReportedAt, IDConflict: fleet.DisplayText(m.IDConflict), Relayed: m.UsesRelay()}
	if contact.After(out.AgentSpoke) {
		out.AgentSpoke = contact
	}
	if t == nil {
		return out
	}
	if (m.EveryBoot != nil || t.Spec.OnlyErases()) && !t.Open() { // the installed system is not expected to come up
		return out
	}
	switch t.Status {
	case wire.StatusPendingApproval, wire.StatusNeedsReview, wire.StatusApproved, wire.StatusInstalling:
		out.AgentDue = m.Held == nil && !m.AgentDone
	case wire.StatusCompleted:
		out.Installed, out.Silent, out.HasStorage = t.FinishedAt, t.Silent, m.Storage() != nil
		if t.CameUp != nil {
			out.CameUp = t.CameUp.At
		} else if t.FirstBoot != nil { // slow user data is not a stalled boot
			out.CameUp = t.FirstBoot.StartedAt
		}
	}
	return out
}

// endDiskLoops records the boot loops of machines without an OS, which then boot the agent and stay there.
func (n *node) endDiskLoops(ctx context.Context) error {
	for plain.Sleep(ctx, 5*time.Second) == nil {
		for _, stalled := range n.boot.Stalls() {
			var note fleet.Body
			n.member.View(func(s *fleet.State) { note = s.DiskLoopToNote(stalled.MAC) })
			if note != nil && stalled.ID == "disk-loop" {
				_, _ = n.member.Propose(ctx, note) // the next round finds the same stall
			}
		}
	}
	return nil
}
