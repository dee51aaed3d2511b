package prepare

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// KernelArgs are added to the kernel command line, in their order and with their repeats. They replace the image's
// arguments of the same name. Appending would not do: given two serial consoles, Linux uses only the first.
type KernelArgs []string

// maxKernelArgs leaves half of the kernel's command line to the image.
const maxKernelArgs = 1024

// additiveArgs add to a list each time that they appear, so the image's other values stay.
var additiveArgs = []string{"modprobe.blacklist", "rd.driver.blacklist", "rd.driver.pre", "systemd.mask", "systemd.wants"}

// ParseKernelArgs splits a command line. It refuses what a shell or GRUB would interpret.
func ParseKernelArgs(line string) (KernelArgs, error) {
	args := KernelArgs(strings.Fields(line))
	switch {
	case len(args) == 0:
		return nil, errors.New(`the value is empty; specify arguments such as "console=ttyS1,115200 iommu=pt"`)
	case len(line) > maxKernelArgs:
		return nil, fmt.Errorf("%d bytes exceeds the limit of %d", len(line), maxKernelArgs)
	}
	for _, arg := range args {
		for _, r := range arg {
			if r < ' ' || r > '~' || strings.ContainsRune("\"'`\\$;&|<>{}#*?", r) {
				return nil, fmt.Errorf("%.80q contains %q, which GRUB would not pass on unchanged; "+
					"set this argument in a --run script", arg, r)
			}
		}
		name, _, _ := strings.Cut(arg, "=")
		switch {
		case name == "", strings.HasPrefix(name, "-"):
			return nil, fmt.Errorf("invalid kernel argument %.80q; use NAME or NAME=VALUE", arg)
		case name == "root", name == "initrd", name == "BOOT_IMAGE":
			return nil, fmt.Errorf("%s= is set by the image's bootloader; remove this argument", name)
		}
	}
	return args, nil
}

func (a KernelArgs) String() string { return strings.Join(a, " ") }

// replaced is a regular expression, for both Go and sed -E, that matches an argument which these replace.
func (a KernelArgs) replaced() string {
	var patterns []string
	for _, arg := range a {
		name, _, _ := strings.Cut(arg, "=")
		pattern := regexp.QuoteMeta(name) + `(=[^ "]*)?`
		if slices.Contains(additiveArgs, name) {
			pattern = regexp.QuoteMeta(arg)
		}
		if !slices.Contains(patterns, pattern) {
			patterns = append(patterns, pattern)
		}
	}
	return "(" + strings.Join(patterns, "|") + ")"
}

// clear removes from a command line the arguments that these replace.
func (a KernelArgs) clear(line string) string {
	replaced := regexp.MustCompile("^" + a.replaced() + "$")
	return strings.Join(slices.DeleteFunc(strings.Fields(line), replaced.MatchString), " ")
}

// addTo returns a command line with these arguments. What follows "--" is for init, and stays last.
func (a KernelArgs) addTo(line string) string {
	line, forInit, found := strings.Cut(line, " -- ")
	line = strings.TrimSpace(a.clear(line) + " " + a.String())
	if found {
		line += " -- " + strings.TrimSpace(forInit)
	}
	return line
}
