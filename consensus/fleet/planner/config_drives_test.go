package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestAProvidersDriveIsOverriddenOrALockout(t *testing.T) {
	t.Parallel()
	type server struct {
		inv   *wire.Inventory
		drive *wire.ConfigDrive
		facts *wire.ImageFacts
		set   *settings.Settings
	}
	onLVM := func(s server) { s.facts.Mounts = nil }
	asCD := func(s server) { s.drive.Label, s.inv.SeedDrives = "cidata", []string{"sr0"} }
	const ignored = "configured to ignore it"
	for name, c := range map[string]struct {
		change   func(server)
		says     string
		locksOut bool
	}{
		"config-2":          {change: func(server) {}, says: ignored},
		"a cidata CD":       {change: asCD, says: ignored},
		"XFS":               {change: func(s server) { s.facts.Partitions[1].Filesystem = "xfs" }, says: ignored},
		"only user data":    {change: func(s server) { s.set.SSHKeys, s.set.UserData = nil, "#cloud-config\n{}" }, says: ignored},
		"no keys":           {change: func(s server) { s.set.SSHKeys = nil }},
		"on the OS disk":    {change: func(s server) { s.drive.Disk = s.inv.Disks[0].ID() }},
		"an unknown image":  {change: func(s server) { s.facts.Config = "" }, says: "may use instead"},
		"an older agent":    {change: func(s server) { s.inv.Version = 3 }, says: "would use", locksOut: true},
		"LVM":               {change: onLVM, says: "would use", locksOut: true},
		"LVM, a CD and sda": {change: func(s server) { onLVM(s); asCD(s) }, says: "would use", locksOut: true},
		"LVM, a CD and vda": {change: func(s server) { onLVM(s); asCD(s); s.inv.Disks[0].Name = "vda" }, says: "eject it"},
	} {
		inv, img := twoDisks(), imageWithFacts()
		inv.Version = wire.InventoryVersion
		inv.Host = &wire.Host{Storage: &wire.HostStorage{Root: wire.RootOnOneDisk, RootDisks: []wire.DiskID{inv.Disks[0].ID()},
			ConfigDrives: []wire.ConfigDrive{{Name: "sr0", Label: wire.ConfigDriveLabel}}}}
		img.Facts.Config, img.Facts.Mounts = wire.ConfigCloudInit, []wire.ImageMount{{Partition: 2, Path: "/"}}
		set := settings.Settings{SSHKeys: []string{"ssh-ed25519 AAAA"}}
		c.change(server{&inv, &inv.Host.Storage.ConfigDrives[0], img.Facts, &set})

		p := mustPlan(t, inv, set, img)
		overrides := c.says == ignored
		if (p.FirstBoot.Root != nil) != overrides || (len(finding.Lockouts(p)) > 0) != c.locksOut {
			t.Errorf("%s: got the root %v and the lockouts %q", name, p.FirstBoot.Root, finding.Lockouts(p))
		}
		if !strings.Contains(said(p), c.says) || strings.Contains(said(p), "sr0") != (c.says != "") {
			t.Errorf("%s: the plan says\n%s\nwant %q", name, said(p), c.says)
		}
		if overrides && strings.Contains(strings.Join(p.Warnings, " "), "sr0") {
			t.Errorf("%s: the plan still warns: %q", name, p.Warnings)
		}
	}
}
