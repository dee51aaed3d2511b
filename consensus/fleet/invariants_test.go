package fleet

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func TestNoSequenceOfCommandsBreaksAnInvariant(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) { checkAnySequence(t, rt) })
}

// checkAnySequence applies random commands, and checks every invariant after each.
func checkAnySequence(t *testing.T, rt *rapid.T) {
	r, commands := anySequence(t, rt)
	seen := mirrorOf(r.s.Clone()) // with maps of its own, so that only events can keep it up to date
	handedOut := map[any]string{}
	// twin is a node started from a recent snapshot of the other.
	var twin *State
	for c := range commands {
		b, before := c.Body, content(t, r.s)
		was := erasingRequest(r.s, b)
		unmet := unmetPrecondition(r.s, c)
		result, events, err := r.apply(c)
		if unmet != "" && err == nil {
			rt.Fatalf("%s was applied despite %s", commandType(b), unmet)
		}
		r.events = events
		checkPlanned(rt, events, err)
		if was != nil && err == nil && !c.Retry {
			checkTaken(rt, was)
		}
		if twin != nil {
			result2, events2, err2 := twin.Apply(r.index, c)
			if plain.JSON(result2) != plain.JSON(result) || plain.JSON(events2) != plain.JSON(events) || plain.JSON(err2) != plain.JSON(err) {
				rt.Fatalf("%s gives %s, %s, %v;\nwho began with a snapshot gives %s, %s, %v", commandType(b),
					plain.JSON(result), plain.JSON(events), err, plain.JSON(result2), plain.JSON(events2), err2)
			}
			if !bytes.Equal(snapshotOf(t, twin), snapshotOf(t, r.s)) {
				rt.Fatalf("after %s who began with a snapshot has another state", commandType(b))
			}
		}
		if twin == nil || r.index%7 == 0 {
			twin = restoredOf(rt, r.s)
		}
		question := false // or an alarm: a report that is refused leaves it behind
		for _, ev := range r.events {
			if ev.Index != r.index || !ev.At.Equal(r.at) {
				rt.Fatalf("event %+v is not of entry %d at %v", ev, r.index, r.at)
			}
			seen.see(ev)
			question = question || ev.Type == EventMachine && (ev.Machine.IDConflict != "" || ev.Machine.Doubled.Equal(r.at) ||
				ev.Machine.NotBooted != nil && ev.Machine.NotBooted.Since.Equal(r.at))
			question = question || (ev.Task.hasOpenInstaller() && ev.Task.Status == wire.StatusNeedsReview)
		}
		if err != nil && ErrorCode(err) == "" {
			rt.Fatalf("%s: %v is no refusal", commandType(b), err)
		}
		lapsed := false
		if start, is := b.(StartInstall); is && err != nil && len(r.events) > 0 {
			lapsed = r.s.Task(start.TaskID).Status == wire.StatusPendingApproval
		}
		_, leaves := b.(ReportMachine)
		if _, takes := b.(TakeBoot); takes {
			leaves = true
		}
		mayChange := (leaves && question) || lapsed
		if err != nil && !mayChange && content(t, r.s) != before {
			rt.Fatalf("%s was refused (%v) and changed the state", commandType(b), err)
		}
		for v, was := range handedOut {
			if got := plain.JSON(v); got != was {
				rt.Fatalf("%s changed a value that was handed out\nfrom %s\nto   %s", commandType(b), was, got)
			}
		}
		clear(handedOut)
		for _, v := range r.s.Tasks() {
			handedOut[v] = plain.JSON(v)
		}
		for _, v := range r.s.Machines() {
			handedOut[v] = plain.JSON(v)
		}
		for _, v := range r.s.Batches() {
			handedOut[v] = plain.JSON(v)
		}
		for _, v := range r.s.Pools() {
			handedOut[v] = plain.JSON(v)
		}
		for _, v := range r.s.Tokens() {
			handedOut[v] = plain.JSON(v)
		}
		for _, v := range r.s.Users() {
			handedOut[v] = plain.JSON(v)
		}
		if want := mirrorOf(r.s); !reflect.DeepEqual(seen, want) {
			rt.Fatalf("after %s somebody who got every event does not know the state", commandType(b))
		}
		checkInvariants(rt, r.s)
	}
}

