package oldplanner

import (
	"path"
	"slices"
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
		return d.SizeBytes < c.Size
	case settings.SizeAtMost:
		return d.SizeBytes <= c.Size
	case settings.SizeAbove:
		return d.SizeBytes > c.Size
	case settings.SizeAtLeast:
		return d.SizeBytes >= c.Size
	case settings.SizeBetween:
		return d.SizeBytes >= c.Size && d.SizeBytes <= c.UpTo
	}
	return c.Test == settings.AnyDisk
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
