package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// No real list has these, so the tests hold whatever is added to package quirks.
const (
	oddSerial  = "Ask Your Dealer"
	oddUUID    = "0dd00000-1111-2222-3333-444444444444"
	oddVendor  = "fff0"
	oddDriver  = "odd_bmc"
	oddDIMM    = "odd ROM"
	adapterMAC = "02:00:00:00:aa:01"
)

// newerLists are those of a build that has one more entry in each list.
func newerLists() quirks.Lists {
	return quirks.Lists{
		LeadsToBMC: func(n wire.NIC) bool {
			return n.Driver == oddDriver || (quirks.LeadsToBMC(n) && n.USBVendor != oddVendor)
		},
		IsFlash:         func(d wire.DIMM) bool { return d.Type == oddDIMM || quirks.IsFlash(d) },
		IsGPU:           func(d wire.PCIDevice) bool { return d.Vendor != oddVendor && quirks.IsGPU(d) },
		Placeholder:     func(text string) bool { return text == oddSerial || quirks.Placeholder(text) },
		PlaceholderUUID: func(uuid string) bool { return uuid == oddUUID || quirks.PlaceholderUUID(uuid) },
	}
}

func rigAt(t *testing.T, level int) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: level}, debian())
	return r
}

// preparedWith returns the next command as a node with these lists would log it.
func (r *rig) preparedWith(lists quirks.Lists, b Body) Command {
	r.made++
	r.at = r.at.Add(time.Second)
	c := r.s.classify(Command{ID: fmt.Sprint("c", r.made), At: r.at, Body: b}, lists)
	return throughJSON(r.s.withPlans(c, r.planner, nil)) // only batches need each
}

func (r *rig) applyPrepared(c Command) error {
	r.index++
	_, _, err := r.apply(c)
	return err
}

func (r *rig) mustWith(lists quirks.Lists, b Body) {
	r.t.Helper()
	if err := r.applyPrepared(r.preparedWith(lists, b)); err != nil {
		r.t.Fatalf("%s: %v", commandType(b), err)
	}
}

func withNIC(b ReportMachine, n wire.NIC) ReportMachine {
	b.Inventory.Version = wire.InventoryVersion
	b.Inventory.NICs = append(slices.Clone(b.Inventory.NICs), n)
	return b
}

func oddAdapter(mac string) wire.NIC {
	return wire.NIC{Name: "usb0", MAC: mac, Driver: "cdc_ether", USBVendor: oddVendor, Bus: "0000:00:14.0"}
}

func oddBMCNIC(mac string) wire.NIC {
	return wire.NIC{Name: "usb0", MAC: mac, Driver: oddDriver, Bus: "0000:00:14.0"}
}

