package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/sbat"
	"github.com/lpmos/lpmos/images/bootimage"
)

// sbatLevel says which level the served shims set.
func (h *Host) sbatLevel(context.Context) Finding {
	levels, err := sbatLevelsOf(h.BootFiles)
	if err != nil {
		return skip("%v", err)
	}
	return ok("under Secure Boot, booting the agent raises a machine's SBAT level to %s (see docs/secure-boot.md)",
		strings.Join(levels, " or "))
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
