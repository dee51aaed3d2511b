package prepare

import (
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/examine"
)

// metalPackages are those of the recipe that is nearest to the system.
func metalPackages(s *examine.System, o Options) []string {
	builtIn, _ := catalog.Load("", "") // its tests read it
	major, _, _ := strings.Cut(s.Version, ".")
	for _, id := range slices.Concat(s.Like, []string{map[examine.Family]string{examine.Debian: "debian", examine.RedHat: "rocky", examine.SUSE: "opensuse"}[s.Family]}) {
		if id == "rhel" { // its rebuilds also say that they are like Fedora, which splits its firmware otherwise
			id = "rocky"
		}
		recipes := slices.DeleteFunc(slices.Concat(o.Recipes, builtIn), func(e catalog.Entry) bool {
			return e.OS != id || e.Arch != s.Arch || len(e.Metal) == 0
		})
		if len(recipes) > 0 {
			at := slices.IndexFunc(recipes, func(e catalog.Entry) bool { return e.Version == s.Version || e.Version == major })
			if at < 0 {
				at = nextRelease(recipes, major)
			}
			return recipes[at].Metal
		}
	}
	return nil
}

// nextRelease returns the index of the oldest recipe that is newer than a major version, or else 0. The newest
// recipe may name packages that an old release lacks.
func nextRelease(recipes []catalog.Entry, major string) (at int) {
	own, err := strconv.Atoi(major)
	if err != nil {
		return 0
	}
	nearest := math.MaxInt
	for i, e := range recipes {
		version, err := strconv.Atoi(e.Version)
		if err == nil && version > own && version < nearest {
			at, nearest = i, version
		}
	}
	return at
}

// setUpForMetal writes the settings that have to be there before the packages.
func setUpForMetal(c *chroot, sys *examine.System) error {
	err := c.write(examine.MetalMark, "lpmos image prepare added what this system needs on a server.\n", 0o644)
	if sys.Family == examine.Debian {
		err = errors.Join(err,
			c.add("metal-initramfs.conf", "etc/initramfs-tools/conf.d/zz-lpmos-metal", 0o644),
			c.add("metal-grub.cfg", "etc/default/grub.d/zz-lpmos-metal.cfg", 0o644))
	}
	addFirmware := func(sources string) string { return withFirmware(sys, sources) }
	// The component stays, or the system would get no updates of its microcode.
	return errors.Join(err,
		c.add("metal-dracut.conf", "etc/dracut.conf.d/zz-lpmos-metal.conf", 0o644),
		c.edit("etc/apt/sources.list", addFirmware), c.edit("etc/apt/sources.list.d/debian.sources", addFirmware))
}

// mainComponent matches a line of either of apt's formats up to the component main, and then its other components.
var mainComponent = regexp.MustCompile(`(?m)^((?:deb[ \t]|Components:)[^#\n]*[ \t]main)((?:[ \t][^#\n]*)?(?:#|$))`)

// withFirmware adds the component in which Debian keeps firmware and microcode.
func withFirmware(s *examine.System, sources string) string {
	if s.Codename == "" {
		return sources
	}
	return mainComponent.ReplaceAllStringFunc(sources, func(line string) string {
		if strings.Contains(line, "non-free-firmware") {
			return line
		}
		return mainComponent.ReplaceAllString(line, "$1 non-free-firmware$2")
	})
}
