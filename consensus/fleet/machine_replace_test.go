package fleet

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// replacement is the command as it is confirmed after a preview.
func (r *rig) replacement(old, spare string) ReplaceMachine {
	b := ReplaceMachine{MachineID: old, SpareID: spare}
	plan, err := r.s.PlanReplacement(b)
	if err == nil {
		b.Hash = plan.Hash
	}
	return b
}

func anyReplacement(t *rapid.T, r *rig, machine string) Body {
	ids := []string{"none"}
	for _, m := range r.s.Machines() {
		ids = append(ids, m.ID)
	}
	return r.replacement(machine, rapid.SampledFrom(ids).Draw(t, "spare"))
}

func replacementInLog(r *rig, do func(Body)) {
	do(PutMachines{[]MachineEdit{
		{NewID: "m210", Name: "dead", MACs: []string{nthMAC(210)}, Address: new("10.9.0.21"), Labels: map[string]string{"role": "db", "rack": "r1"}},
		{NewID: "m211", MACs: []string{nthMAC(211)}},
	}})
	do(ExtendLease{nthMAC(210), "10.9.0.21", leaseEnd})
	do(r.replacement("m210", "m211"))
}

// withSpare has m1, which was installed with the settings, and the spare m2 with other disks.
func withSpare(t *testing.T, set Settings) *rig {
	r := rigAt(t, Level)
	r.must(mirrorImage(), encryptingImage(), PutNode{Node: Node{ID: "n9", Name: "n9", Level: Level}},
		ClaimPool{NodeID: "n9", Network: "10.9.0.0/24", First: "10.9.0.100", Last: "10.9.0.199"})
	old := withTPM(report("boot-1", disksBySerial("A B C D")...))
	old.IP = "10.9.0.100"
	spare := withTPM(rackReport(2, sda()))
	spare.Inventory.Disks, spare.IP = disksBySerial("E F G H"), "10.9.0.101"
	spare.RegionID = old.RegionID
	r.must(old, spare)
	r.runInstall(taskWith("t1", set), nil)
	return r
}

func (r *rig) draftOnSpare(set Settings) (*Task, error) {
	task, _, err := r.s.Draft(CreateBatch{ID: "b", Reinstall: true, Settings: set}, BatchPlan{MachineID: "m2", TaskID: "t2", PhoneToken: "token-t2"}, r.at)
	return task, err
}

func TestEveryFieldMovesOrStays(t *testing.T) {
	t.Parallel()
	type decision struct{ moves, adapted, stays string }
	for typ, d := range map[reflect.Type]decision{
		reflect.TypeFor[Record](): {
			moves:   "Address Gateway DNS Address6 Gateway6 Preset",
			adapted: "Labels DHCP Disk",
			stays:   "Note OutOfService BootsBy Bootloader Region OtherAddresses WaitingAddresses BondMACs Reserved",
		},
		reflect.TypeFor[Machine](): {
			moves:   "Name",
			adapted: "Record Card ServedOn Addresses Left RegionID KeptSpec Inherited Replaced NetBoxLabels",
			stays: `ID IDs BMC BMCUser Power KeptBMCs BMCAccount BMCJob StartTimes Inventory InventoryHash InventoryRevision Sampled
				Classification Readings Checked CheckAsked FailedDisks RAID Accepted History MissingDisks UnheardCables Membership
				HoldersData AllocationIndex Assigned BootID SessionHash AgentMAC AgentIP AgentVersion FormerSessions AgentDone Learned
				Keeps2019 Ticket Doubled ClockOff FirstSeen ReportedAt ReportedTo FirstReport UnaskedSince AgentRequest TaskID Installed
				Monitoring StorageKey FastBootKey Hung Erased Unfinished HalfErased Erasing Begun NextBoot LastBoot EveryBoot WrittenBy
				InstallerDisks NotBooted Protected Netboots Held DiskLoop IDConflict Rival RivalCard Shared Rejected Dismissed DualStack`,
		},
		reflect.TypeFor[Spec](): {moves: "Preset Overrides", adapted: "Settings", stays: "Hostname Tags OSVersion Reinstall"},
		reflect.TypeFor[Settings](): {
			moves:   "Image Profile KeepRoot SSHKeys UserData Names Network NetworkConfig Mirror FastBoot",
			adapted: "Disk Data",
			stays:   "AlsoDisks EraseOthers OldData AllowUnencrypted SkipClear Erase EraseDisks EraseCommand",
		},
		reflect.TypeFor[settings.DataDisks](): {moves: "RAID Filesystem Mount Volumes", adapted: "Disks Count"},
	} {
		decided := strings.Fields(d.moves + " " + d.adapted + " " + d.stays)
		for field := range typ.Fields() {
			if !slices.Contains(decided, field.Name) {
				t.Errorf("%s.%s: decide in machine_replace_role.go whether a spare takes it over, and list it here", typ.Name(), field.Name)
			}
		}
	}
}

