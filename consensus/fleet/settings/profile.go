package settings

import (
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// MaxAlsoDisks is how many further disks an installer can be given.
const MaxAlsoDisks = 8

// Source names what writes the OS: the image, or a text such as "profile pve", which is no valid image name.
func (set Settings) Source() string {
	if set.Profile != "" {
		return "profile " + set.Profile
	}
	return set.Image
}

// NeedsImage reports whether the agent writes an image.
func (set Settings) NeedsImage() bool { return set.Kind() == KindImage }

// CheckProfile refuses settings about an installer that no profile could use.
func (set Settings) CheckProfile() error {
	switch {
	case len(set.Profile) > maxSetting:
		return refusal.Field("profile", "profile name %.70q is too long", set.Profile)
	case set.Profile != "" && set.Image != "":
		return refusal.Field("profile", "specify either an image or a profile, not both")
	case len(set.AlsoDisks) > MaxAlsoDisks:
		return refusal.Field("also_disks", "too many additional disks (%d); the limit is %d", len(set.AlsoDisks), MaxAlsoDisks)
	case len(set.AlsoDisks) > 0 && set.Image != "":
		return refusal.Field("also_disks", "only a profile takes additional disks; for an image, use --mirror or --data")
	}
	for _, disk := range set.AlsoDisks {
		if len(disk) > maxSetting || CheckDisk(disk) != nil {
			return refusal.Field("also_disks", "invalid disk %.70q: specify a serial number, WWN or path", disk)
		}
	}
	return nil
}
