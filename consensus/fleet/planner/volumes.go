package planner

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// growVolumes has a root on LVM follow its partition, or says that it does not.
func growVolumes(p *wire.Plan, m *planning.Machine, img *planning.Image) {
	f := img.Facts
	if p.Layout.Grow == nil || !rootOnLVM(f) {
		return
	}
	var why *wire.Finding
	switch {
	case p.Layout.NoSeed:
		why = found("volumes_without_seed")
	case f.Config != wire.ConfigCloudInit && f.Config != "":
		why = found("volumes_without_cloud_init")
	}
	if why != nil {
		warn(p, found("volumes_stay", "image", img.Name, "because", why))
		return
	}
	p.Layout.GrowVolumes = true
	if f.Config == "" {
		note(p, found("volumes_may_grow"))
		return
	}
	note(p, found("volumes_grow"))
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
