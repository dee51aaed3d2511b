package builder

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/sbat"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/bootimage"
)

// SBATLevelError says that Debian's shim sets a level that nobody has decided to accept.
type SBATLevelError struct {
	Shim    string // its file name
	Version string // of its package
	Level   *wire.SBATLevel
}

func (e *SBATLevelError) Error() string {
	return fmt.Sprintf("%s from shim-signed %s sets SBAT level %s, but LPMOS expects %s. "+
		"Under Secure Boot, every machine that boots the agent would require %s from then on, and refuse older bootloaders",
		e.Shim, e.Version, e.Level.Date, bootimage.SBATLevel, sbat.Requirements(e.Level))
}

// checkSBATLevel refuses a shim unless it sets the expected level or one that the operator has accepted.
func checkSBATLevel(name, version string, shim []byte, accepted []string) error {
	level, err := sbat.LevelSetBy(shim)
	if err != nil {
		return fmt.Errorf("cannot determine the SBAT level set by %s from shim-signed %s: %w", name, version, err)
	}
	if level.Date != bootimage.SBATLevel && !slices.Contains(accepted, level.Date) {
		return &SBATLevelError{Shim: name, Version: version, Level: level}
	}
	return nil
}
