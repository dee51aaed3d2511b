package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/sbat"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/images/bootimage"
)

// sbatLevel says which level the served shims set, and warns if unknown machines get them. The node works either
// way, so the warning does not change the exit code.
func (h *Host) sbatLevel(context.Context) Finding {
	levels, err := sbatLevelsOf(h.BootFiles)
	if err != nil {
		return skip("%v", err)
	}
	effect := "under Secure Boot, booting the agent raises a machine's SBAT level to " + strings.Join(levels, " or ") +
		", so an OS with an older GRUB or shim stops booting"
	open := OpenToUnknownMachines(h.Config.Interfaces)
	if len(open) == 0 {
		return ok("%s; unknown machines are not offered the agent (see docs/secure-boot.md)", effect)
	}
	found := warn("set only_listed: true on the interface if production servers netboot from it. To recover a server, "+
		"disable Secure Boot, update GRUB and shim, then enable Secure Boot again; see docs/secure-boot.md",
		"%s; any unknown machine that netboots on %s gets the agent", effect, strings.Join(open, " or "))
	found.Advice = true
	return found
}

// OpenToUnknownMachines names the interfaces on which every machine that netboots is offered the agent.
func OpenToUnknownMachines(interfaces []config.Interface) []string {
	var open []string
	for _, in := range interfaces {
		if (in.Mode == "dhcp" || in.Mode == "proxy") && !in.OnlyListed {
			open = append(open, in.Name)
		}
	}
	return open
}

// sbatLevelsOf describes the distinct levels that the shims of a boot image set.
func sbatLevelsOf(files fs.FS) ([]string, error) {
	names := []string{bootimage.Shim}
	if bootimage.HasARM64(files) {
		names = append(names, bootimage.ShimARM64)
	}
	var levels []string
	for _, name := range names {
		shim, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, err
		}
		level, err := sbat.LevelSetBy(shim)
		if err != nil {
			return nil, fmt.Errorf("cannot determine which SBAT level %s sets: %w", name, err)
		}
		levels = append(levels, fmt.Sprintf("%s (%s)", level.Date, sbat.Requirements(level)))
	}
	return slices.Compact(levels), nil
}
