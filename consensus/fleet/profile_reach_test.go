package fleet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// The lines by which the planner knows each installer.
const (
	ubuntuAnswers  = "autoinstall:\n  early-commands: [use {{disk}}]\n"
	debianAnswers  = "d-i partman-auto/disk string {{disk}}\nd-i partman-md/device_remove_md boolean true\n"
	shieldAnswers  = debianAnswers + "echo >/bin/parted_devices\n"
	hidingAnswers  = "ignoredisk --only-use={{disk}}\nclearpart --all\n"
	drivesAnswers  = "clearpart --all --drives={{disk}}\n"
	proxmoxAnswers = "[disk-setup]\nfilesystem = \"ext4\"\nfilter.{{disk_key}} = \"{{disk_id}}\"\n"
)

// storageDisk has one partition for each part: a wire.Group, a wire.ArrayPart, or the signature of something else.
func storageDisk(serial string, parts ...any) wire.Disk {
	d := wire.Disk{Name: "sd" + strings.ToLower(serial), Serial: serial, WWN: fmt.Sprintf("naa.5000c500000000%x", serial), SizeBytes: 500 * gb}
	d.Contents.Table = "gpt"
	for _, part := range parts {
		var kind string
		switch part := part.(type) {
		case wire.Group:
			d.Groups = append(d.Groups, part)
			if part.Array != "" {
				continue
			}
			kind = part.Kind
		case wire.ArrayPart:
			d.Arrays = append(d.Arrays, part)
			kind = part.Kind
		case string:
			kind = part
		}
		d.Contents.Partitions = append(d.Contents.Partitions, wire.Partition{Number: len(d.Contents.Partitions) + 1, Filesystem: kind})
	}
	return d
}

func volumeGroup(id, name string, volumes int) wire.Group {
	return wire.Group{Kind: "lvm2", ID: id, Name: name, Volumes: volumes}
}

func onArray(g wire.Group, array string) wire.Group {
	g.Array = array
	return g
}

func mdMember(array string) wire.ArrayPart {
	return wire.ArrayPart{Kind: "md", Array: array, Members: 2}
}

// verdictOn returns the disks that an install on disk A lists, or the reason why it is refused.
func verdictOn(t *testing.T, profile PutProfile, set Settings, disks ...wire.Disk) string {
	t.Helper()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, profile, currentReport("boot-1", disks...))
	set.Profile = profile.Profile.Name
	set.Disk = "A"
	plan, err := r.s.MakePlan(r.machine("m1"), SpecOf(set), nil)
	if err == nil {
		return strings.Join(plan.DiskNames(), " ")
	}
	refusal, isRefusal := errors.AsType[*Error](err)
	switch {
	case !isRefusal || refusal.Finding == nil:
		return err.Error()
	case len(refusal.Finding.Because) > 0:
		return refusal.Finding.Because[0].Kind
	}
	return refusal.Finding.Kind
}