// Each log is written by a node with one of two lists. The lists decide what happens, and a node that only
// applies the log gets the same state, whatever its own lists are.
func TestTheProposersListsDecideAndEveryNodeFollows(t *testing.T) {
	t.Parallel()
	bridge := wire.PCIDevice{Address: "0000:00:00.0", Vendor: "8086", Device: "2020", Class: "060000"}
	display := wire.PCIDevice{Address: "0000:03:00.0", Vendor: oddVendor, Device: "7a06", Class: "030000"}
	module := wire.DIMM{Slot: "A1", SizeBytes: 32 << 30}
	with := func(boot string, pci []wire.PCIDevice, dimms ...wire.DIMM) ReportMachine {
		b := report(boot)
		b.Inventory.PCI = pci
		b.Inventory.Memory.DIMMs = dimms
		return b
	}
	survey := func(b ReportMachine) SurveyMachine {
		b.Inventory.Uplink = &wire.Uplink{Cards: []string{mac1}}
		return SurveyMachine{NewID: "m1", RegionID: "dc1", Inventory: b.Inventory}
	}
	tagged := report("b1")
	tagged.Inventory.System.AssetTag = oddSerial
	machines := func(s *State) any { return len(s.Machines()) }
	changes := func(s *State) any { return len(s.Machine("m1").History) }
	macs := func(s *State) any { return len(s.Machine("m1").IDs.MACs) }

	for name, c := range map[string]struct {
		log            []Body
		look           func(*State) any
		current, newer any
	}{
		"display":          {[]Body{with("b1", []wire.PCIDevice{bridge, display}), with("b2", []wire.PCIDevice{bridge})}, changes, 1, 0},
		"surveyed display": {[]Body{survey(with("", []wire.PCIDevice{bridge, display})), survey(with("", []wire.PCIDevice{bridge}))}, changes, 1, 0},
		"flash chip":       {[]Body{with("b1", nil, module, wire.DIMM{Type: oddDIMM}), with("b2", nil, module)}, changes, 1, 0},
		"adapter":          {[]Body{withNIC(report("b1"), oddAdapter(adapterMAC))}, macs, 1, 2},
		"BMC's NIC":        {[]Body{withNIC(report("b1"), oddBMCNIC(bmcCard))}, macs, 2, 1},
		"serial":           {[]Body{seen("m1", uuid1, oddSerial, mac1), seen("m2", uuid2, oddSerial, mac2)}, machines, 1, 2},
		"UUID":             {[]Body{seen("m1", oddUUID, "SER1", mac1), seen("m2", oddUUID, "SER2", mac2)}, machines, 1, 2},
		"declared serial":  {[]Body{PutMachines{[]MachineEdit{{NewID: "m1", Serial: oddSerial}}}}, machines, 1, 0},
		"asset tag":        {[]Body{tagged}, func(s *State) any { return s.hasAssetTag(s.Machine("m1")) }, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			play := func(level int, lists quirks.Lists, want any) {
				t.Helper()
				proposer := rigAt(t, level)
				follower := rigAt(t, level)
				for _, b := range c.log {
					command := proposer.preparedWith(lists, b)
					_ = proposer.applyPrepared(command) // refusals belong to a log
					_ = follower.applyPrepared(throughJSON(command))
					follower.s = mustRestore(t, snapshotOf(t, follower.s))
				}
				if got := c.look(follower.s); got != want {
					t.Errorf("level %d: got %v, want %v", level, got, want)
				}
				if follower.s.Snapshot().Digest() != proposer.s.Snapshot().Digest() {
					t.Errorf("level %d: the follower differs:\n%s", level, snapshotDiff(t, snapshotOf(t, proposer.s), snapshotOf(t, follower.s)))
				}
			}
			play(LevelHosts, quirks.Current(), c.current)
			play(LevelHosts, newerLists(), c.newer)
			play(LevelPlans, newerLists(), c.current) // released nodes would ignore the classification
		})
	}
}

// wantApproved checks that the approval stands, and that an agent of 0.4.0 or later, with any lists, accepts its hash.
func (r *rig) wantApproved(task string, reported wire.Inventory) {
	r.t.Helper()
	t := r.task(task)
	if t.Status != wire.StatusApproved || t.Approval.PlanHash != t.Plan.Hash() {
		r.t.Fatalf("the task is %s, want approved: %s", t.Status, plain.JSON(t.Logs))
	}
	accepted := []string{reported.Hash(), reported.HashWithAllCards()}
	if !slices.Contains(accepted, t.Plan.InventoryHash) {
		r.t.Fatalf("the plan has inventory hash %s, want one of %s", t.Plan.InventoryHash, accepted)
	}
	if m := r.machine(t.MachineID); m.IDConflict != "" || len(m.History) > 0 {
		r.t.Fatalf("got ID conflict %q and history %v, want neither", m.IDConflict, m.History)
	}
}

