package settings

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// A setting that is not set is taken from a preset or from the earlier install. So a request names those that
// it wants to do without.

// Optional returns the JSON names of the settings that can be disabled.
func Optional() (names []string) {
	for field := range reflect.TypeFor[Settings]().Fields() {
		switch name := jsonName(field); name {
		case "image", "profile", "old_data", "erase", "erase_disks", "erase_command", "allow_unencrypted", "skip_clear": // these have no "off"
		default:
			names = append(names, name)
		}
	}
	return names
}

// Without clears the settings that have these JSON names.
func (set Settings) Without(names []string) Settings {
	if slices.Contains(names, "network") { // in whichever way it was given
		set.NetworkConfig = ""
	}
	if set.Mirror && slices.Contains(names, "mirror") && len(DiskNames(set.Disk)) == 2 {
		set.Disk = DiskNames(set.Disk)[0]
	}
	for field, value := range reflect.ValueOf(&set).Elem().Fields() {
		if slices.Contains(names, jsonName(field)) {
			value.SetZero()
		}
	}
	return set
}

// Omittable returns all names that a request can do without.
func Omittable() []string { return append(Optional(), NetworkParts()...) }

// CheckWithout refuses names that cannot be omitted, and switches that these settings turn on. Any other setting that
// is both named and given replaces the inherited one.
func (set Settings) CheckWithout(names []string) error {
	for _, name := range names {
		if !slices.Contains(Omittable(), name) {
			return refusal.Field("without", "setting %.40q cannot be disabled; choose from: %s", name, strings.Join(Omittable(), ", "))
		}
		isSwitch := slices.Contains([]string{"mirror", "fast_boot", "keep_root_size", "erase_others"}, name)
		if isSwitch && asJSON(set.Without([]string{name})) != asJSON(set) {
			return refusal.Field("without", "%s cannot be both set and disabled", name)
		}
	}
	return nil
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}