func TestWhatEachInstallerDoesToOtherDisks(t *testing.T) {
	t.Parallel()
	const group, member, namesakes = "installer_stops_at_group", "installer_stops_at_member", "installer_stops_at_namesakes"
	const renames, unknownName, firmware = "installer_renames_group", "installer_may_rename_group", "installer_hides_raid_member"
	wide, own, ceph := volumeGroup("1", "wide", 2), volumeGroup("2", "own", 1), volumeGroup("3", "ceph-3", 1)
	unread := wire.Group{Kind: "lvm2", Array: "x"} // what an agent reports of md or bcache inside an array
	installers := []string{ubuntuAnswers, shieldAnswers, hidingAnswers, drivesAnswers, proxmoxAnswers}
	for name, c := range map[string]struct {
		disks []wire.Disk
		want  []string // for each of the installers
	}{
		"a mirror": {[]wire.Disk{storageDisk("A", mdMember("x")), storageDisk("B", mdMember("x")), storageDisk("C", mdMember("y"))},
			[]string{"A B", "A B", member, "A B", "A B"}},
		"a shared group": {[]wire.Disk{storageDisk("A", wide), storageDisk("B", wide), storageDisk("C", ceph)},
			[]string{"A B", group, member, "A B", "A"}},
		"a group that lacks a disk": {[]wire.Disk{storageDisk("A", wide), storageDisk("C", ceph)},
			[]string{"A", group, "A", "A", "A"}},
		"a group on two partitions": {[]wire.Disk{storageDisk("A", wide, wide), storageDisk("C", ceph)},
			[]string{"A", "A", "A", "A", "A"}},
		"unrelated groups": {[]wire.Disk{storageDisk("A", own), storageDisk("B", wide), storageDisk("C", wide), storageDisk("D", ceph)},
			[]string{"A", "A", "A", "A", "A"}},
		"a group beside the mirror": {[]wire.Disk{storageDisk("A", mdMember("x")), storageDisk("B", mdMember("x"), wide), storageDisk("C", wide)},
			[]string{"A B", "A B", member, "A B", "A B"}},
		"a group on the mirror": {[]wire.Disk{storageDisk("A", mdMember("x"), onArray(own, "x")), storageDisk("B", mdMember("x"), onArray(own, "x"))},
			[]string{"A B", "A B", member, "A B", "A B"}},
		"a group on two striped arrays": {[]wire.Disk{storageDisk("A", mdMember("x")), storageDisk("B", mdMember("x"), onArray(wide, "x")),
			storageDisk("C", mdMember("y")), storageDisk("D", mdMember("y"), onArray(wide, "y"))},
			[]string{"A B C D", group, member, "A B C D", "A B"}},
		"groups that an older agent has not identified": {[]wire.Disk{storageDisk("A", "lvm2"), storageDisk("B", "lvm2"), storageDisk("C", ceph)},
			[]string{"A B", group, member, "A B", unknownName}},
		"two groups of one name": {[]wire.Disk{storageDisk("A", own), storageDisk("B", volumeGroup("4", "own", 1))},
			[]string{"A", "A", namesakes, namesakes, "A"}},
		"Proxmox on the other disk": {[]wire.Disk{storageDisk("A"), storageDisk("B", volumeGroup("5", "pve", 1))},
			[]string{"A", "A", "A", "A", renames}},
		"Proxmox on this disk": {[]wire.Disk{storageDisk("A", volumeGroup("5", "pve", 1)), storageDisk("B", ceph)},
			[]string{"A", "A", "A", "A", "A"}},
		"a cache": {[]wire.Disk{storageDisk("A", "bcache"), storageDisk("B", "bcache"), storageDisk("C", "xfs")},
			[]string{"A B", "A", "A", "A", "A"}},
		"a group on a cached disk and another": {[]wire.Disk{storageDisk("A", "bcache"), storageDisk("B", "bcache"), storageDisk("C", wide), storageDisk("D", ceph)},
			[]string{"A B C", "A", "A", "A", "A"}},
		"a group on this disk and a cached one": {[]wire.Disk{storageDisk("A", wide), storageDisk("B", "bcache"), storageDisk("D", ceph)},
			[]string{"A B", group, "A", "A", "A"}},
		"a whole group beside a cache": {[]wire.Disk{storageDisk("A", "bcache"), storageDisk("B", wide), storageDisk("C", wide)},
			[]string{"A", "A", "A", "A", "A"}},
		"an array on an array and a disk": {[]wire.Disk{storageDisk("A", mdMember("x"), unread), storageDisk("B", mdMember("x"), unread),
			storageDisk("C", mdMember("y")), storageDisk("D", ceph)},
			[]string{"A B C", group, member, "A B C", "A B C"}},
		"a cached array": {[]wire.Disk{storageDisk("A", "bcache"), storageDisk("B", mdMember("x"), unread), storageDisk("C", mdMember("x"), unread)},
			[]string{"A B C", "A", "A", "A", "installer_may_rename_nested"}},
		"firmware RAID": {[]wire.Disk{storageDisk("A", "isw-raid"), storageDisk("B", "isw-raid")},
			[]string{firmware, "A B", firmware, firmware, "A B"}},
	} {
		for i, answers := range installers {
			if got := verdictOn(t, kickstartProfile(answers), Settings{}, c.disks...); got != c.want[i] {
				t.Errorf("%s, with %.25q: got %q, want %q", name, answers, got, c.want[i])
			}
		}
	}
}

func TestPartmanMustNotRescanAKeptDisk(t *testing.T) {
	t.Parallel()
	own, data, otherOS := volumeGroup("1", "own", 1), storageDisk("C", volumeGroup("2", "data", 1)), storageDisk("C", "vfat")
	otherOS.Contents.Partitions[0].Type = "EFI system"
	for name, c := range map[string]struct {
		given, kept wire.Disk
		isRefused   bool
	}{
		"an array beside a group": {storageDisk("A", mdMember("x")), data, true},
		"an array beside an ESP":  {storageDisk("A", mdMember("x")), otherOS, true},
		"a group beside an ESP":   {storageDisk("A", own), otherOS, true},
		"a group beside a group":  {storageDisk("A", own), data, false},
		"ext4 beside an ESP":      {storageDisk("A", "ext4"), otherOS, false},
	} {
		got := verdictOn(t, kickstartProfile(debianAnswers), Settings{}, c.given, c.kept)
		wantSame(t, name+": is refused", got == "installer_rescans", c.isRefused)
		wantSame(t, name+": with the other disks hidden", verdictOn(t, kickstartProfile(shieldAnswers), Settings{}, c.given, c.kept), "A")
	}
}

