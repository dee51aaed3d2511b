package api_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func gptWith(os string, parts ...wire.Partition) wire.Contents {
	for i := range parts {
		parts[i].Number = i + 1
	}
	return wire.Contents{Table: "gpt", OS: os, Partitions: parts}
}

func TestDisksAreDescribedAsLsblkWould(t *testing.T) {
	t.Parallel()
	esp := wire.Partition{Type: "EFI system", Filesystem: "vfat"}
	for _, c := range []struct {
		disk   wire.Disk
		mounts []wire.Mount
		role   types.DiskRole
		want   string
	}{
		{wire.Disk{}, nil, "blank", "blank"},
		{wire.Disk{Contents: gptWith("unknown Linux", wire.Partition{Filesystem: "ext4", FSLabel: "archive"})},
			[]wire.Mount{{Path: "/srv", Filesystem: "ext4", Partition: 1}}, "data", `ext4 "archive", mounted at /srv`},
		{wire.Disk{Contents: wire.Contents{OS: "unknown Linux", Signatures: []string{"xfs"}}, UUIDs: []wire.VolumeUUIDs{{Label: "backup"}}},
			nil, "data", `xfs "backup"`},
		{wire.Disk{Contents: gptWith("Windows", wire.Partition{Filesystem: "ntfs", FSLabel: "Films"})}, nil, "data", `ntfs "Films"`},
		{wire.Disk{Contents: gptWith("", wire.Partition{}, wire.Partition{})}, nil, "data", "2 partitions with no known filesystem"},
		{wire.Disk{Contents: gptWith("")}, nil, "data", "an empty GPT partition table"},
		{wire.Disk{Contents: wire.Contents{Unreadable: "sector 0"}}, nil, "data", "unreadable: sector 0"},
		{wire.Disk{Contents: gptWith("Debian 12", wire.Partition{Type: "BIOS boot"}, esp, wire.Partition{Filesystem: "luks"})},
			[]wire.Mount{{Path: "/", Filesystem: "ext4", Partition: 3}, {Path: "/var/log", Filesystem: "xfs", Partition: 3}},
			"os", "Debian 12; vfat; luks with ext4, xfs, mounted at / and /var/log"},
		{wire.Disk{Contents: gptWith("unknown Linux", esp, wire.Partition{Filesystem: "lvm2"})}, nil, "os", "unidentified OS; vfat; lvm2"},
		{wire.Disk{Contents: wire.Contents{Table: "mbr", OS: "unknown Linux", Marker: &wire.Marker{}}}, nil, "os", "a previous LPMOS install"},
	} {
		c.disk.Serial = "D1"
		for i := range c.mounts {
			c.mounts[i].Disk = c.disk.ID()
		}
		host := &wire.Host{Storage: &wire.HostStorage{Root: wire.RootOnOneDisk, Mounts: c.mounts}}
		m := &fleet.Machine{Inventory: &wire.Inventory{Disks: []wire.Disk{c.disk}, Host: host}}
		got := view.PlanContents(m, &wire.Plan{Erase: wire.PlanDisk{DiskID: c.disk.ID(), Contents: c.disk.Contents}})[0]
		if got.Text != c.want || got.Role != c.role {
			t.Errorf("got %s %q, want %s %q", got.Role, got.Text, c.role, c.want)
		}
	}
}

// netbootThreeDisks has machine i report a disk OS{i}, a smaller blank one, a still smaller one with data, and a CD.
func (r batchRack) netbootThreeDisks(i int, boot string, onOS wire.Contents) {
	mac := fmt.Sprintf("52:54:00:07:00:%02x", i)
	archive := gptWith("unknown Linux", wire.Partition{Filesystem: "ext4", FSLabel: "archive"})
	r.propose(fleet.ReportMachine{NewID: fmt.Sprint("m", i), BootID: boot, SessionHash: fmt.Sprint(boot, i), MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, System: wire.System{Serial: fmt.Sprint("SER", i)}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		Disks: []wire.Disk{
			{Serial: fmt.Sprint("OS", i), SizeBytes: 30 << 30, Contents: onOS},
			{Serial: fmt.Sprint("SPARE", i), SizeBytes: 20 << 30},
			{Serial: fmt.Sprint("DATA", i), SizeBytes: 10 << 30, Contents: archive},
			{Serial: fmt.Sprint("CD", i), SizeBytes: 1 << 20, ReadOnly: true, Removable: true},
		}}})
}

func TestUserDataThatFormatsDisksPutsWritableDisksAtRisk(t *testing.T) {
	r := newBatchRack(t, 0)
	r.netbootThreeDisks(1, "first", wire.Contents{})
	const warning = "user data, fs_setup: the installed OS partitions or formats disks"
	const plain, formats = `"settings":{"disk":"OS1"}`, `"settings":{"disk":"OS1","user_data":"#cloud-config\nfs_setup: [{device: /dev/sdb}]\n"}`
	r.ask("POST /batches/plan", `{"select":"ser",`+plain+`}`, 200, `"untouched":[`, `"contents_text":"ext4 \"archive\""`, "!at_risk", "!"+warning)
	r.ask("POST /batches/plan", `{"select":"ser",`+formats+`}`, 200, `"untouched":[{"id":"CD1"`, `"at_risk":[{"id":"DATA1"`, warning)
	r.ask("POST /plan", `{"machine_id":"m1",`+formats+`}`, 200, `"others_at_risk":true`, `"role":"data","text":"ext4 \"archive\""`, warning)
	r.ask("POST /tasks", `{"machine_id":"m1",`+formats+`}`, 201, `"others_at_risk":true`, `"role":"data","text":"ext4 \"archive\""`, warning)
}

