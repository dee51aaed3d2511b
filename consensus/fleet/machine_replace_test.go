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
	b := ReplaceMachine{MachineID: old, SpareID: spare, NICPositions: map[string]int{mac1: 1}}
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
			adapted: "Record Card ServedOn Addresses Left RegionID KeptSpec Inherited Replaced",
			stays: `ID IDs BMC BMCUser Power KeptBMCs BMCAccount BMCJob StartTimes Inventory InventoryHash InventoryRevision Sampled
				Classification Readings Checked CheckAsked FailedDisks RAID Accepted History MissingDisks UnheardCables Membership
				HoldersData AllocationIndex Assigned BootID SessionHash AgentMAC AgentIP AgentVersion FormerSessions AgentDone Learned
				Keeps2019 Ticket Doubled ClockOff FirstSeen ReportedAt ReportedTo FirstReport UnaskedSince AgentRequest TaskID Installed
				Monitoring StorageKey FastBootKey Hung Erased Unfinished HalfErased Erasing Begun NextBoot LastBoot EveryBoot WrittenBy
				InstallerDisks NotBooted Protected Netboots Held DiskLoop IDConflict Rival RivalCard Shared Rejected Dismissed DualStack`,
		},
		reflect.TypeFor[Spec](): {moves: "Preset Overrides", adapted: "Settings", stays: "Hostname Tags OSVersion Reinstall"},
		reflect.TypeFor[Settings](): {
			moves:   "Image Profile KeepRoot SSHKeys UserData Names NetworkConfig Mirror FastBoot",
			adapted: "Disk Data Network",
			stays:   "AlsoDisks EraseOthers OldData AllowUnencrypted SkipClear Erase EraseDisks EraseCommand",
		},
		reflect.TypeFor[settings.DataDisks](): {moves: "RAID Filesystem Mount Volumes", adapted: "Disks Count"},
		reflect.TypeFor[settings.NetworkForm](): {
			moves:   "Bond VLAN Static Prefix Gateway DNS Search NetworkOptions DHCP NoMTU NoRoutes",
			adapted: "Cards More",
		},
		reflect.TypeFor[settings.FormNetwork]():    {moves: "Bond VLAN DHCP Label Prefix Gateway NetworkOptions", adapted: "Cards"},
		reflect.TypeFor[settings.NetworkOptions](): {moves: "MTU LinkMTU LACPRate Hash OnLink Metric Routes IPv6"},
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
		OutOfService: new("dead"), BMC: new("10.0.9.1"), BootsBy: new("virtual-media"), Bootloader: new("ipxe"), Region: new("dc9"),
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
}

func TestASpareGetsAnAddressFromTheRangeAtOnce(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored"})
	r.must(r.replacement("m1", "m2"))
	spare := r.machine("m2")
	wantSame(t, "address", r.s.ServedAddress(spare, spare.AgentMAC), "10.9.0.100")
}

func TestASpareIsReinstalledWithTheSameLayout(t *testing.T) {
	t.Parallel()
	r := withSpare(t, Settings{Image: "mirrored", Mirror: true, Disk: "A,B", UserData: "#cloud-config\n# " + mac1 + "\n",
		Data:    []settings.DataDisks{{Disks: "C,D", RAID: "raid1", Mount: "/srv"}},
		Network: &settings.NetworkForm{Cards: []string{strings.ToUpper(mac1)}, VLAN: 7}})
	r.must(r.replacement("m1", "m2"))
	r.reloadSnapshot()
	for _, want := range []Omission{{OmittedDisk, "A,B"}, {OmittedDataDisks, "C,D"}, {OmittedNIC, mac1 + " → 1"}, {StaleInUserData, mac1}} {
		if got := r.machine("m2").Inherited.Omissions; !slices.Contains(got, want) {
			t.Errorf("got the omissions %v, want %v among them", got, want)
		}
	}
	task, err := r.draftOnSpare(Settings{})
	if err != nil || task.Plan == nil {
		t.Fatalf("got %+v and %v, want a plan", task, err)
	}
	wantSame(t, "disks", len(task.Plan.Disks()), 4)
	wantSame(t, "mirror", task.Spec.Mirror, true)
	if got, want := task.Plan.FirstBoot.NetworkConfig, r.machine("m2").AgentMAC; !strings.Contains(got, want) || strings.Contains(got, mac1) {
		t.Errorf("got the network file %s, want only MAC %s in it", got, want)
	}
	wantSame(t, "the old task's disks", r.task("t1").Spec.Data[0].Disks, "C,D")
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
			"protected": func(r *rig, _ *Machine) { r.must(ProtectMachine{MachineID: id, Protected: true}) },
			"in pool":   func(_ *rig, m *Machine) { m.Membership = &Membership{Pool: "lab"} },
			"BMC job":   func(_ *rig, m *Machine) { m.BMCJob = &BMCJob{Stage: JobStaged} },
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