func TestProxmoxOnZFSRenamesOnlyAPool(t *testing.T) {
	t.Parallel()
	profile := kickstartProfile(strings.Replace(proxmoxAnswers, "ext4", "zfs", 1))
	for want, kept := range map[string]wire.Group{
		"A":                       volumeGroup("1", "pve", 1),
		"installer_renames_group": {Kind: "zfs", ID: "1", Name: "rpool"},
	} {
		if got := verdictOn(t, profile, Settings{}, storageDisk("A"), storageDisk("B", kept)); got != want {
			t.Errorf("beside %s: got %q, want %q", kept.Name, got, want)
		}
	}
}

// withUnread has the answer file that the installer reads, and another that nothing refers to.
func withUnread(read, unread string) PutProfile {
	put := kickstartProfile(read)
	put.Profile.Answers = append(put.Profile.Answers, AnswerFile{Name: "unread.cfg", Text: unread})
	return put
}

func TestOnlyTheAnswersThatAnInstallerReadsCanPromiseAnything(t *testing.T) {
	t.Parallel()
	keys, second := Settings{SSHKeys: []string{installerKey}}, Settings{AlsoDisks: []string{"B"}}
	for name, c := range map[string]struct {
		read, unread string
		set          Settings
		want         string
	}{
		"a limit":                      {"clearpart --all\npart / --ondisk={{disk}}", hidingAnswers, Settings{}, "A B"},
		"the disk":                     {"autopart", hidingAnswers, Settings{}, "A B"},
		"a dangerous command":          {hidingAnswers, "clearpart --all", Settings{}, "A B"},
		"a command that limits itself": {drivesAnswers, hidingAnswers, Settings{}, "A"},
		"keys":                         {hidingAnswers, "{{keys}}", keys, "variable_is_unread"},
		"the key itself":               {hidingAnswers, installerKey, keys, "installer_lacks_variable"},
		"no second disk":               {hidingAnswers, "", second, "installer_lacks_variable"},
		"a second disk":                {hidingAnswers + "part /var --ondisk={{disk2}}", "", second, "A B"},
		"a second disk that is unread": {hidingAnswers, "{{disk2}}", second, "variable_is_unread"},
		"a second disk in a comment":   {hidingAnswers + "# {{disk2}}", "", Settings{}, "installer_skips_disk"},
		"only a third disk":            {hidingAnswers + "{{disk3}}", "", Settings{}, "installer_skips_disk"},
	} {
		if got := verdictOn(t, withUnread(c.read, c.unread), c.set, storageDisk("A"), storageDisk("B", "xfs")); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func bareInstallerTask(id string) CreateTask {
	return CreateTask{ID: id, TargetMAC: mac1, PhoneToken: "token-" + id, Spec: SpecOf(Settings{Profile: "ks"})}
}

func TestNobodyWaitsForAReportThatOnlyAnUnreadFileAsksFor(t *testing.T) {
	t.Parallel()
	r := newInstallerRig(t, hidingAnswers)
	r.must(withUnread(hidingAnswers+"# curl {{up}}\n", "curl {{up}}"))
	r.handOver(bareInstallerTask("t1"))
	r.wantStatus("t1", wire.StatusCompleted)
	if r.s.CheckRolls(r.machine("m1"), r.task("t1")) == nil {
		t.Error("a rollout takes the profile, want a refusal")
	}
}

func TestNoOSIsRecordedOnADiskThatTheInstallerWasNotGiven(t *testing.T) {
	t.Parallel()
	r := newInstallerRig(t, "install --firstdisk\ncurl {{up}}\n")
	r.handOver(bareInstallerTask("t1"))
	r.must(ReportUp{PhoneToken: "token-t1"})
	m := r.machine("m1")
	hasOS := slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return d.Contents.OS != "" })
	if m.Installed.Disk.Known() || len(m.InstallerDisks) > 0 || hasOS {
		t.Errorf("got the OS on %q and %v, and disks %+v; want it on none", m.Installed.Disk, m.InstallerDisks, m.Inventory.Disks)
	}
	if slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return d.Contents.Blank() }) {
		t.Errorf("got disks %+v, want none that still counts as blank", m.Inventory.Disks)
	}
	r.bootsAt(BootLocal)
	if unread := m.UnreadInstallerDisks(r.task("t1").Plan); len(unread) != 2 {
		t.Errorf("got %v as the disks that may have changed, want both", unread)
	}

	earlier := withDebian(sda())
	earlier.Contents.Marker = &wire.Marker{MachineID: "m1", TaskID: "earlier", Generation: 1}
	r.must(report("boot-2", earlier, dataDisk()))
	oldOS, _ := planner.Losses(r.machine("m1").ForPlanner(), r.task("t1").Plan)
	if len(oldOS) > 0 {
		t.Errorf("got %v as the old OS, which a reinstall would erase unasked", oldOS)
	}
}

