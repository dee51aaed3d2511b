package fleet

import (
	"cmp"
	"fmt"
	"iter"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// topic is what most commands of a sequence are about. Without one, a command that needs five particular others
// before it would almost never succeed.
type topic struct {
	name  string
	start func(*testing.T) *rig
	// next draws a command. m is a machine of the state, or an empty one.
	next func(t *rapid.T, r *rig, m *Machine) Body
}

func topics() []topic {
	return []topic{
		{"pools", startWithPool, anyMemberBody},
		{"rollouts", startWithRollout, anyRolloutBody},
		{"leases", startWithLease, anyLeaseBody},
		{"tickets", switched, anyTicketBody},
		{"relayed installs", startWithRelayedInstall, anyRelayedBootBody},
		{"approvals", switched, anyApprovalBody},
		{"hardware", switched, anyHardwareBody},
		{"BMC accounts and discovery", claiming, anyBMCBody},
		{"address blocks", startWithBlocks, anyBlockBody},
		{"sessions", switched, anySessionBody},
		{"single sign-on", startWithSSO, anyRecheckBody},
		{"boot loops", startWithBootLoop, anyBootLoopBody},
		{"webhooks and sites", switched, anyWebhookOrSiteBody},
		{"checks", startWithPool, func(t *rapid.T, _ *rig, m *Machine) Body { return evenly(t, "check", checkBodies(m, "a")...) }},
		{"power", switched, func(t *rapid.T, r *rig, m *Machine) Body { return anyPowerBody(t, r, m.ID) }},
		{"boots", switched, func(t *rapid.T, r *rig, m *Machine) Body { return anyBootBody(t, r, m.ID, fmt.Sprint(r.index)) }},
		{"fast boots", fastBooted, func(t *rapid.T, r *rig, m *Machine) Body { return anyFastBootBody(t, r, m.ID) }},
		{"storage", startWithMirror, anyArrayBody},
		{"people", switched, func(t *rapid.T, r *rig, _ *Machine) Body { return anyPersonBody(t, r) }},
		{"nodes", startWithNodes, anyNodeBody},
		{"backups", switched, anyBackupBody},
		{"bootloaders", startWithFailedBootloader, anyBootloaderBody},
		{"recovery keys", startEncrypting, anyRecoveryKeyBody},
		{"user data", startBeforeFirstBoot, anyUserDataBody},
		{"records", startWithRack, anyRecordBody},
		{"installers", startWithInstaller, anyInstallerStep},
		{"BMC jobs", startInstalled, anyBMCJobStep},
		{"installed machines", startInstalled, anyInstalledBody},
		{"encrypted machines", startWithEncryptedOS, anyInstalledBody},
	}
}

// evenly is oneOf without rapid's preference for the first values.
func evenly[T any](t *rapid.T, label string, values ...T) T {
	return values[rapid.Custom(func(t *rapid.T) int {
		n := 0
		for range 8 {
			n *= 2
			if rapid.Bool().Draw(t, "bit") {
				n++
			}
		}
		return n % len(values)
	}).Draw(t, label)]
}

// anySequence returns a state and commands for it. The caller applies each command before it takes the next.
func anySequence(t *testing.T, rt *rapid.T) (*rig, iter.Seq[Command]) {
	r := newRig(t)
	var start []Body
	var about topic
	if evenly(rt, "has a topic", false, true, true) {
		about = evenly(rt, "topic", topics()...)
		rt.Log("the topic is", about.name)
		r = about.start(t)
	} else {
		start = anyStart(rt)
	}
	r.s.past.unpacked = 1 // so that most of what is past is packed
	next := func(step int) Body {
		if step < len(start) {
			return start[step]
		}
		if about.next == nil || evenly(rt, "off topic", false, false, false, true) {
			return anyBody(rt, r)
		}
		if len(r.s.Machines()) == 0 {
			return about.next(rt, r, &Machine{})
		}
		return about.next(rt, r, evenly(rt, "machine", r.s.Machines()...))
	}
	return r, func(yield func(Command) bool) {
		var done []Command
		for step := range len(start) + evenly(rt, "steps", 10, 20, 30, 40) {
			b := next(step)
			if rapid.IntRange(0, 19).Draw(rt, "a day passes") == 19 {
				r.at = r.at.Add(blockGrace)
			}
			mayGoBack := r.s.level >= LevelHistory && !r.s.HasUsers() // checkPeople orders sessions by their times
			if mayGoBack && rapid.IntRange(0, 19).Draw(rt, "the clock goes back") == 19 {
				r.at = r.at.Add(-time.Hour)
			}
			c := signed(rt, r.command(b))
			if step >= len(start) {
				c = withPreconditions(rt, r.s, c)
			}
			if step > len(start) && rapid.IntRange(0, 7).Draw(rt, "repeated") == 7 {
				c = rapid.SampledFrom(done).Draw(rt, "command")
				c.Retry, c.At = true, r.at
			}
			done = append(done, c)
			if !yield(c) {
				return
			}
		}
	}
}

func startWithPool(t *testing.T) *rig   { return newPoolRig(t).rig }
func startWithMirror(t *testing.T) *rig { return withMirror(t) }

// anyMemberBody mostly takes a machine to its next state in the pool.
func anyMemberBody(t *rapid.T, r *rig, m *Machine) Body {
	fresh := fmt.Sprintf("%04d", r.index)
	switch task := r.s.OpenTask(m); {
	case m.Membership == nil || evenly(t, "out of order", false, false, false, true):
		return anyDayTwoBody(t, r, m.ID)
	case m.NeedsPoolApproval():
		return approvalOfMember(r.s, m, true)
	case m.PoolState() == PoolFree:
		return allocation("a"+fresh, r.at.Add(4*time.Second))
	case m.PoolState() == PoolHeld:
		return evenly[Body](t, "while held", ExpireAllocation{MachineID: m.ID}, ExpireAllocation{MachineID: m.ID},
			ExtendAllocation{MachineID: m.ID, Until: r.at.Add(5 * time.Second)}, ReturnMachine{MachineID: m.ID},
			ReassignMachine{MachineID: m.ID, ID: "a" + fresh, Holder: Holder{Name: "blue"}, Purpose: "handover"},
			CompleteAllocation{m.ID, m.Allocation().ID}, RaiseEpoch{Reason: "restored", By: "ann"})
	case task == nil:
		return EraseReturned{MachineID: m.ID, TaskID: "t" + fresh}
	case task.Status == wire.StatusApproved:
		return r.start(task.ID)
	case task.IsErasing():
		return r.finishErase(task.ID)
	}
	return currentReport("boot-" + fresh)
}

func startWithRollout(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian(), report("b1"), rackReport(2, disk("DISK-B", 100)))
	b := CreateBatch{ID: "roll", Confirm: 2, Settings: Settings{Image: "debian-12"},
		Roll: &RollPlan{AtATime: 1, Drain: "chat", Ready: "22", Patience: time.Second, Life: MaxRollLife}}
	for _, m := range r.s.Machines() {
		plan := BatchPlan{MachineID: m.ID, TaskID: "t-" + m.ID, PhoneToken: "token-" + m.ID}
		draft, _, err := r.s.Draft(b, plan, r.at)
		if err != nil {
			t.Fatal(err)
		}
		plan.PlanHash = draft.PlanHash
		b.Plans = append(b.Plans, plan)
	}
	r.must(b)
	return r
}

