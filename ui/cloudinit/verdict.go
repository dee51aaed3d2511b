package cloudinit

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// Error is a mistake in a text, with its position.
type Error = pyyaml.Error

// LineOf returns the line that a mistake names, or 0.
func LineOf(err error) int { return pyyaml.LineOf(err) }

// notChecked begins the warning that takes the place of pyyaml.ErrTooMany.
const notChecked = "validation skipped: "

// verdict collects what a check finds: the first reason to refuse, and warnings.
type verdict struct {
	err      error
	warnings []string
	// isTemplate says that values may hold a Placeholder.
	isTemplate bool
	// lost is the first warning of a setting that no OS applies. lostWithNetworkd is the first that netplan's default
	// renderer rejects. Viewers may read both, so neither quotes the file.
	lost, lostWithNetworkd string
}

const mostWarnings = 20

func (v *verdict) refuse(at pyyaml.Position, format string, args ...any) {
	if v.err == nil {
		v.err = pyyaml.FaultAt(at, format, args...)
	}
}

func (v *verdict) warn(at pyyaml.Position, format string, args ...any) {
	if len(v.warnings) == mostWarnings {
		return
	}
	text := pyyaml.FaultAt(at, format, args...).Error()
	if !slices.Contains(v.warnings, text) { // an alias brings the same place again
		v.warnings = append(v.warnings, text)
	}
}

// discard is warn for a setting that is certain to have no effect.
func (v *verdict) discard(at pyyaml.Position, format string, args ...any) {
	v.warn(at, format, args...)
	v.lost = cmp.Or(v.lost, pyyaml.FaultAt(at, format, args...).Error())
}

// discardWithNetworkd is warn for what makes netplan reject the file if it renders for networkd.
func (v *verdict) discardWithNetworkd(at pyyaml.Position, format string, args ...any) {
	v.warn(at, format, args...)
	v.lostWithNetworkd = cmp.Or(v.lostWithNetworkd, pyyaml.FaultAt(at, format, args...).Error())
}

// warnOfOlder is for what Debian 12's netplan refuses, and later ones or other systems may take.
func (v *verdict) warnOfOlder(at pyyaml.Position, format string, args ...any) {
	v.warn(at, "netplan 0.106 (Debian 12) rejects the whole file, though newer versions may accept it: %s", fmt.Sprintf(format, args...))
}

func (v *verdict) result() ([]string, error) {
	if v.err != nil {
		return nil, v.err
	}
	return v.warnings, nil
}
