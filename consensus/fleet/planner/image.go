package planner

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// explainImage says whether the first-boot settings will reach the image's system, and what the import
// could not check. Ignition and Talos have sentences of their own.
func explainImage(p *wire.Plan, img *planning.Image) {
	f := img.Facts
	if f == nil || f.Version == 0 {
		return
	}
	note := func(format string, args ...any) { p.Notes = append(p.Notes, fmt.Sprintf(format, args...)) }
	warn := func(format string, args ...any) { p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...)) }
	if f.IsSample() {
		note("image %s is for simulated machines; a real one does not boot from it", img.Name)
		return
	}
	const notApplied = "the host name, SSH keys, network settings and user data will not be applied"
	switch {
	case p.Layout.NoSeed && !f.Config.Ignition(): // layOut has said that it gets nothing
	case f.Config == wire.ConfigNone:
		warn("%s to image %s, and it will not report when it is up, because %s; use the publisher's cloud or nocloud image, or build this one with a cloud-init that reads NoCloud",
			notApplied, img.Name, f.ConfigNote)
	case f.Config == wire.ConfigWindows:
		warn("image %s is Windows: %s unless it has cloudbase-init with NoCloudConfigDriveService, which was not checked, and it will not report when it is up; "+
			"put an account and the settings into the image's unattend.xml", img.Name, notApplied)
	case f.Config == "":
		note("not checked: whether image %s applies the host name, SSH keys, network settings and user data (%s); they need a cloud-init that reads NoCloud", img.Name, f.ConfigNote)
	case f.Config == wire.ConfigCloudInit && f.ConfigNote != "":
		warn("not all settings will be applied to image %s: %s; remove that from the image, or use the publisher's cloud image", img.Name, f.ConfigNote)
	case f.ConfigNote != "":
		warn("the machine configuration, host name and network settings may not be applied to image %s: %s", img.Name, f.ConfigNote)
	}
	if f.Config == wire.ConfigCloudInit && !p.Layout.NoSeed {
		note("cloud-init configures the system at its first boot; %s", defaultUserText(f.User))
	}
	if f.Unchecked != "" {
		note("not checked: whether the kernel of image %s has drivers for this machine (%s)", img.Name, f.Unchecked)
	}
}

func defaultUserText(user string) string {
	if user == "" {
		return "the image does not name its default user, who gets the SSH keys"
	}
	return "its default user, who gets the SSH keys, is " + user
}

// withSectorHint adds the way out to a refusal that names a disk whose sectors are not the image's.
func withSectorHint(err error, m *planning.Machine, img *planning.Image) error {
	refused, ok := errors.AsType[*refusal.Error](err)
	if !ok || m.Inventory == nil || img.Sector == 0 {
		return err
	}
	named := func(d wire.Disk) bool { return strings.Contains(refused.Message, otherSectors(d, img)) }
	if !slices.ContainsFunc(m.Inventory.Disks, named) {
		return err
	}
	hinted := *refused
	if img.Sector == 4096 {
		hinted.Message += "; use the ordinary variant of the image, which is made for 512-byte sectors"
		return &hinted
	}
	hinted.Message += "; use an image for 4096-byte sectors (Fedora CoreOS's metal4k, or lpmos image build debian-12 --sector 4096), " +
		"install with a profile, or switch the disk to 512-byte sectors (nvme format, or in its RAID controller)"
	return &hinted
}
