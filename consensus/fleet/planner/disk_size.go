package planner

import (
	"math"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// withSizesAsRules decides for one machine which texts such as "480GB" are sizes, and spells those as rules. The
// rest of the planner can then tell names from rules by the grammar alone.
func withSizesAsRules(in planning.Input) (planning.Input, error) {
	if in.Machine.Inventory == nil {
		return in, nil
	}
	set := &in.Settings
	set.Data, set.EraseDisks = slices.Clone(set.Data), slices.Clone(set.EraseDisks)
	texts := []*string{&set.Disk}
	for i, entry := range set.Data {
		// The API has spelled the size of an array's disks as a range, without knowing the machine.
		size, upTo, _ := strings.Cut(entry.Disks, "-")
		if size != "" && size == upTo && settings.IsDiskRule(entry.Disks) && namesKnownDisk(in.Machine, size) {
			return in, conflict(found("size_is_serial", "size", size, "machine", in.Machine.Name))
		}
		texts = append(texts, &set.Data[i].Disks)
	}
	for i := range set.EraseDisks {
		texts = append(texts, &set.EraseDisks[i])
	}
	if in.Profile != nil {
		in.Profile = new(*in.Profile)
		in.Profile.AlsoDisks = slices.Clone(in.Profile.AlsoDisks)
		for i := range in.Profile.AlsoDisks {
			texts = append(texts, &in.Profile.AlsoDisks[i])
		}
	}
	hasChanged := false
	for _, text := range texts {
		if *text == "" || namesKnownDisk(in.Machine, *text) {
			continue
		}
		rule, err := sizeRule(in.Machine.Inventory.Disks, *text)
		if err != nil {
			return in, err
		}
		hasChanged = hasChanged || rule != *text
		*text = rule
	}
	if !hasChanged {
		return in, nil
	}
	return in, set.CheckStorage() // a rule can make more mount points than the name that was checked
}

// sizeRule spells a text as a rule, if it can be one. To lsblk 1.8T is 1.8 TiB, and to everybody else 1.8 TB, so an
// exact size with such a unit means whichever the machine has.
func sizeRule(disks []wire.Disk, text string) (string, error) {
	rule := settings.AsDiskRule(text)
	if !settings.IsDiskRule(rule) {
		return rule, nil
	}
	terms := settings.DiskRuleTerms(rule)
	for i, term := range terms {
		size, upTo, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(term), "size="), "-")
		decimal, _ := settings.ParseSize(size)
		binary, hasShortUnit := settings.ParseSize(size + "ib")
		if size != upTo || !hasShortUnit {
			continue
		}
		size = strings.ToUpper(size)
		hasDecimal := slices.ContainsFunc(disks, func(d wire.Disk) bool { return hasSize(d, decimal) })
		hasBinary := slices.ContainsFunc(disks, func(d wire.Disk) bool { return hasSize(d, binary) && !hasSize(d, decimal) })
		if hasDecimal && hasBinary {
			return "", conflict(found("size_ambiguous", "size", size, "disks", ListDisks(disks)))
		}
		if hasBinary {
			terms[i] = size + "iB-" + size + "iB"
			rule = strings.Join(terms, " ")
		}
	}
	return rule, nil
}

// hasSize reports whether the disk is shown with that size: in our lists, or with the one or two decimals of other
// tools, such as 447.1 GiB (lsblk), 447.13 GiB (fdisk) and 480.10 GB (nvme list).
func hasSize(d wire.Disk, size uint64) bool {
	isRoundedTo := func(base, steps float64) bool {
		number, unit := float64(d.SizeBytes), 1.0
		for number >= base {
			number, unit = number/base, unit*base
		}
		return math.Abs(math.Round(number*steps)/steps*unit-float64(size)) <= 1
	}
	return compareSize(d, size) == 0 || isRoundedTo(1024, 10) || isRoundedTo(1024, 100) || isRoundedTo(1000, 100)
}