func anyRolloutBody(t *rapid.T, r *rig, m *Machine) Body {
	if len(r.s.Rolls()) == 0 {
		return anyRackBody(t, r)
	}
	b := r.s.Rolls()[0]
	if evenly(t, "interrupted", false, false, false, true) {
		replaced := debian()
		replaced.Image.Digest = fmt.Sprintf("%064x", r.index)
		return evenly[Body](t, "by", DecideBatch{ID: b.ID, Action: evenly(t, "action", BatchPause, BatchResume, BatchSkip)},
			replaced, ProtectMachine{MachineID: m.ID, Protected: !m.Protected, By: "ann"}, anyBatchBody(t, r))
	}
	for place, turn := range b.Roll.Turns {
		if turn.Stage == TurnDown {
			return nextOfMachine(r, cmp.Or(r.s.Machine(b.Items[place].MachineID), m))
		}
		if b.Roll.isAt(place) {
			return NoteTurn{BatchID: b.ID, Place: place, Stage: turn.Stage, Problem: evenly(t, "problem", "", "", "", "timeout")}
		}
	}
	return BeginRound{BatchID: b.ID}
}

func startWithLease(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian())
	r.must(leaseBeforeForgetting()...)
	r.must(withLeasedAddress("m92", leasedCard), ServeAddresses{NodeID: "n9", Addresses: []string{leasedAddress}})
	return r
}

