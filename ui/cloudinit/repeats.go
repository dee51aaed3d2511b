package cloudinit

import (
	"slices"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// lostRepeats returns the repeated keys of a mapping that lose a section or a whole list item. A single value that is
// given again is taken for a deliberate override.
func lostRepeats(mapping *pyyaml.Node) (lost []pyyaml.Repeat) {
	for _, r := range mapping.Repeats {
		earlier, later := r.Earlier.Value, r.Later.Value
		namesItem := r.Later.Key == "path" || r.Later.Key == "name"
		isOtherItem := namesItem && !keeps(earlier, later)
		if isOtherItem || (losesSection(earlier, later) && !earlier.HasAnchor) {
			lost = append(lost, r)
		}
	}
	return lost
}

// allLostRepeats is lostRepeats for a value and everything in it.
func allLostRepeats(n *pyyaml.Node) []pyyaml.Repeat {
	if n == nil {
		return nil
	}
	lost := lostRepeats(n)
	for _, e := range n.Entries {
		lost = append(lost, allLostRepeats(e.Value)...)
	}
	for _, item := range n.Items {
		lost = append(lost, allLostRepeats(item)...)
	}
	return lost
}

// losesSection reports whether earlier is a list or a mapping with something that its replacement lacks.
func losesSection(earlier, later *pyyaml.Node) bool {
	return pyyaml.KindOf(earlier) != pyyaml.IsText && !keeps(earlier, later)
}

// mostItemPairs bounds the time to compare two lists regardless of their order.
const mostItemPairs = 10_000

// keeps reports whether later has everything that earlier has.
func keeps(earlier, later *pyyaml.Node) bool {
	switch {
	case holdsNothing(earlier):
		return true
	case earlier.Kind == pyyaml.IsMapping:
		others := byKey(later)
		return !slices.ContainsFunc(earlier.Entries, func(e pyyaml.Entry) bool { return !keeps(e.Value, others[e.Key].Value) })
	case earlier.Kind == pyyaml.IsList && len(earlier.Items)*len(pyyaml.Items(later)) <= mostItemPairs:
		return !slices.ContainsFunc(earlier.Items, func(item *pyyaml.Node) bool {
			return !slices.ContainsFunc(pyyaml.Items(later), func(other *pyyaml.Node) bool { return isSame(item, other) })
		})
	}
	return isSame(earlier, later)
}