func TestAnApprovalSurvivesOtherLists(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(b ReportMachine) ReportMachine{
		"adapter":   func(b ReportMachine) ReportMachine { return withNIC(b, oddAdapter(adapterMAC)) },
		"BMC's NIC": func(b ReportMachine) ReportMachine { return withNIC(b, oddBMCNIC(bmcCard)) },
		"serial":    func(b ReportMachine) ReportMachine { b.Inventory.System.Serial = oddSerial; return b },
		"UUID":      func(b ReportMachine) ReportMachine { b.Inventory.System.UUID = oddUUID; return b },
	} {
		for _, level := range []int{LevelPlans, LevelHosts} {
			t.Run(fmt.Sprint(name, " approved at level ", level), func(t *testing.T) {
				r := rigAt(t, level)
				task := create("t1")
				task.Spec.Network = &settings.NetworkForm{Cards: []string{"1"}}
				task.Spec.UserData = "#cloud-config\n# {{ ds.meta_data.lpmos.mac }} {{ ds.meta_data.lpmos.serial }}\n"
				reportOf := func(boot string) ReportMachine {
					b := change(report(boot))
					b.Inventory.Version = wire.InventoryVersion
					return b
				}
				first := reportOf("boot-1")
				r.must(first, task)
				r.must(r.approve("t1"), RaiseLevel{Level: LevelHosts})
				r.edit(MachineEdit{MachineID: "m1", Labels: map[string]string{"rack": "r7"}}) // which plans again
				r.wantApproved("t1", first.Inventory)

				// During a rolling upgrade, reports arrive at both kinds of node, in one boot and in the next.
				for _, b := range []ReportMachine{first, reportOf("boot-2")} {
					for _, lists := range []quirks.Lists{newerLists(), quirks.Current(), newerLists()} {
						r.mustWith(lists, b)
						r.wantApproved("t1", b.Inventory)
					}
				}
				r.must(r.start("t1"))
			})
		}
	}
}

func TestAnApprovalInAdvanceSurvivesOtherLists(t *testing.T) {
	t.Parallel()
	odd := func(boot string) ReportMachine {
		b := withNIC(report(boot), oddAdapter(adapterMAC))
		b.Inventory.System.Serial = oddSerial
		b.Inventory.System.UUID = oddUUID
		return b
	}
	r := rigAt(t, LevelPlans)
	r.must(odd("boot-1"), LeaveAgent{SessionHash: "s-boot-1"})
	r.approveInAdvance()
	r.must(RaiseLevel{Level: LevelHosts})
	r.mustWith(newerLists(), odd("boot-2"))
	r.wantApproved("t1", odd("boot-2").Inventory)
}

func TestTheListsDecideWhichNewMACEndsAnApproval(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nic   func(mac string) wire.NIC
		lists quirks.Lists
		want  wire.Status
	}{
		"a BMC's NIC that is not listed yet": {oddBMCNIC, quirks.Current(), wire.StatusNeedsReview},
		"a listed BMC's NIC":                 {oddBMCNIC, newerLists(), wire.StatusApproved},
		"an adapter that is not listed yet":  {oddAdapter, quirks.Current(), wire.StatusApproved},
		"a listed adapter":                   {oddAdapter, newerLists(), wire.StatusNeedsReview},
	} {
		r := rigAt(t, LevelHosts)
		r.mustWith(c.lists, withNIC(report("boot-1"), c.nic(bmcCard)))
		r.must(create("t1"))
		r.must(r.approve("t1"))
		r.mustWith(c.lists, withNIC(report("boot-2"), c.nic(bmcCardLater)))
		if got := r.task("t1").Status; got != c.want {
			t.Errorf("%s has another MAC: the task is %s, want %s", name, got, c.want)
		}
	}
}

func TestNoComparisonMovesAnApprovalToOtherHardware(t *testing.T) {
	t.Parallel()
	r := rigAt(t, LevelHosts)
	r.must(report("boot-1"))
	b := r.s.classifyReport(report("boot-2", sda(), disk("Z", 100)), quirks.Current())
	b.Comparison.SameHardware = true
	compared, err := b.comparedWith(r.machine("m1"))
	if err != nil || compared.SameHardware {
		t.Errorf("got %+v and error %v, want other hardware", compared, err)
	}
}

func TestAReportThatWasComparedWithAnOlderOneIsStale(t *testing.T) {
	t.Parallel()
	r := rigAt(t, LevelHosts)
	for _, boot := range []string{"first", "later"} {
		late := r.preparedWith(quirks.Current(), report("late"))
		r.must(report(boot))
		before := content(t, r.s)
		err := r.applyPrepared(late)
		if ErrorCode(err) != Stale || content(t, r.s) != before {
			t.Errorf("after the %s report: got error %v, want a stale refusal that changes nothing", boot, err)
		}
	}
}

