package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// withKickstart is a rig with the profile d-i and a machine with a blank disk, two data disks and a virtual CD.
func withKickstart(t *testing.T, kickstart string) (*rig, []wire.Disk) {
	disks := []wire.Disk{
		sda(),
		{Name: "sdb", Serial: "ARCHIVE", SizeBytes: 4000 * gb, Contents: wire.Contents{Table: "mbr", Partitions: []wire.Partition{{Number: 1, Filesystem: "xfs"}}}},
		{Name: "sdc", Serial: "RAWDB", SizeBytes: 8000 * gb, Contents: wire.Contents{Signatures: []string{wire.UnknownData}}},
		{Name: "sdz", Serial: "CD", SizeBytes: gb, ReadOnly: true, Removable: true, Contents: wire.Contents{Signatures: []string{"iso9660"}}},
	}
	profile := installer()
	profile.Profile.Answers[0].Text = kickstart
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, profile, currentReport("boot-1", disks...))
	return r, disks
}

func TestAProfilesPlanHasEveryDiskThatItMayErase(t *testing.T) {
	t.Parallel()
	for kickstart, want := range map[string]struct {
		erased []string
		kept   int
	}{
		"zerombr\nclearpart --all\nautopart\n":                       {[]string{"DISK-A", "ARCHIVE", "RAWDB"}, 0},
		"clearpart --all\npart / --ondisk={{disk}}\n":                {[]string{"DISK-A", "ARCHIVE", "RAWDB"}, 0},
		"zerombr\nclearpart --all --drives={{disk}}\n":               {[]string{"DISK-A", "RAWDB"}, 2},
		"ignoredisk --only-use={{disk}}\nzerombr\nclearpart --all\n": {[]string{"DISK-A"}, 3},
	} {
		r, _ := withKickstart(t, kickstart)
		plan, err := r.s.BootPlan(r.machine("m1"), r.s.Profile("d-i"), &NextBoot{})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(plan.DiskNames(), want.erased) || len(plan.Untouched) != want.kept {
			t.Errorf("%q erases %v and keeps %d, want %v and %d", kickstart, plan.DiskNames(), len(plan.Untouched), want.erased, want.kept)
		}
	}
}

func TestAnUnboundProfileNeedsEverySerialAndClaimsNoDataDisk(t *testing.T) {
	t.Parallel()
	r, disks := withKickstart(t, "clearpart --all\n")
	boot := r.askErase("ann")
	boot.Approve.ConfirmSerial = "HIVE"
	r.refused(Invalid, boot)
	boot.Approve.ConfirmSerial = "HIVE,AWDB"
	r.must(boot, currentReport("boot-2", disks...), TakeBoot{MAC: mac1, ID: "b1"})

	// The installer has spared the data disk. A reinstall must not take it for the old OS.
	disks[0] = withDebian(disks[0])
	r.must(currentReport("boot-3", disks...))
	got := planner.RoleOf(r.machine("m1").ForPlanner(), disks[1])
	if got != planner.RoleData {
		t.Errorf("the spared disk has the role %q, want %q", got, planner.RoleData)
	}
}

func TestAPreseedThatRemovesArraysNeedsEveryMemberApproved(t *testing.T) {
	t.Parallel()
	const bound = "d-i partman-auto/disk string {{disk}}\n"
	const removes = bound + "d-i\tpartman-md/device_remove_md  boolean true\n"
	member := func(serial string, arrays ...string) wire.Disk {
		d := wire.Disk{Name: "vd" + strings.ToLower(serial), Serial: serial, WWN: fmt.Sprintf("naa.5000c500000000%x", serial), SizeBytes: 500 * gb}
		d.Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 1, Filesystem: "md"}}}
		for _, array := range arrays {
			d.Arrays = append(d.Arrays, wire.ArrayPart{Kind: "md", Array: array, Member: serial, Members: 2})
		}
		return d
	}
	disks := []wire.Disk{sda(), member("A", "boot", "root"), member("B", "boot"), member("C", "root", "data"), member("D", "data")}
	for name, c := range map[string]struct {
		preseed, chosen string
		more            []wire.Disk
		erased          []string
	}{
		"a member of two arrays": {removes, "A", nil, []string{"A", "B", "C"}},
		"no member":              {removes, "DISK-A", nil, []string{"DISK-A"}},
		"an unidentified array":  {removes, "D", []wire.Disk{member("E")}, []string{"D", "C", "E"}},
		"set by a script":        {bound + "d-i partman/early_command string debconf-set partman-md/device_remove_md true", "B", nil, []string{"B", "A"}},
		"declined":               {bound + "d-i partman-md/device_remove_md boolean false\n", "A", nil, []string{"A"}},
		"in a comment":           {bound + "#d-i partman-md/device_remove_md boolean true\n", "A", nil, []string{"A"}},
	} {
		profile := installer()
		profile.Profile.Answers[0].Text = c.preseed
		r := newRig(t)
		r.must(RaiseLevel{Level: Level}, profile, currentReport("boot-1", slices.Concat(disks, c.more)...))
		plan, err := r.s.BootPlan(r.machine("m1"), r.s.Profile("d-i"), &NextBoot{Disk: c.chosen})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		warns := slices.ContainsFunc(plan.Findings, func(f wire.Finding) bool { return f.Kind == "profile_removes_arrays" })
		if !slices.Equal(plan.DiskNames(), c.erased) || warns != (len(c.erased) > 1) {
			t.Errorf("%s: erases %v, want %v; warnings: %q", name, plan.DiskNames(), c.erased, plan.Warnings)
		}
	}
}
