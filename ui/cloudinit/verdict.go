package cloudinit

import (
	"fmt"
	"slices"
)

// verdict collects what a check finds: the first reason to refuse, and warnings.
type verdict struct {
	err      error
	warnings []string
	// isTemplate says that values may hold a Placeholder.
	isTemplate bool
}

const mostWarnings = 20

func (v *verdict) refuse(at position, format string, args ...any) {
	if v.err == nil {
		v.err = faultAt(at, format, args...)
	}
}

func (v *verdict) warn(at position, format string, args ...any) {
	if len(v.warnings) == mostWarnings {
		return
	}
	text := faultAt(at, format, args...).Error()
	if !slices.Contains(v.warnings, text) { // an alias brings the same place again
		v.warnings = append(v.warnings, text)
	}
}

// warnOfOlder is for what Debian 12's netplan refuses, and later ones or other systems may take.
func (v *verdict) warnOfOlder(at position, format string, args ...any) {
	v.warn(at, "netplan 0.106 (Debian 12) rejects the whole file, though newer versions may accept it: %s", fmt.Sprintf(format, args...))
}

func (v *verdict) result() ([]string, error) {
	if v.err != nil {
		return nil, v.err
	}
	return v.warnings, nil
}