func anyLeaseBody(t *rapid.T, r *rig, m *Machine) Body {
	mac := evenly(t, "NIC", leasedCard, nextCard)
	return evenly[Body](t, "lease", withLeasedAddress(fmt.Sprint("m", r.index), mac), DeleteMachine{MachineID: m.ID},
		ExtendLease{MAC: mac, Address: leasedAddress, Until: r.at.Add(48 * time.Hour)},
		EndLease{MAC: mac, Address: leasedAddress, ByHand: true}, keepForBMC(mac), keepForBMC(""),
		ServeAddresses{NodeID: "n9", Addresses: []string{leasedAddress}},
		AssignAddress{MachineID: m.ID, Address: evenly(t, "address", leasedAddress, "10.9.0.6")})
}

func anyTicketBody(t *rapid.T, r *rig, m *Machine) Body {
	issue := ticket(m.ID, evenly(t, "ticket", "k1", "k2"))
	issue.Door = evenly(t, "door", wire.DoorMedium, wire.DoorVirtualMedia, wire.DoorSSH)
	boot := currentReport(fmt.Sprint("boot-", r.index))
	boot.Ticket, boot.TicketOf = issue.ID, m.ID
	return evenly[Body](t, "command", issue, boot, EndTicket{MachineID: m.ID, ID: issue.ID},
		LeaveAgent{SessionHash: m.SessionHash}, surveyOf(boot))
}

func anyApprovalBody(t *rapid.T, r *rig, m *Machine) Body {
	task := r.s.Task(m.TaskID)
	switch {
	case task != nil && task.Undecided():
		return evenly[Body](t, "decision", r.approve(task.ID), r.approve(task.ID), ScanAgain{TaskID: task.ID})
	case task != nil && task.Status == wire.StatusApproved && rapid.Bool().Draw(t, "expires"):
		r.at = r.at.Add(maxApprovalLife)
		return LapseApproval{TaskID: task.ID}
	case m.Installed != nil && rapid.Bool().Draw(t, "goes silent"):
		return NotePresence{[]Presence{{MachineID: m.ID, TaskID: m.TaskID, UnseenSince: r.at}}}
	}
	return nextOfMachine(r, m)
}

// anyHardwareBody has disks and cables come and go.
func anyHardwareBody(t *rapid.T, r *rig, m *Machine) Body {
	r.at = r.at.Add(linkWait)
	ports := []wire.Port{{MAC: mac1, Link: rapid.Bool().Draw(t, "link")}}
	return evenly[Body](t, "hardware", currentReport(fmt.Sprint("boot-", r.index), usedDisks()[:evenly(t, "disks", 1, 2)]...),
		NoteReadings{SessionHash: m.SessionHash, Readings: wire.Readings{Ports: ports}}, NoteLostCables{MachineID: m.ID},
		AcceptMissingDisks{MachineID: m.ID, Disks: m.MissingDisks})
}

func startWithNodes(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, PutCluster{Cluster{ID: "a"}})
	for _, id := range []string{"n1", "n2"} {
		r.must(PutNode{Node{ID: id, Name: id, Level: Level, Networks: []string{lan}}})
	}
	return r
}

func anyNodeBody(t *rapid.T, r *rig, _ *Machine) Body {
	if evenly(t, "about the cluster", true, true, false) {
		return anyClusterBody(t, r)
	}
	node := evenly(t, "node", "n1", "n2")
	return evenly[Body](t, "command", Checkpoint{}, claim(node, "1", "12"), LeavePool{NodeID: node, Network: lan},
		SeatNode{ID: node, StandsBy: rapid.Bool().Draw(t, "stands by"), Promoted: rapid.Bool().Draw(t, "promoted"), By: "ann"},
		NoteVote{NodeID: node, Votes: rapid.Bool().Draw(t, "votes")},
		NoteSharing{NodeID: "n2", Subnet: lan, OtherID: "n1", OtherSubnet: lan, Sharing: SharingSame},
		PutGrantKey{ClusterID: "a", Cert: []byte{1}, Sealed: []byte{2}},
		PutFirmwareKey{ClusterID: "a", Cert: []byte{1}, Sealed: []byte{2}})
}

func startWithBlocks(t *testing.T) *rig {
	r := startWithNodes(t)
	r.must(claim("n1", "1", "200"), claim("n2", "1", "200"))
	return r
}

