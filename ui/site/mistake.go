package site

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// MaxMistakes is how many mistakes are named at once.
const MaxMistakes = 100

// Place is a position in a file. Line and column count from 1.
type Place struct {
	File         string
	Line, Column int
}

func (p Place) String() string { return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column) }

// Mistake is something that is wrong at a place.
type Mistake struct {
	Place
	Text string
}

// Mistakes is an error of one line for each mistake, in the order of the files.
type Mistakes []Mistake

func (all Mistakes) Error() string {
	sorted := slices.Clone(all)
	slices.SortStableFunc(sorted, func(a, b Mistake) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	var lines []string
	for _, m := range slices.Compact(sorted) { // an alias repeats the mistakes of its anchor
		lines = append(lines, fmt.Sprintf("%s: %s", m.Place, m.Text))
	}
	if len(all) >= MaxMistakes {
		lines = append(lines, "there may be more errors")
	}
	return strings.Join(lines, "\n")
}

// Source is a site that was read, with the places of its parts.
type Source struct {
	Site
	Gaps []Gap

	places   map[string]Place // by path
	mistakes Mistakes

	values, textBytes int  // that were read
	kindsRead         int  // keys at the top of the files
	overfull          bool // it has too many machines
}

// PlaceOf finds the part with this path or, if the files do not have it, the nearest one around it.
func (s *Source) PlaceOf(path string) Place {
	for path != "" {
		if place, found := s.places[path]; found {
			return place
		}
		path = path[:max(0, strings.LastIndexAny(path, ".["))]
	}
	return s.places[""]
}

func (s *Source) refuse(at Place, format string, args ...any) {
	if len(s.mistakes) < MaxMistakes {
		s.mistakes = append(s.mistakes, Mistake{at, fmt.Sprintf(format, args...)})
	}
}

// Twice is an object that is declared a second time.
type Twice struct {
	What            string // such as: machine web-01
	Path, FirstPath string
}

// DeclaredTwice finds the objects that have the name of an earlier one.
func (s *Site) DeclaredTwice() (found []Twice) {
	first := map[string]string{}
	note := func(kind, name, list string, index int) {
		what, path := fmt.Sprintf("%s %.70q", kind, strings.ToLower(strings.TrimSpace(name))), Item(list, index)
		if first[what] == "" {
			first[what] = path
		} else if name != "" {
			found = append(found, Twice{what, path, first[what]})
		}
	}
	for i, one := range s.Images {
		note("image", one.Name, "images", i)
	}
	for i, one := range s.Presets {
		note("preset", one.Name, "presets", i)
	}
	for i, one := range s.Profiles {
		note("profile", one.Name, "profiles", i)
	}
	for i, one := range s.Expectations {
		note("expectation", one.Name, "expectations", i)
	}
	for i, one := range s.Networks {
		note("network", one.Network, "networks", i)
	}
	for i, one := range s.BMCNetworks {
		note("BMC network", one.Network, "bmc_networks", i)
	}
	for i, one := range s.Pools {
		note("pool", one.Name, "pools", i)
	}
	for i, one := range s.Webhooks {
		note("webhook", one.Name, "webhooks", i)
	}
	for i, one := range s.Machines {
		note("machine", one.Name, "machines", i)
	}
	return found
}
