package planner

import (
	"cmp"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// diskRule is a rule as this planner understands it.
type diskRule settings.DiskRule

// parseDiskRule returns nil if the text can only be a disk's name.
func parseDiskRule(want string) (*diskRule, error) {
	rule, err := settings.ParseDiskRule(want)
	return (*diskRule)(rule), err
}

// HasDisk reports whether a name or a rule stands for one of the disks.
func HasDisk(disks []wire.Disk, want string) bool {
	if slices.ContainsFunc(disks, func(d wire.Disk) bool { return isNamed(d, want) }) {
		return true
	}
	spelled, err := sizeRule(disks, want)
	if err != nil {
		return false
	}
	rule, _ := parseDiskRule(spelled)
	return rule != nil && slices.ContainsFunc(disks, rule.takes)
}

// passes reports whether the disk passes the condition's test.
func passes(d wire.Disk, c settings.DiskCondition) bool {
	switch c.Test {
	case settings.IsSSD:
		return !d.Rotational
	case settings.IsHDD:
		return d.Rotational
	case settings.IsRemovable:
		return planning.Removable(d)
	case settings.OnBus:
		return d.Transport == c.Text
	case settings.OfModel:
		return like(d.Model, c.Text)
	case settings.OfVendor:
		return like(d.Vendor, c.Text)
	case settings.SizeBelow:
		return compareSize(d, c.Size) < 0
	case settings.SizeAtMost:
		return compareSize(d, c.Size) <= 0
	case settings.SizeAbove:
		return compareSize(d, c.Size) > 0
	case settings.SizeAtLeast:
		return compareSize(d, c.Size) >= 0
	case settings.SizeBetween:
		if c.Size == c.UpTo {
			return hasSize(d, c.Size)
		}
		return compareSize(d, c.Size) >= 0 && compareSize(d, c.UpTo) <= 0
	}
	return c.Test == settings.AnyDisk
}

// compareSize takes a disk to be of the size that lists show for it, which has three digits. Makers give a little
// more than the label says: 480,103,981,056 bytes for 480 GB. A size with more digits is compared by the byte.
func compareSize(d wire.Disk, size uint64) int {
	shown, _ := strconv.ParseFloat(fmt.Sprintf("%.3g", float64(d.SizeBytes)), 64)
	if math.Abs(shown-float64(size)) <= 1 { // reading a fraction, as in 4.1GB, can lose a byte
		return 0
	}
	return cmp.Compare(d.SizeBytes, size)
}

// like matches a substring or a pattern with *, ignoring case.
func like(have, want string) bool {
	have = strings.ToLower(have)
	if strings.Contains(want, "*") {
		ok, err := path.Match(want, have)
		return err == nil && ok
	}
	return want != "" && strings.Contains(have, want)
}

func (r *diskRule) takes(d wire.Disk) bool {
	return !slices.ContainsFunc(r.Conditions, func(c settings.DiskCondition) bool { return passes(d, c) == c.Not })
}

func (r *diskRule) order(a, b wire.Disk) int {
	if r.Largest && a.SizeBytes != b.SizeBytes {
		return bySize(b, a)
	}
	return bySize(a, b)
}

// explain says how the disk was chosen, where there was a choice.
func (r *diskRule) explain(want string, d wire.Disk, of int) *wire.Finding {
	which := "smallest"
	if r.Largest {
		which = "largest"
	}
	switch {
	case want != "":
		return found("chosen_by_rule", "disk", d.ID(), "rule", want, "which", which, "count", of)
	case of > 1:
		return found("chosen_by_default", "which", which, "count", of, "disk", d.ID())
	}
	return nil
}