func TestASpareTakesTheRoleAndKeepsItsHardware(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored"})
	r.edit(MachineEdit{MachineID: "m1", Name: "db-1", Address: new("10.9.0.5/24"), Gateway: new("10.9.0.1"), DNS: &[]string{"10.9.0.2"},
		Address6: new("2001:db8::5/64"), Gateway6: new("fe80::1"), Preset: new("db"), Disk: new("A"), Note: new("smells burnt"),
		OutOfService: new("dead"), BMC: new("10.0.9.1"), BootsBy: new("virtual-media"), Bootloader: new("ipxe"),
		Labels: map[string]string{"role": "db", "rack": "r1", "unit": "7", "asset-tag": "A1"},
		DHCP:   map[string]string{"mtu": "9000", "dns@" + mac1: "10.9.0.3"}})
	r.edit(MachineEdit{MachineID: "m2", Preset: new("burn-in"), Labels: map[string]string{"role": "spare", "rack": "r2"}})
	r.must(ExtendLease{mac1, "10.9.0.5", leaseEnd})
	want := *r.machine("m2")
	r.must(r.replacement("m1", "m2"))

	got := *r.machine("m2")
	want.Name, want.Card, want.ServedOn = "db-1", want.AgentMAC, want.AgentMAC
	want.Record = Record{Address: "10.9.0.5/24", Gateway: "10.9.0.1", DNS: []string{"10.9.0.2"}, Address6: "2001:db8::5/64", Gateway6: "fe80::1",
		Preset: "db", Labels: map[string]string{"role": "db", "rack": "r2"}, DHCP: map[string]string{"mtu": "9000"}}
	want.Replaced, want.Inherited = &Replaced{MachineID: "m1", MACs: []string{mac1}, Address: "10.9.0.5"}, got.Inherited
	wantSame(t, "the spare", got, want)
	wantSame(t, "the old machine", r.s.Machine("m1"), nil)
	wantSame(t, "long leases", len(r.s.LongLeases()), 0)
	wantReason(t, "an install", r.s.CheckAddressesAreFree(&got, r.at), "")
	record := r.s.audit[len(r.s.audit)-1]
	if record.Kind != "machine.replaced" || record.Machine != "m2" || r.auditOfKind(record.Kind)[0]["old_serial"] != "SER1" {
		t.Errorf("got the audit record %+v, want one that names both machines", record)
	}

	again := report("boot-2")
	again.NewID, again.IP = "m3", "10.9.0.5"
	r.must(again)
	wantSame(t, "the address of the old machine when it returns", r.machine("m3").AddressOf(mac1), "")
	wantSame(t, "its name", r.machine("m3").Name, "ser1")
}

func TestASpareGetsAnAddressFromTheRangeAtOnce(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored"})
	r.must(r.replacement("m1", "m2"))
	spare := r.machine("m2")
	wantSame(t, "address", r.s.ServedAddress(spare, spare.AgentMAC), "10.9.0.100")
}

func TestAReplacedMachineTakesNothingBackWhenItNetbootsAgain(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored"})
	r.edit(MachineEdit{MachineID: "m1", Name: "ser1"}) // the name that its serial number would give it again
	r.must(r.replacement("m1", "m2"))
	again := report("boot-2")
	again.NewID, again.IP = "m3", "10.9.0.100"
	r.must(again)
	wantSame(t, "machines named ser1", len(r.s.MachinesByName("ser1")), 1)
	wantSame(t, "the spare's name", r.machine("m2").Name, "ser1")
	wantSame(t, "the owner of the address", r.s.MachineByAddress("10.9.0.100").ID, "m2")
	wantSame(t, "the old machine's address", r.machine("m3").AddressOf(mac1), "")
	r.refused(Conflict, ExtendLease{mac1, "10.9.0.100", leaseEnd})
}