// installOn installs the image debian-13 on the disk OS{i}.
func (r batchRack) installOn(i int, userData string) {
	id, session := fmt.Sprint("m", i), fmt.Sprint("first", i)
	r.propose(fleet.PutImage{Image: apitest.ReadyImage()})
	request := types.TaskRequest{MachineID: id, Settings: fleet.Settings{Image: "debian-13", Disk: "largest", UserData: userData}}
	var task types.Task
	if err := json.Unmarshal(r.ask("POST /tasks", request, 201), &task); err != nil {
		r.Fatal(err)
	}
	r.ask("PUT /tasks/"+task.ID+"/approve", types.Decision{Approved: true, PlanHash: task.PlanHash}, 200)
	r.propose(fleet.StartInstall{TaskID: task.ID, Generation: task.Generation, PlanHash: task.PlanHash, SessionHash: session})
	progress := wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task.ID, Generation: task.Generation, Progress: progress}}})
	r.propose(fleet.FinishInstall{TaskID: task.ID, Generation: task.Generation, SessionHash: session})
}

func TestOwnSettingsMoveInstalledAndNewMachinesToAnImage(t *testing.T) {
	r := newBatchRack(t, 0)
	r.netbootThreeDisks(1, "first", wire.Contents{})
	r.installOn(1, "#cloud-config\npackages: [own]\n")
	r.netboot(2, "gpt") // a new machine, whose only disk holds something
	r.propose(fleet.PutImage{Image: fleet.Image{Name: "next", Digest: strings.Repeat("b", 64), SizeBytes: 1 << 20}})
	r.ask("PUT /presets/base", `{"default":true,"user_data":"#cloud-config\npackages: [base]\n"}`, 200)

	r.ask("POST /batches/settings", `{"machines":["m1"]}`, 200, `"image":"debian-13"`, "packages: [own]", "!differing")
	r.ask("POST /batches/settings", wholeRack, 200, `"differing":["image","disk","user_data"]`, "!packages")
	r.as("vera", people.Viewer).ask("POST /batches/settings", wholeRack, 403, "!packages")
	r.ask("POST /batches/plan", `{"select":"ser","own_settings":true,"restart":true}`, 200, "machine ser2 has no image yet")
	r.ask("POST /plan", `{"target_mac":"52:54:00:09:09:09","own_settings":true}`, 400, "own_settings")

	// Without its disk rule, a plain install would take the smaller blank disk.
	asked := types.BatchRequest{Selection: types.Selection{Select: "ser"}, OwnSettings: true, Restart: true,
		Settings: fleet.Settings{Image: "next"}, Without: []string{"disk"}}
	single := types.TaskRequest{MachineID: "m1", OwnSettings: true, Restart: true, Settings: asked.Settings, Without: asked.Without}
	r.ask("POST /plan", single, 200, `"erase":{"serial":"OS1"`, `"name":"next"`, "packages: [own]")
	var review types.Review
	if err := json.Unmarshal(r.ask("POST /batches/plan", asked, 200, "!problem"), &review); err != nil {
		t.Fatal(err)
	}
	r.ask("POST /batches", types.NewBatch{OwnSettings: true, Settings: asked.Settings, Without: asked.Without,
		BatchApproval: types.ApprovalOf(review.Machines)}, 201, `"total":2`, "!left_out")
	var got []string
	r.node.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			task := st.OpenTask(m)
			packages := strings.Fields(task.Spec.UserData)[2]
			got = append(got, fmt.Sprint(task.Spec.Image, " ", task.Plan.Erase, " ", packages, " ", task.Spec.Reinstall != nil))
		}
	})
	want := []string{"next OS1 [own] true", "next DISK2 [base] false"}
	if !slices.Equal(got, want) {
		t.Errorf("the tasks are %q, want %q", got, want)
	}
}

func TestOwnSettingsReplaceAnotherOSOnTheOSDiskButNoData(t *testing.T) {
	r := newBatchRack(t, 0)
	r.netbootThreeDisks(1, "first", wire.Contents{})
	r.installOn(1, "")
	const again = `{"machine_id":"m1","own_settings":true,"without":["disk"]}`
	r.netbootThreeDisks(1, "second", gptWith("Ubuntu 24.04", wire.Partition{Filesystem: "ext4"}))
	r.ask("POST /plan", again, 200, `"erase":{"serial":"OS1"`)
	r.netbootThreeDisks(1, "third", gptWith("unknown Linux", wire.Partition{Filesystem: "xfs", FSLabel: "db"}))
	r.ask("POST /plan", again, 200, `"erase":{"serial":"SPARE1"`)
}