func checkInvariants(t *rapid.T, s *State) {
	open := map[string]string{}
	for _, task := range s.Tasks() {
		m := s.Machine(task.MachineID)
		if task.Open() && task.MachineID != "" {
			if other := open[task.MachineID]; other != "" {
				t.Fatalf("machine %s has open tasks %s and %s", task.MachineID, other, task.ID)
			}
			open[task.MachineID] = task.ID
			if m == nil || m.TaskID != task.ID {
				t.Fatalf("open task %s is not known to its machine: %+v", task.ID, m)
			}
		}
		if task.Plan != nil && !task.Redacted && task.Plan.Hash() != task.PlanHash {
			t.Fatalf("task %s has plan hash %s, its plan %s", task.ID, task.PlanHash, task.Plan.Hash())
		}
		if task.Status == wire.StatusApproved || task.Status == wire.StatusInstalling {
			if task.Approval == nil || !task.Approval.Approved || task.Approval.PlanHash != task.PlanHash || task.Plan == nil {
				t.Fatalf("task %s is %s by approval %+v of plan %s", task.ID, task.Status, task.Approval, task.PlanHash)
			}
		}
		if w := task.FirstApproval; w != nil && (w.PlanHash != task.PlanHash || task.Status != wire.StatusPendingApproval && task.Status != wire.StatusNeedsReview) {
			t.Fatalf("task %s, which is %s, has a first word %+v for plan %s", task.ID, task.Status, w, task.PlanHash)
		}
		if task.Status == wire.StatusApproved && m != nil && (m.Protected || m.OutOfService != "") {
			t.Fatalf("task %s is approved for machine %s, which is protected or out of service", task.ID, m.ID)
		}
		if m != nil {
			checkErased(t, m, task)
		}
		mayBoot := m != nil && !m.Unfinished && !task.IsErasing() // an erase may spare the system
		if task.InstallerRuns() && (m == nil || m.Installed != nil || m.LastBoot == nil || m.LastBoot.TaskID != task.ID) {
			t.Fatalf("the installer of task %s runs on %+v", task.ID, m)
		}
		if task.Status == wire.StatusInstalling && !task.InstallerRuns() && (m == nil || mayBoot || task.InstallBootID != m.BootID) {
			t.Fatalf("task %s is installing in boot %s of %+v", task.ID, task.InstallBootID, m)
		}
	}
	macs, addresses, uuids := map[string]string{}, map[string]string{}, map[string]string{}
	for _, m := range s.Machines() {
		once := func(what string, owner map[string]string, key string) {
			if other := owner[key]; key != "" && other != "" && other != m.ID {
				t.Fatalf("%s %s belongs to %s and to %s", what, key, other, m.ID)
			}
			owner[key] = m.ID
		}
		for _, mac := range m.IDs.MACs {
			once("MAC", macs, mac)
		}
		if !slices.Contains(m.Shared, m.IDs.UUID) {
			once("UUID", uuids, m.IDs.UUID)
		}
		once("address", addresses, m.IP())
		for _, ip := range m.Addresses {
			once("address", addresses, ip)
		}
		for _, ip := range m.AssignedAddresses() {
			once("address", addresses, ip)
		}
		for mac, ip := range m.WaitingAddresses {
			once("address", addresses, ip)
			if m.assignedTo(mac) != "" || ip == m.IP() || nicWith(m.OtherAddresses, ip) != "" {
				t.Fatalf("machine %s has %s waiting on %s, beside %v", m.ID, ip, mac, m.AssignedAddresses())
			}
		}
		if s.level >= LevelConsent && m.Assigned != nil {
			t.Fatalf("machine %s has addresses outside its record: %v", m.ID, m.Assigned)
		}
		if m.ServedOn != "" && (m.Address == "" || m.OtherAddresses[m.ServedOn] != "") {
			t.Fatalf("machine %s serves %q on %s, and has %v", m.ID, m.Address, m.ServedOn, m.OtherAddresses)
		}
	}
	for _, p := range s.Pools() {
		checkPool(t, s, p)
	}
	for _, m := range s.Machines() {
		if m.Netboots > maxNetboots || m.Held != nil && m.Netboots < maxNetboots {
			t.Fatalf("machine %s netbooted %d times, held: %v", m.ID, m.Netboots, m.Held)
		}
	}
	for _, m := range s.Machines() {
		checkBoots(t, s, m)
		checkPower(t, s, m)
	}
	checkPeople(t, s)
	checkBatches(t, s)
	checkWebhooks(t, s)
	if err := audit.Verify(s.AuditTrail()); err != nil {
		t.Fatal(err)
	}
	if len(s.audit) > audit.MaxRecords || len(s.approvals) > maxCap || len(s.done.order) != len(s.done.byID) {
		t.Fatalf("%d audit records, %d done, %d of them by id", len(s.audit), len(s.done.order), len(s.done.byID))
	}
	if !slices.Equal(s.Machines(), sorted(s.machines)) {
		t.Fatal("the ordered list of machines differs from their map")
	}
	restored := restoredOf(t, s)
	for name, pair := range map[string][2]any{
		"byMAC": {s.byMAC, restored.byMAC}, "byUUID": {s.byUUID, restored.byUUID}, "byAddress": {s.byAddress, restored.byAddress},
		"byTarget": {s.byTarget, restored.byTarget}, "byToken": {s.byToken, restored.byToken}, "bySession": {s.bySession, restored.bySession},
		"byFormer": {s.byFormer, restored.byFormer}, "byBoot": {s.byBoot, restored.byBoot}, "byKey": {s.byKey, restored.byKey}, "load": {s.load, restored.load},
		"past.counts": {s.past.counts, restored.past.counts},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Fatalf("%s is %v, rebuilt it is %v", name, pair[0], pair[1])
		}
	}
}

// restoredOf round-trips the state through a snapshot; it must not change.
func restoredOf(t *rapid.T, s *State) *State {
	var b bytes.Buffer
	if err := s.Snapshot().Write(&b); err != nil {
		t.Fatal(err)
	}
	was := b.String()
	restored := NewState()
	restored.past.unpacked = s.past.unpacked
	if _, err := restore(&b, restored); err != nil {
		t.Fatalf("the state cannot be restored: %v", err)
	}
	b.Reset()
	if err := restored.Snapshot().Write(&b); err != nil || b.String() != was {
		t.Fatalf("restored, the state is another (%v):\n%s\nit was:\n%s", err, b.String(), was)
	}
	return restored
}

func TestAnEventCarriesItsNameIntoJSON(t *testing.T) {
	r := newRig(t)
	r.must(debian())
	b, err := json.Marshal(r.events[0])
	if err != nil || !bytes.Contains(b, []byte(`"type":"image"`)) || !bytes.Contains(b, []byte(`"name":"debian-12"`)) {
		t.Errorf("the event is %s (%v)", b, err)
	}
}