// forgetfulPlanner knows nothing of volume groups, like that of 0.10.0.
type forgetfulPlanner struct{ CurrentPlanner }

func (p forgetfulPlanner) Make(in planning.Input) (wire.Plan, error) {
	profile := *in.Profile
	profile.Templates = []string{"{{disk}}"}
	in.Profile = &profile
	return p.CurrentPlanner.Make(in)
}

func TestAnApprovalOfAnOlderPlannerDoesNotCoverAnotherDisk(t *testing.T) {
	t.Parallel()
	wide := volumeGroup("1", "wide", 2)
	for _, answers := range []string{ubuntuAnswers, debianAnswers} {
		r := newRig(t)
		r.must(RaiseLevel{Level: Level}, PutCluster{Cluster{ID: "c"}}, kickstartProfile(answers))
		r.must(report("boot-1", storageDisk("A", wide), storageDisk("B", wide)))
		task := bareInstallerTask("t1")
		task.Spec.Disk = "A"
		r.planner = forgetfulPlanner{}
		r.must(task)
		r.must(r.approveErase("t1"))
		r.wantStatus("t1", wire.StatusApproved)

		r.planner = CurrentPlanner{}
		r.must(report("boot-1", storageDisk("A", wide), storageDisk("B", wide)))
		if got := r.task("t1"); got.Status == wire.StatusApproved {
			t.Errorf("%.25q: the task is still approved for %v", answers, got.Plan.DiskNames())
		}
	}
}

func TestAProfileForAnotherCPUIsRefused(t *testing.T) {
	t.Parallel()
	r := newInstallerRig(t, boundKickstart)
	r.must(func() ReportMachine {
		b := report("boot-2", sda())
		b.Inventory.CPU.Arch = "arm64"
		return b
	}())
	digest := r.s.Profile("ks").Digest
	for _, c := range []struct {
		digest, arch string
		isRefused    bool
	}{{"of another version", "amd64", false}, {digest, "amd64", true}, {digest, "arm64", false}} {
		r.must(DescribeProfile{Name: "ks", Digest: c.digest, Arch: c.arch})
		_, planErr := r.s.MakePlan(r.machine("m1"), installerTask("t1").Spec, nil)
		_, bootErr := r.s.CheckBoot(r.machine("m1"), "ks")
		if (planErr != nil) != c.isRefused || (bootErr != nil) != c.isRefused {
			t.Errorf("%+v: got errors %v and %v", c, planErr, bootErr)
		}
	}
	again := kickstartProfile(boundKickstart)
	again.Profile.Arch = "arm64"
	r.must(again)
	if got := r.s.Profile("ks").Digest; got != digest {
		t.Errorf("got digest %s with an architecture, want %s as without one", got, digest)
	}
}

func TestAnInstallerGetsTheNameOfADiskWithoutAWWN(t *testing.T) {
	t.Parallel()
	disk := sda()
	disk.WWN = ""
	disk.Path = "pci-0000:00:1f.2-ata-2"
	r := newInstallerRig(t, "{{disk}} {{disk_key}}={{disk_id}} {{up}}")
	r.must(report("boot-1", disk), bareInstallerTask("t1"))
	r.must(r.approveErase("t1"), report("boot-1", disk))
	r.must(r.takeInstaller("t1"))
	got, err := r.kickstartOf("token-t1")
	if want := "/dev/disk/by-path/" + disk.Path + " ID_PATH=" + disk.Path + ".0 "; !strings.HasPrefix(got, want) {
		t.Errorf("got %q and error %v, want %q", got, err, want)
	}
}
