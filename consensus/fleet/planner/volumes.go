package planner

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// growVolumes has a root on LVM follow its partition, or says that it does not.
func growVolumes(p *wire.Plan, m *planning.Machine, img *planning.Image) {
	f := img.Facts
	if p.Layout.Grow == nil || !rootOnLVM(f) {
		return
	}
	why := ""
	switch {
	case p.Layout.NoSeed:
		why = "the image has no room for first-boot data; run pvresize and lvextend -r on the system"
	case f.Config != wire.ConfigCloudInit && f.Config != "":
		why = "the image has no cloud-init that would grow them; run pvresize and lvextend -r on the system"
	case m.OldAgentWaits:
		why = "the agent that has been waiting since before the upgrade cannot have them grown; netboot the machine again"
	}
	if why != "" {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the root of image %s is on LVM, and its volumes keep their size: %s", img.Name, why))
		return
	}
	p.Layout.GrowVolumes = true
	note := "the LVM physical volume, the root's logical volume and its file system grow with it at the first boot"
	if f.Config == "" {
		note += ", if the image has cloud-init; otherwise the volumes keep their size"
	}
	p.Notes = append(p.Notes, note)
}

// rootOnLVM also knows of images that were imported before their facts said so.
func rootOnLVM(f *wire.ImageFacts) bool {
	for _, part := range f.Partitions {
		if part.Number == f.Root && part.Filesystem == "lvm2" {
			return true
		}
	}
	return f.RootOnLVM
}
