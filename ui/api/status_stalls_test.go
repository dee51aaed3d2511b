package api_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (p *accounts) bootEvent(id string, event types.Sighting) {
	event.At = p.node.Clock.Tick()
	event.MAC = cmp.Or(event.MAC, p.s.Picture().Machine(id).IDs.MACs[0])
	p.node.Sightings.Add(event)
}

func (p *accounts) reportStall(id string) {
	p.must(fleet.PutWebhook{Name: "chat"})
	p.must(fleet.ReportProblem{Text: "Stalled boot", Problem: fleet.ReportedProblem{
		Summary: fleet.ProblemSummary{Kind: "stalled", Count: 1}, Keys: []string{id + "/"}}})
}

func machineWithTwoNICs(p *accounts) *fleet.Machine {
	machines := p.s.Picture().Machines
	return machines[slices.IndexFunc(machines, func(m *fleet.Machine) bool { return len(m.IDs.MACs) > 1 && m.Installed == nil })]
}

// holdsStall reads the list that lpmos status shows, and from which webhooks are told.
func (p *accounts) holdsStall(id string) bool {
	groups, _ := p.s.Problems()
	return slices.ContainsFunc(groups, func(g types.ProblemGroup) bool {
		return g.Kind == types.ProblemStalled && slices.ContainsFunc(g.Examples, func(e types.ProblemExample) bool { return e.MachineID == id })
	})
}

// The node that saw the boot has restarted. The leader has a copy of its boot events, or has restarted too.
func TestReportedStallEndsOnlyWithProgress(t *testing.T) {
	t.Parallel()
	const id = "m-02"
	for name, end := range map[string]func(*accounts){
		"resuming":               func(p *accounts) { p.bootEvent(id, types.Sighting{Kind: "stall", Step: "goes-on"}) },
		"contact with the agent": func(p *accounts) { p.node.Contact.Heard(id, p.node.Clock.Move(time.Minute)) },
		"going out of service": func(p *accounts) {
			p.must(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: id, OutOfService: new("no POST")}}})
		},
		"a day": func(p *accounts) { p.node.Clock.Move(25 * time.Hour) },
	} {
		for _, hasHistory := range []bool{false, true} {
			p := newPeople(t)
			if hasHistory {
				p.bootEvent(id, types.Sighting{Kind: "http", Step: "script"}) // of an earlier boot
				p.bootEvent(id, types.Sighting{Kind: "stall", Step: "stalled", Stall: "offer-not-taken"})
			}
			p.reportStall(id)
			if !hasHistory {
				p.node.Clock.Move(time.Minute)
				p.s = backupServer(t, p.node.Config())
			}
			if !p.holdsStall(id) {
				t.Fatalf("with history %t: the stall would be cleared without a sign of progress", hasHistory)
			}
			p.bootEvent(id, types.Sighting{Kind: "dhcp", Step: "offer", Stage: "pxe"})
			p.bootEvent(id, types.Sighting{Kind: "script", Step: "script", Stage: "ipxe"})
			if !p.holdsStall(id) {
				t.Fatalf("with history %t: the firmware's retry would clear the stall", hasHistory)
			}
			end(p)
			if p.holdsStall(id) {
				t.Errorf("with history %t: the stall outlasts %s", hasHistory, name)
			}
		}
	}
}

// After a week, the leader's copy of the boot events has nothing but the latest retries.
func TestReportedStallLastsADayAfterTheLastRetry(t *testing.T) {
	t.Parallel()
	const id = "m-02"
	p := newPeople(t)
	p.node.Contact.Heard(id, p.node.Clock.Move(time.Hour))
	p.reportStall(id)
	p.node.Clock.Move(7 * 24 * time.Hour)
	p.bootEvent(id, types.Sighting{Kind: "dhcp", Step: "offer", Stage: "pxe"})
	if !p.holdsStall(id) {
		t.Fatal("the stall would be cleared while the machine still retries")
	}
	p.node.Clock.Move(25 * time.Hour)
	p.bootEvent(id, types.Sighting{Kind: "dhcp", Step: "ack", Stage: "system"})
	if p.holdsStall(id) {
		t.Error("an OS that renews its lease prolongs the stall")
	}
}

func TestReportedStallIgnoresTheEndOfAnEarlierStall(t *testing.T) {
	t.Parallel()
	const id = "m-02"
	p := newPeople(t)
	p.bootEvent(id, types.Sighting{Kind: "stall", Step: "goes-on"}) // seen by a node that does not restart
	p.reportStall(id)
	p.node.Clock.Move(time.Minute)
	p.s = backupServer(t, p.node.Config())
	if !p.holdsStall(id) {
		t.Error("the stall would be cleared by an event from before it")
	}
}

func TestReportedStallEndsWhenEveryNICHasResumed(t *testing.T) {
	t.Parallel()
	p := newPeople(t)
	m := machineWithTwoNICs(p)
	p.node.Clock.Move(time.Hour)
	first, second := m.IDs.MACs[0], m.IDs.MACs[1]
	p.bootEvent(m.ID, types.Sighting{MAC: first, Kind: "stall", Step: "stalled", Stall: "offer-not-taken"})
	p.bootEvent(m.ID, types.Sighting{MAC: second, Kind: "stall", Step: "stalled", Stall: "offer-not-taken"})
	p.reportStall(m.ID)
	p.bootEvent(m.ID, types.Sighting{MAC: second, Kind: "stall", Step: "goes-on"})
	if !p.holdsStall(m.ID) {
		t.Fatal("one NIC would clear the stall of the other")
	}
	p.bootEvent(m.ID, types.Sighting{MAC: first, Kind: "stall", Step: "goes-on"})
	if p.holdsStall(m.ID) {
		t.Error("the stall remains after both NICs have resumed")
	}
}