func TestAReportThatWasPreparedBeforeTheLevelRoseUsesTheFrozenLists(t *testing.T) {
	t.Parallel()
	r := rigAt(t, LevelPlans)
	early := r.preparedWith(newerLists(), seen("m1", uuid1, oddSerial, mac1))
	r.must(RaiseLevel{Level: LevelHosts})
	if err := r.applyPrepared(early); err != nil {
		t.Fatal(err)
	}
	if got := r.machine("m1").IDs.Serial; got != oddSerial {
		t.Errorf("got serial %q, want %q", got, oddSerial)
	}
}

func TestTheRulesFollowTheProposersBMCMatch(t *testing.T) {
	t.Parallel()
	const from, to = "redfish://10.0.7.7", "redfish://10.0.7.8"
	own := BMCIdentity{UUID: uuid1}
	foreign := BMCIdentity{UUID: uuid2}
	adopted := func(level int) *rig {
		r := rigAt(t, level)
		r.must(report("b1"), AdoptBMCs{BMCs: []FoundBMC{{Address: from, MachineID: "m1", Identity: own}}})
		return r
	}
	for name, body := range map[string]func(BMCIdentity, *BMCMatch) Body{
		"move": func(id BMCIdentity, match *BMCMatch) Body {
			return MoveBMC{MachineID: "m1", From: from, To: to, Identity: id, Match: match}
		},
		"adopt": func(id BMCIdentity, match *BMCMatch) Body {
			return AdoptBMCs{BMCs: []FoundBMC{{Address: to, MachineID: "m1", Was: from, Identity: id, Match: match}}}
		},
	} {
		// Each match is the opposite of what this build would say.
		for _, c := range []struct {
			level     int
			match     BMCMatch
			wantMoved bool
		}{
			{LevelHosts, BMCMatch{Identity: foreign}, true},
			{LevelHosts, BMCMatch{Identity: own, Mismatch: "a newer node knows better"}, false},
			{LevelPlans, BMCMatch{Identity: foreign}, false},
			{LevelPlans, BMCMatch{Identity: own, Mismatch: "a newer node knows better"}, true},
		} {
			r := adopted(c.level)
			c.match.Input = r.machine("m1").matchInput()
			err := r.applyPrepared(throughJSON(Command{At: r.at, Body: body(c.match.Identity, &c.match)}))
			if moved := r.machine("m1").BMC == to; moved != c.wantMoved {
				t.Errorf("%s at level %d with %+v: moved is %t, want %t (error %v)", name, c.level, c.match, moved, c.wantMoved, err)
			}
		}

		r := adopted(LevelHosts)
		if _, err := r.do(body(foreign, nil)); err == nil {
			t.Errorf("%s: another machine's BMC was accepted", name)
		}
		late := r.preparedWith(quirks.Current(), body(own, nil))
		r.must(withNIC(report("b1"), wire.NIC{MAC: mac2}))
		if err := r.applyPrepared(late); ErrorCode(err) != Stale {
			t.Errorf("%s after the machine's IDs have changed: got error %v, want a stale refusal", name, err)
		}
		r.must(body(own, nil))
	}
}

func TestAStoredPlaceholderDoesNotContradictItsBMC(t *testing.T) {
	t.Parallel()
	// A node whose lists lacked this placeholder has stored it.
	first := BMCIdentity{Serials: []string{"Default string"}, MACs: []string{mac1}}
	m := &Machine{ID: "m1", IDs: IDs{Serial: "Default string", MACs: []string{mac2}}, Power: Power{Identity: &first, Trusted: true}}
	seen := BMCIdentity{Serials: []string{"Default string", "BOARD-1"}, MACs: []string{mac1}}.Clean()
	if verdict := NewState().WeighBMC(m, m.Power.CompleteIdentity(seen)); !verdict.Allows() {
		t.Errorf("got %+v, want a match", verdict)
	}
}

// classificationInLog adds reports with a placeholder, a BMC's NIC and a changed part to the newest kept log.
func classificationInLog(do func(Body)) {
	for i, version := range []string{"1.0", "1.1"} {
		b := untidy(rackReport(66, sda()), wire.InventoryVersion, strings.ToUpper(bmcCard))
		b.BootID = fmt.Sprint("boot-", i)
		b.Inventory.Firmware.Version = version
		do(b)
	}
}
