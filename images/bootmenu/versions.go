package bootmenu

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// versionOrder compares versions part by part. A part is a number, a run of letters or a sign.
type versionOrder struct {
	parts *lazyregexp.Regexp
	// below has what is older than letters, the oldest first. The empty one is the end of the version.
	// Letters are older than numbers.
	below []string
}

var (
	specOrder = versionOrder{lazyregexp.New(`[0-9]+|[A-Za-z]+|[-~^.]`), []string{"~", "", "-", "^", "."}}
	rpmOrder  = versionOrder{lazyregexp.New(`[0-9]+|[A-Za-z]+|[~+]`), []string{"~", "", "+"}}
)

func (o versionOrder) compare(a, b string) int {
	partsA, partsB := append(o.parts.FindAllString(a, -1), ""), append(o.parts.FindAllString(b, -1), "")
	return slices.CompareFunc(partsA, partsB, func(a, b string) int {
		rankA, rankB := o.rank(a), o.rank(b)
		if rankA != rankB || rankA <= len(o.below) {
			return cmp.Or(cmp.Compare(rankA, rankB), cmp.Compare(a, b))
		}
		a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}

func (o versionOrder) rank(part string) int {
	switch {
	case slices.Contains(o.below, part):
		return slices.Index(o.below, part)
	case part[0] > '9':
		return len(o.below)
	}
	return len(o.below) + 1
}

// compareVersions is the order of UAPI.10, the Version Format Specification.
func compareVersions(a, b string) int { return specOrder.compare(a, b) }

// comparePackages is the order in which Red Hat's GRUB has the names of entries: as name-version-release.
func comparePackages(a, b string) int {
	return slices.CompareFunc(splitPackage(a), splitPackage(b), rpmOrder.compare)
}

func splitPackage(s string) []string {
	parts := strings.Split(s, "-")
	switch n := len(parts); n {
	case 1:
		return []string{s, "", ""}
	case 2:
		return append(parts, "")
	default:
		return []string{strings.Join(parts[:n-2], "-"), parts[n-2], parts[n-1]}
	}
}