func TestReportedStallIgnoresAnExpiredStallOfAnotherNIC(t *testing.T) {
	t.Parallel()
	p := newPeople(t)
	m := machineWithTwoNICs(p)
	p.bootEvent(m.ID, types.Sighting{MAC: m.IDs.MACs[1], Kind: "stall", Step: "stalled", Stall: "offer-not-taken"})
	p.node.Clock.Move(72 * time.Hour)
	p.bootEvent(m.ID, types.Sighting{Kind: "stall", Step: "stalled", Stall: "offer-not-taken"})
	p.reportStall(m.ID)
	if !p.holdsStall(m.ID) {
		t.Fatal("the new stall is not held")
	}
	p.bootEvent(m.ID, types.Sighting{Kind: "stall", Step: "goes-on"})
	if p.holdsStall(m.ID) {
		t.Error("the stall remains because of a NIC that has been silent for days")
	}
}

func TestReportedStallOfANICThatStillRetriesDoesNotExpire(t *testing.T) {
	t.Parallel()
	p := newPeople(t)
	m := machineWithTwoNICs(p)
	p.node.Clock.Move(time.Hour)
	p.bootEvent(m.ID, types.Sighting{Kind: "stall", Step: "stalled", Stall: "offer-not-taken"})
	p.reportStall(m.ID)
	p.node.Clock.Move(20 * time.Hour)
	p.bootEvent(m.ID, types.Sighting{Kind: "dhcp", Step: "offer", Stage: "pxe"})
	p.bootEvent(m.ID, types.Sighting{MAC: m.IDs.MACs[1], Kind: "stall", Step: "goes-on"})
	p.node.Clock.Move(5 * time.Hour)
	if !p.holdsStall(m.ID) {
		t.Error("the stall would be cleared five hours after its last retry")
	}
}

// The agent does not run on these machines, and they have no OS that a node probes.
func TestReportedStallEndsWithABootProfile(t *testing.T) {
	t.Parallel()
	const id = "m-02"
	for name, boot := range map[string]func(*accounts){
		"diskless": func(p *accounts) {
			p.must(fleet.SetEveryBoot{MachineID: id, Profile: "live", Token: "every"})
			p.bootEvent(id, types.Sighting{Kind: "script", Step: "script", Stage: "ipxe"})
			if !p.holdsStall(id) {
				t.Error("a script that refuses the profile would clear the stall")
			}
			p.bootEvent(id, types.Sighting{Kind: "script", Step: "script", Stage: "ipxe", BootsProfile: true})
		},
		"a report from the booted OS": func(p *accounts) {
			p.must(fleet.AskBoot{ID: "b-1", MachineID: id, Profile: "live", Token: "once"})
			p.must(fleet.TakeBoot{MAC: p.s.Picture().Machine(id).IDs.MACs[0], ID: "b-1"})
			p.must(fleet.ReportUp{PhoneToken: "once"})
		},
	} {
		p := newPeople(t)
		p.must(fleet.PutProfile{Profile: fleet.Profile{Name: "live", Kind: fleet.ProfileScript, Script: "#!ipxe\n"}})
		p.node.Clock.Move(time.Hour)
		p.bootEvent(id, types.Sighting{Kind: "stall", Step: "stalled", Stall: "offer-not-taken"})
		p.reportStall(id)
		if !p.holdsStall(id) {
			t.Fatalf("%s: the stall is not held", name)
		}
		boot(p)
		if p.holdsStall(id) {
			t.Errorf("%s: the stall remains after the machine has booted", name)
		}
	}
}

func TestReportedDiskLoopEndsWhenTheOSAnswers(t *testing.T) {
	t.Parallel()
	p := newPeople(t)
	machines := p.s.Picture().Machines
	m := machines[slices.IndexFunc(machines, func(m *fleet.Machine) bool { return m.Installed != nil && !m.Installed.CameUp.IsZero() })]
	p.node.Clock.Move(time.Hour)
	p.bootEvent(m.ID, types.Sighting{Kind: "stall", Step: "stalled", Stall: "disk-loop"})
	p.reportStall(m.ID)
	p.bootEvent(m.ID, types.Sighting{Kind: "http", Step: "script"})
	if !p.holdsStall(m.ID) {
		t.Fatal("another round of the loop would clear the stall of an OS that has never answered a probe")
	}
	p.must(fleet.NotePresence{Systems: []fleet.Presence{{MachineID: m.ID, TaskID: m.Installed.TaskID, Address: new("10.77.0.113")}}})
	if p.holdsStall(m.ID) {
		t.Error("the stall outlasts an answer of the OS")
	}
}

func TestReportedStallSurvivesARestartWithAnEarlierClock(t *testing.T) {
	t.Parallel()
	const id = "m-02"
	p := newPeople(t)
	p.reportStall(id)
	p.node.Clock.Move(p.s.Picture().Machine(id).ReportedAt.Add(-time.Minute).Sub(p.node.Clock.Tick()))
	p.node.Contact.Heard(id, time.Time{}) // a restart loses it
	p.s = backupServer(t, p.node.Config())
	if !p.holdsStall(id) {
		t.Error("a report from before the stall would clear it")
	}
}
