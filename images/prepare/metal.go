package prepare

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images/catalog"
)

// metalMark keeps plans from advising --for-metal a second time.
const metalMark = "etc/lpmos/for-metal"

// metalPackages are those of the recipe that is nearest to the system.
func (s *system) metalPackages(o Options) []string {
	builtIn, _ := catalog.Load("", "") // its tests read it
	major, _, _ := strings.Cut(s.version, ".")
	for _, id := range slices.Concat(s.like, []string{map[family]string{debian: "debian", redHat: "rocky", suse: "opensuse"}[s.family]}) {
		if id == "rhel" { // its rebuilds also say that they are like Fedora, which splits its firmware otherwise
			id = "rocky"
		}
		recipes := slices.DeleteFunc(slices.Concat(o.Recipes, builtIn), func(e catalog.Entry) bool {
			return e.OS != id || e.Arch != s.arch || len(e.Metal) == 0
		})
		if len(recipes) > 0 {
			at := slices.IndexFunc(recipes, func(e catalog.Entry) bool { return e.Version == s.version || e.Version == major })
			return recipes[max(at, 0)].Metal
		}
	}
	return nil
}

// setUpForMetal writes the settings that have to be there before the packages.
func setUpForMetal(c *chroot, sys *system) error {
	err := c.write(metalMark, "lpmos image prepare added what this system needs on a server.\n", 0o644)
	if sys.family == debian {
		err = errors.Join(err,
			c.add("metal-initramfs.conf", "etc/initramfs-tools/conf.d/zz-lpmos-metal", 0o644),
			c.add("metal-grub.cfg", "etc/default/grub.d/zz-lpmos-metal.cfg", 0o644))
	}
	// The component stays, or the system would get no updates of its microcode.
	return errors.Join(err,
		c.add("metal-dracut.conf", "etc/dracut.conf.d/zz-lpmos-metal.conf", 0o644),
		c.edit("etc/apt/sources.list", sys.withFirmware), c.edit("etc/apt/sources.list.d/debian.sources", sys.withFirmware))
}

// mainComponent matches a line of either of apt's formats up to the component main, and then its other components.
var mainComponent = regexp.MustCompile(`(?m)^((?:deb[ \t]|Components:)[^#\n]*[ \t]main)((?:[ \t][^#\n]*)?(?:#|$))`)

// withFirmware adds the component in which Debian keeps firmware and microcode.
func (s *system) withFirmware(sources string) string {
	if s.codename == "" {
		return sources
	}
	return mainComponent.ReplaceAllStringFunc(sources, func(line string) string {
		if strings.Contains(line, "non-free-firmware") {
			return line
		}
		return mainComponent.ReplaceAllString(line, "$1 non-free-firmware$2")
	})
}

// guestFlavours are those of its kernels that Debian and Ubuntu build for virtual machines. They have to go,
// because GRUB sorts them before the full kernel.
func (s *system) guestFlavours() (flavours []string) {
	if s.family != debian {
		return nil
	}
	releases := names(s.root.files, "lib/modules")
	for _, flavour := range []string{"cloud", "kvm", "aws", "azure", "gcp", "oracle"} {
		if slices.ContainsFunc(releases, func(release string) bool {
			return strings.Contains(release, "-"+flavour) && s.inBoot("vmlinuz-"+release)
		}) {
			flavours = append(flavours, flavour)
		}
	}
	return flavours
}
