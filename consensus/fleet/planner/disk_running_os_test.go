package planner

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// surveyed returns a machine whose / is on the disks of root. A and B hold filesystem, C is a smaller data disk at
// /srv, and D is blank.
func surveyed(layout wire.RootLayout, root, filesystem string) *planning.Machine {
	storage := &wire.HostStorage{Root: layout}
	inv := &wire.Inventory{Version: wire.InventoryVersion, Host: &wire.Host{Storage: storage}}
	for _, serial := range []string{"A", "B", "C", "D"} {
		d := wire.Disk{Name: "sd" + strings.ToLower(serial), Serial: serial, SizeBytes: 960e9, LogicalSector: 512}
		switch serial {
		case "A", "B":
			d.Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 1, Type: "EFI system"}, {Number: 2, Filesystem: filesystem}}}
		case "C":
			d.SizeBytes = 480e9
			d.Contents.Signatures = []string{"ext4"}
			storage.Mounts = append(storage.Mounts, wire.Mount{Path: "/srv", Filesystem: "ext4", Disk: d.ID()})
		}
		if filesystem == "md" && d.Contents.Table != "" {
			d.Arrays = []wire.ArrayPart{{Kind: "md", Array: "root", Member: serial, Members: 2}}
		}
		if strings.Contains(root, serial) {
			storage.RootDisks = append(storage.RootDisks, d.ID())
		}
		inv.Disks = append(inv.Disks, d)
	}
	return &planning.Machine{ID: "m1", Name: "web", Inventory: inv}
}

func mirrorReady() *planning.Image {
	return &planning.Image{Name: "debian", Digest: "ab", SizeBytes: 2e9, Facts: &wire.ImageFacts{Table: "gpt", Config: wire.ConfigCloudInit, MirrorReady: true,
		Partitions: []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: 1 << 30, Filesystem: "ext4"}}, Mounts: []wire.ImageMount{{Partition: 1, Path: "/"}}}}
}

func TestAnInstallOverSSHReplacesTheRunningOS(t *testing.T) {
	t.Parallel()
	mirror := func() *planning.Machine { return surveyed(wire.RootMirrored, "AB", "md") }
	changed := func(m *planning.Machine, change func(*wire.HostStorage, []wire.Disk)) *planning.Machine {
		change(m.Inventory.HostStorage(), m.Inventory.Disks)
		return m
	}
	watched := []string{"breaks_volumes", "erases_mounts", "redundancy_dropped", "running_half_stays", "running_os_stays", "uses_spanning"}
	for name, c := range map[string]struct {
		machine *planning.Machine
		set     settings.Settings
		want    string // the erased disks and the warnings, or the refusal
	}{
		"LUKS beside another LUKS":  {surveyed(wire.RootOnOneDisk, "B", "luks"), settings.Settings{}, "B"},
		"a mirror is asked for":     {surveyed(wire.RootOnOneDisk, "B", "ext4"), settings.Settings{Mirror: true}, "B D"},
		"a mirror stays one":        {mirror(), settings.Settings{Mirror: true}, "A B"},
		"a mirror without the flag": {mirror(), settings.Settings{}, "refused: root_is_mirrored"},
		"a mirror with all erased":  {mirror(), settings.Settings{EraseOthers: wire.EraseQuick}, "refused: root_is_mirrored"},
		"half of a mirror":          {mirror(), settings.Settings{Disk: "A"}, "A redundancy_dropped running_half_stays uses_spanning"},
		"a rule keeps its meaning":  {mirror(), settings.Settings{Disk: "smallest"}, "C erases_mounts redundancy_dropped running_os_stays"},
		"a stripe":                  {surveyed(wire.RootSpanned, "AB", "md"), settings.Settings{Mirror: true}, "refused: root_spans_disks"},
		"half of a stripe":          {surveyed(wire.RootSpanned, "AB", "md"), settings.Settings{Disk: "A"}, "A breaks_volumes uses_spanning"},
		"an inactive array":         {surveyed(wire.RootOnOneDisk, "A", "md"), settings.Settings{}, "refused: root_spans_disks"},
		"an unknown root":           {surveyed(wire.RootUnknown, "", "ext4"), settings.Settings{}, "refused: root_not_resolved"},
		"a rescue system":           {surveyed(wire.RootOnNoDisk, "", "md"), settings.Settings{}, "D"},
		"a group with the data disk": {changed(surveyed(wire.RootOnOneDisk, "A", "luks"), func(s *wire.HostStorage, disks []wire.Disk) {
			s.Dependents = []wire.DiskID{disks[2].ID()}
		}), settings.Settings{}, "refused: root_spans_disks"},
		"data beside the root": {changed(surveyed(wire.RootOnOneDisk, "A", "ext4"), func(s *wire.HostStorage, disks []wire.Disk) {
			s.Mounts = append(s.Mounts, wire.Mount{Path: "/home", Disk: disks[0].ID(), Partition: 3})
		}), settings.Settings{}, "A erases_mounts"},
		"no blank disk for a mirror": {changed(surveyed(wire.RootOnOneDisk, "A", "ext4"), func(_ *wire.HostStorage, disks []wire.Disk) {
			disks[3].Contents = disks[2].Contents
		}), settings.Settings{Mirror: true}, "refused: one_disk_for_mirror"},
		"a root that is too small": {changed(surveyed(wire.RootOnOneDisk, "A", "ext4"), func(s *wire.HostStorage, disks []wire.Disk) {
			disks[0].SizeBytes = 1e9
			s.RootDisks[0] = disks[0].ID()
		}), settings.Settings{}, "refused: disk_unfit_for_system"},
	} {
		t.Run(name, func(t *testing.T) {
			c.set.Image = "debian"
			p, err := Make(planning.Input{Machine: c.machine, Settings: c.set, Image: mirrorReady()})
			got := p.DiskNames()
			for _, kind := range watched {
				if slices.ContainsFunc(p.Findings, func(f wire.Finding) bool { return f.Kind == kind }) {
					got = append(got, kind)
				}
			}
			if refused, isRefused := errors.AsType[*refusal.Error](err); isRefused {
				got = []string{"refused:", refused.Finding.Kind}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %v (%v), want %s", got, err, c.want)
			}
		})
	}
}

func TestARefusalSaysWhatToType(t *testing.T) {
	t.Parallel()
	m := surveyed(wire.RootOnNoDisk, "", "md")
	m.Inventory.Disks = m.Inventory.Disks[:3]
	_, err := Make(planning.Input{Machine: m, Settings: settings.Settings{Image: "debian"}, Image: mirrorReady()})
	refused, isRefused := errors.AsType[*refusal.Error](err)
	if !isRefused || !finding.MirrorWouldHelp(*refused.Finding) {
		t.Fatalf("got %v, want a refusal that points to a mirror", err)
	}
	for _, want := range []string{"--disk A (sda 960 GB, contains an OS)", "--disk C (sdc 480 GB, contains DATA)", "add --mirror"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want %q in it", err, want)
		}
	}
}