func TestASpareIsReinstalledWithTheSameLayout(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored", Mirror: true, Disk: "A,B",
		Data: []settings.DataDisks{{Disks: "C,D", RAID: "raid1", Mount: "/srv"}}})
	r.must(r.replacement("m1", "m2"))
	r.reloadSnapshot()
	task, err := r.draftOnSpare(Settings{})
	if err != nil || task.Plan == nil {
		t.Fatalf("got %+v and %v, want a plan", task, err)
	}
	wantSame(t, "disks", len(task.Plan.Disks()), 4)
	wantSame(t, "mirror", task.Spec.Mirror, true)
	wantSame(t, "consent to lose an old OS", task.Spec.Reinstall, nil)
	wantSame(t, "the old task's disks", r.task("t1").Spec.Data[0].Disks, "C,D")
}

func TestTheNICsOfASpareAreNotGuessed(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored", Network: &settings.NetworkForm{Cards: []string{mac1}, VLAN: 7}})
	r.must(r.replacement("m1", "m2"))
	task, err := r.draftOnSpare(Settings{})
	if err == nil && task.Plan != nil {
		t.Errorf("got the network file %s, want a refusal", task.Plan.FirstBoot.NetworkConfig)
	}
	task, err = r.draftOnSpare(Settings{Network: &settings.NetworkForm{Cards: []string{"1"}, VLAN: 7}})
	if err != nil || task.Plan == nil {
		t.Errorf("with a NIC of the spare, got %+v and %v, want a plan", task, err)
	}
}

func TestASpareOfASpareKnowsTheMACsOfBoth(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored"})
	third := rackReport(3, sda())
	third.RegionID = "dc1"
	r.must(third)
	r.must(r.replacement("m1", "m2"))
	second := r.machine("m2").AgentMAC
	r.must(r.replacement("m2", "m3"))
	wantSame(t, "MACs", r.machine("m3").Replaced.MACs, []string{second, mac1})
}

func TestOldKeysAndCertificatesStayWithTheOldMachine(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "encrypting", Disk: "A"})
	r.rebootWith(r.machine("m1").Inventory.Disks...)
	r.must(createErase("e1", "D"))
	r.must(r.approveErase("e1"))
	r.must(r.start("e1"))
	r.must(r.finishErase("e1"))
	r.must(r.replacement("m1", "m2"))
	install := taskWith("t2", Settings{Image: "encrypting", Disk: "E"})
	install.TargetMAC = r.machine("m2").AgentMAC
	r.runInstall(install, nil)
	r.reloadSnapshot()

	for _, word := range []string{"m1", "SER1", "A"} {
		keys := r.s.FindRecoveryKeys(word)
		if len(keys) != 1 || keys[0].TaskID != "t1" {
			t.Errorf("%s finds %d keys, want only that of task t1", word, len(keys))
		}
	}
	keys, hasCurrent := r.s.RecoveryKeysOf(r.machine("m2"))
	if len(keys) != 1 || !hasCurrent || keys[0].TaskID != "t2" {
		t.Errorf("the spare has %d keys (current: %t), want only that of task t2", len(keys), hasCurrent)
	}
	certificate := r.s.Certificate(1)
	wantSame(t, "found by serial and ID", certificate.Names("SER1") && certificate.Names("m1"), true)
	wantSame(t, "certifies the spare", r.s.IsCertificateOf(certificate, r.machine("m2")), false)
}

func TestAReplacementNeedsItsLevel(t *testing.T) {
	t.Parallel()
	r := rigAt(t, LevelHistory-1)
	r.must(rackReport(1, sda()), rackReport(2, sda()))
	r.refused(ErrorCode(errUpgrading()), r.replacement("m1", "m2"))
}

