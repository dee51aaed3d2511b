package manual

import (
	"slices"
	"strings"
	"testing"
)

func TestIndustryTermsFindTheirPageInTheFirstThreeResults(t *testing.T) {
	t.Parallel()
	for query, pages := range map[string][]string{
		"deploy":       {"installing"},
		"commission":   {"checks"},
		"decommission": {"erase"},
		"wipe":         {"erase"},
		"rescue":       {"troubleshooting"},
		"node add":     {"cluster"},
		"power cycle":  {"power"},
		"quorum":       {"concepts", "cluster"},
		"bootloader":   {"firmware", "secure-boot"},
	} {
		found := shippedIndex(t).find(termsOf(query))
		var first []string
		for _, s := range found[:min(3, len(found))] {
			first = append(first, strings.TrimPrefix(s.address, Root))
		}
		isWanted := func(address string) bool {
			page, _, _ := strings.Cut(address, "#")
			return slices.Contains(pages, page)
		}
		if !slices.ContainsFunc(first, isWanted) {
			t.Errorf("%q finds %v, want a section of %v", query, first, pages)
		}
	}
}
