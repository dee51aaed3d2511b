package planner

import (
	"errors"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// explainImage says whether the first-boot settings will reach the image's system, and what the import
// could not check. Ignition and Talos have sentences of their own.
func explainImage(p *wire.Plan, img *planning.Image) {
	f := img.Facts
	if f == nil || f.Version == 0 {
		return
	}
	if f.IsSample() {
		note(p, found("sample_image", "image", img.Name))
		return
	}
	switch {
	case p.Layout.NoSeed && !f.Config.Ignition(): // layOut has said that it gets nothing
	case f.Config == wire.ConfigNone:
		warn(p, found("no_cloud_init", "image", img.Name, "note", f.ConfigNote))
	case f.Config == wire.ConfigWindows:
		warn(p, found("windows_image", "image", img.Name))
	case f.Config == "":
		note(p, found("configuration_unchecked", "image", img.Name, "note", f.ConfigNote))
	case f.Config == wire.ConfigCloudInit && f.ConfigNote != "":
		warn(p, found("cloud_init_limited", "image", img.Name, "note", f.ConfigNote))
	case f.ConfigNote != "":
		warn(p, found("configuration_doubtful", "image", img.Name, "note", f.ConfigNote))
	}
	if f.Config == wire.ConfigCloudInit && !p.Layout.NoSeed {
		note(p, defaultUser(f.User))
	}
}

func defaultUser(user string) *wire.Finding {
	if user == "" {
		return found("default_user_unknown")
	}
	return found("default_user", "user", user)
}

// withSectorHint adds the way out to a refusal that names a disk whose sectors are not the image's.
func withSectorHint(err error, img *planning.Image) error {
	r, ok := errors.AsType[*refused](err)
	if ok && finding.Includes(*r.finding, "other_sectors") {
		r.hint(sectorHint(img))
	}
	return err
}

func sectorHint(img *planning.Image) *wire.Finding {
	if img.Sector == 4096 {
		return found("use_512_byte_image")
	}
	return found("use_4096_byte_image")
}