// anyBlockBody passes blocks of addresses between two nodes.
func anyBlockBody(t *rapid.T, r *rig, _ *Machine) Body {
	r.at = r.at.Add(blockGrace / 2)
	node := evenly(t, "node", "n1", "n2")
	var blocks []int
	for _, p := range r.s.Pools() {
		for i, b := range p.Blocks {
			if b.Wanted != "" || b.Free(r.at) {
				blocks = append(blocks, i)
			}
		}
	}
	return evenly[Body](t, "command", YieldPool{NodeID: node, Network: lan, Blocks: blocks},
		TakePool{NodeID: node, Network: lan, Blocks: blocks}, RemoveNode{ID: "n1", By: "ann", Gone: true},
		CreateToken{ID: "a", SecretHash: "h", ExpiresAt: r.at.Add(blockGrace)}, RedeemToken{ID: "a", SecretHash: "h", NodeID: "n3"})
}

func anySessionBody(t *rapid.T, r *rig, _ *Machine) Body {
	r.at = r.at.Add(5 * time.Minute)
	session, setup, login := people.HashSecret("session"), people.HashSecret("setup"), people.HashSecret("login")
	soon, fresh := r.at.Add(14*time.Minute), fmt.Sprint("k-", r.index)
	if r.s.User("u-ann") == nil {
		return evenly[Body](t, "setup", CreateCode{ID: fresh, Kind: people.CodeSetup, SecretHash: setup, ExpiresAt: soon},
			RedeemSetup{SecretHash: setup, User: people.PutUser{ID: "u-ann", Name: "ann", PasswordHash: phc}})
	}
	return evenly[Body](t, "session", CreateSession{SecretHash: session, UserID: "u-ann", ExpiresAt: r.at.Add(8 * time.Hour)},
		TouchSession{SecretHash: session}, EndSession{SecretHash: session, By: "ann"},
		CreateCode{ID: fresh, Kind: people.CodeLogin, SecretHash: login, UserID: "u-ann", ExpiresAt: soon},
		RedeemLogin{SecretHash: login, Session: people.CreateSession{SecretHash: people.HashSecret(fresh)}},
		CreateAPIToken{ID: "k-1", Name: "ci", SecretHash: people.HashSecret(fresh), Role: people.Viewer, UserID: "u-ann", ExpiresAt: soon},
		DeleteAPIToken{ID: "k-1", By: "ann"})
}

func startWithSSO(t *testing.T) *rig {
	r := switched(t)
	r.must(PutUser{ID: "u-ann", Name: "ann", Role: people.Admin, PasswordHash: phc}, company())
	r.must(r.vouched("s1", "eve", "leads"))
	return r
}

func anyRecheckBody(t *rapid.T, r *rig, _ *Machine) Body {
	r.at = r.at.Add(10 * time.Minute)
	id, token := people.SubjectID(testIssuer, "s1"), people.HashSecret("refresh")
	return evenly[Body](t, "command", anySSOBody(t, r), ClaimRecheck{UserID: id, Token: token},
		NoteRecheck{UserID: id, Token: token, Outcome: people.RecheckConfirmed, Groups: []string{"leads"}, RefreshToken: "refresh"},
		SwitchLocalAccounts{Off: rapid.Bool().Draw(t, "off")}, TieUser{ID: "u-ann", To: id})
}

func anyBMCBody(t *rapid.T, r *rig, m *Machine) Body {
	r.at = r.at.Add(evenly(t, "delay", 0, 0, accountWait))
	return evenly(t, "subject", anyAccountBody, anyAccountBody, anyDiscoveryBody)(t, r, m)
}

// anyArrayBody has a data array come and go, which is a fault that can be accepted.
func anyArrayBody(t *rapid.T, r *rig, m *Machine) Body {
	r.at = r.at.Add(time.Hour)
	return evenly[Body](t, "command", anyStorageBody(t, r, m.ID), anyStorageBody(t, r, m.ID), withoutSrv())
}

func startWithBootLoop(t *testing.T) *rig {
	r := switched(t)
	r.must(report("boot-2"), create("t1"))
	return r
}

func anyBootLoopBody(t *rapid.T, r *rig, m *Machine) Body {
	r.at = r.at.Add(time.Minute)
	if m.Held == nil {
		return ServeBoot{MAC: mac1}
	}
	return evenly[Body](t, "command", ReleaseHold{MachineID: m.ID, By: "ann"}, NoteDisplaced{SessionHash: "s-boot-1"})
}

func anyWebhookOrSiteBody(t *rapid.T, r *rig, _ *Machine) Body {
	return evenly[Body](t, "command", PutWebhook{Name: "a"}, DeleteWebhook{"a"},
		NoteDelivery{Name: "a", Delivered: r.index, Skipped: evenly[uint64](t, "skipped", 0, 1, 99)},
		ChooseEvents{"a", []string{"failures"}}, problemReport(0, false), problemReport(1, true), anySiteBody(t), anySiteBody(t))
}