func TestWhatIsNoSpare(t *testing.T) {
	t.Parallel()
	for reason, prepare := range map[string]func(*rig) (spare string){
		"adopted": func(r *rig) string {
			r.edit(MachineEdit{NewID: "m9", RegionID: "dc1", MACs: []string{nthMAC(9)}, BootsBy: new(bootsByDisk)})
			return "m9"
		},
		"is installed": func(r *rig) string { // by a silent installer, before a rescue boot and a rescan
			r.machine("m2").KeptSpec = &Spec{Settings: Settings{Profile: "esxi"}}
			return "m2"
		},
		"region dc2": func(r *rig) string {
			r.edit(MachineEdit{MachineID: "m2", Region: new("dc2")})
			return "m2"
		},
		"reservation": func(r *rig) string {
			r.edit(MachineEdit{MachineID: "m2", Address: new("10.9.0.8")})
			r.machine("m2").Reserved = map[string]Reserved{r.machine("m2").AgentMAC: {NodeID: "n9", Address: "10.9.0.9"}}
			return "m2"
		},
	} {
		r := withSpare(t, Settings{Image: "mirrored"})
		_, err := r.s.PlanReplacement(ReplaceMachine{MachineID: "m1", SpareID: prepare(r)})
		wantError(t, err, reason)
	}
}

func TestASpareStaysEncryptedAndTheOldKeyIsKept(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "encrypting", Disk: "A"})
	r.must(r.replacement("m1", "m2"))
	wantSame(t, "keys of the old machine", len(r.s.FindRecoveryKeys("SER1")), 1)
	task, err := r.draftOnSpare(Settings{})
	if err != nil || task.Plan == nil || task.Plan.Encryption == nil {
		t.Fatalf("got %+v and %v, want an encrypting plan", task, err)
	}
	_, err = r.draftOnSpare(Settings{Image: "mirrored"})
	wantError(t, err, "--allow-unencrypted")
}

func TestInheritedSettingsLastUntilTheSpareIsInstalled(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored"})
	r.must(r.replacement("m1", "m2"))
	for _, set := range []Settings{{Erase: wire.EraseQuick}, {Image: "debian-12"}} {
		saved, _ := r.s.InstalledWith(r.machine("m2"))
		wantSame(t, "saved image", saved.Image, "mirrored")
		task := taskWith("t-"+set.Image, set)
		task.TargetMAC = r.machine("m2").AgentMAC
		if set.OnlyErases() {
			task.Spec.Hostname = ""
			r.must(task)
			r.must(r.approveErase(task.ID))
			r.must(r.start(task.ID))
			r.must(r.finishErase(task.ID))
			next := rackReport(2, sda())
			next.BootID, next.SessionHash = "boot-2", "s-next"
			r.must(next)
		} else {
			r.runInstall(task, nil)
		}
	}
	saved, _ := r.s.InstalledWith(r.machine("m2"))
	wantSame(t, "saved image", saved.Image, "debian-12")
}

func TestReplacementRefusals(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"m1", "m2"} {
		for reason, prepare := range map[string]func(*rig, *Machine){
			"protected":  func(r *rig, _ *Machine) { r.must(ProtectMachine{MachineID: id, Protected: true}) },
			"in pool":    func(_ *rig, m *Machine) { m.Membership = &Membership{Pool: "lab"} },
			"cancel-job": func(_ *rig, m *Machine) { m.BMCJob = &BMCJob{Stage: JobStaged} },
			"open task": func(r *rig, m *Machine) {
				task := create("t2")
				task.TargetMAC, task.Spec.Hostname = m.AgentMAC, ""
				r.must(task)
			},
			"reservation": func(r *rig, m *Machine) {
				r.must(PutReservations{NodeID: "n9", Changes: []Reservation{{MachineID: id, MAC: m.AgentMAC, Address: "10.9.0.9"}}})
			},
		} {
			r := withSpare(t, Settings{Image: "mirrored"})
			prepare(r, r.machine(id))
			_, err := r.s.PlanReplacement(ReplaceMachine{MachineID: "m1", SpareID: "m2"})
			wantError(t, err, reason)
		}
	}
	r := withSpare(t, Settings{Image: "mirrored"})
	r.refused(Conflict, r.replacement("m2", "m1")) // m1 is installed
	r.refused(Invalid, r.replacement("m1", "m1"))
	r.refused(NotFound, r.replacement("m1", "none"))
	confirmed := r.replacement("m1", "m2")
	r.edit(MachineEdit{MachineID: "m1", Labels: map[string]string{"role": "db"}})
	r.refused(Precondition, confirmed)
}
