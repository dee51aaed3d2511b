package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// edited returns a degraded mirror beside a free drive and a second controller, after an edit of its controller.
func edited(edit func(*hwraid.Controller)) hwraid.Storage {
	s := mirrorWith(hwraid.Degraded, hwraid.OK, hwraid.Failed)
	c := &s.Controllers[0]
	c.Drives = append(c.Drives, hwraid.Drive{ID: "2", Serial: "S2", Health: hwraid.OK})
	edit(c)
	if c.ID == "" {
		s.Controllers = nil
	}
	s.Controllers = append(s.Controllers, hwraid.Controller{ID: "onboard", Levels: []string{"1"}})
	return s
}

func asItIs(*hwraid.Controller)     {}
func vanished(c *hwraid.Controller) { c.ID = "" }
func rebuilt(c *hwraid.Controller) {
	c.Volumes[0].Health, c.Drives[1].Health = hwraid.OK, hwraid.OK
}

func withoutVolume(survivor hwraid.Use) func(*hwraid.Controller) {
	return func(c *hwraid.Controller) {
		c.Volumes, c.Drives = nil, c.Drives[:1]
		c.Drives[0].Use = survivor
	}
}

func (r *rig) wantRAIDFaults(when, want string) {
	r.t.Helper()
	var got []string
	for _, f := range r.machine("m1").Faults() {
		got = append(got, strings.TrimPrefix(string(f.Kind), "raid_")+" "+f.Reason)
	}
	wantSame(r.t, when+": faults", strings.Join(got, ", "), want)
}

func TestOnlyEvidenceEndsARAIDFault(t *testing.T) {
	t.Parallel()
	const both = "drive failed, volume degraded"
	for name, c := range map[string]struct {
		edit         func(*hwraid.Controller)
		isIncomplete bool
		want         string
	}{
		"rebuilt":                          {edit: rebuilt},
		"rebuilt in an incomplete reading": {edit: rebuilt, isIncomplete: true, want: both},
		"no controller in such a reading":  {edit: vanished, isIncomplete: true, want: both},
		"no controller":                    {edit: vanished, want: "controller missing, " + both},
		"a failed controller without parts": {want: "controller failed, " + both,
			edit: func(c *hwraid.Controller) { *c = hwraid.Controller{ID: "c", Health: hwraid.Failed} }},
		"no health": {edit: func(c *hwraid.Controller) { c.Volumes[0].Health, c.Drives[1].Health = "", "" }, want: both},
		"pulled":    {edit: func(c *hwraid.Controller) { c.Drives = c.Drives[:1] }, want: "volume degraded, drive failed"},
		"a new drive in that bay": {want: "volume degraded",
			edit: func(c *hwraid.Controller) { c.Drives[1] = hwraid.Drive{ID: "9", Bay: "bay 1", Serial: "NEW"} }},
		"the volume is deleted":                    {edit: withoutVolume(hwraid.Unused)},
		"the volume vanishes, and leaves a member": {edit: withoutVolume(hwraid.Foreign), want: both},
		"the volume vanishes with its last drive":  {edit: func(c *hwraid.Controller) { c.Volumes, c.Drives = nil, c.Drives[2:] }, want: both},
	} {
		r := withVerifiedBMC(t)
		r.must(r.raidNote("m1", edited(asItIs)))
		note := r.raidNote("m1", edited(c.edit))
		note.Incomplete = c.isIncomplete
		for range 2 {
			r.must(note)
			r.wantRAIDFaults(name, c.want)
		}
		r.must(r.raidNote("m1", edited(rebuilt)))
		r.wantRAIDFaults(name+", and then repaired", "")
	}
}

func TestAnAcceptedFaultEndsWithItsPart(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(r.raidNote("m1", edited(asItIs)), r.raidNote("m1", edited(vanished)))
	r.must(AcceptHardware{MachineID: "m1", Faults: r.machine("m1").Faults()})
	wantSame(t, "unaccepted faults", len(r.machine("m1").UnacceptedFaults()), 0)
	r.must(r.raidNote("m1", edited(vanished)))
	r.wantRAIDFaults("after the next reading", "")
}

func TestABMCThatHasJustRestartedRaisesNothing(t *testing.T) {
	t.Parallel()
	for name, empty := range map[string]hwraid.Storage{"no controller": {}, "no drives": {Controllers: []hwraid.Controller{{ID: "c"}}}} {
		r := withVerifiedBMC(t)
		r.must(r.raidNote("m1", edited(rebuilt)), r.raidNote("m1", empty))
		r.at = r.at.Add(bmcStartTime - time.Minute)
		r.must(r.raidNote("m1", empty))
		r.wantRAIDFaults(name, "")
		r.at = r.at.Add(time.Minute)
		r.must(r.raidNote("m1", empty))
		r.wantRAIDFaults(name+" for longer", "controller missing")
	}
}

func TestDrivesAreNotUnreadWhileTheMachineIsOff(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	failure := r.raidNote("m1", hwraid.Storage{})
	failure.Incomplete = true
	r.must(r.raidNote("m1", edited(rebuilt)), failure)
	wantSame(t, "unread", !r.machine("m1").RAID.UnreadSince.IsZero(), true)
	r.must(NotePower{MachineID: "m1", Seq: r.power().Seq, Reading: PowerReading{State: PowerOff}})
	wantSame(t, "unread while off", !r.machine("m1").RAID.UnreadSince.IsZero(), false)
}
