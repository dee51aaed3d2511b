package shared

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/namerange"
)

// This file finds the machines that words on a command line mean. An exact ID or name always wins. Only IDs can be
// shortened, never names, so web-1 cannot come to mean web-14.

// Fleet is what LookUp searches.
type Fleet struct {
	Machines []*fleet.Machine
	// Find takes a whole ID, MAC, name or serial. Its error is a *types.Problem: 404 for no machine, 409 for several.
	Find func(key string) (*fleet.Machine, error)
}

// maxOverlap limits the work for ranges that repeat each other's names.
const maxOverlap = 10

// maxPrefixes limits the work for shortened IDs, each of which is compared with every machine.
const maxPrefixes = 1000

// LookUp resolves each distinct word. It fails only if the words are too much work together.
func (f Fleet) LookUp(words []string) (found types.MachineMatches, _ error) {
	found.SharedNames, found.LabelKeys = f.vocabulary()
	seen, inRanges := map[string]bool{}, map[string]bool{}
	expanded, prefixes := 0, 0
	for _, word := range words {
		if seen[word] {
			continue
		}
		seen[word] = true
		match := types.WordMatch{Word: word}
		m, err := f.Find(word)
		switch {
		case err == nil:
			match.Machines = []types.MatchedEntry{{ID: m.ID, Name: m.Name}}
		case problemOf(err).Status != http.StatusNotFound: // an ambiguous name or serial
		case namerange.Contains(word):
			var names []string
			names, err = namerange.Expand(word)
			for _, name := range names {
				inRanges[name] = true
			}
			expanded += len(names)
			if err != nil { // it may have done as much work as for the largest range
				expanded += namerange.MaxNames
			}
			if len(inRanges) > namerange.MaxNames || expanded > maxOverlap*namerange.MaxNames {
				return found, types.NewProblem(http.StatusBadRequest,
					fmt.Sprintf("the ranges have more than %d names in total; use fewer or smaller ranges", namerange.MaxNames))
			}
			match.Range = true
			if err == nil {
				match.Machines, err = f.findAll(names)
			}
		case IsIDPrefix(word, "m-"):
			prefixes++
			if prefixes > maxPrefixes {
				return found, types.NewProblem(http.StatusBadRequest,
					fmt.Sprintf("more than %d machines are given by a shortened or unknown ID; use whole IDs or names", maxPrefixes))
			}
			match.Machines, err = f.byPrefix(word)
		case wire.MeansMAC(word):
			if _, invalid := wire.ParseMAC(word); invalid != nil {
				err = invalid
			}
		}
		if err != nil {
			match.Problem = problemOf(err)
		}
		found.Words = append(found.Words, match)
	}
	return found, nil
}

// MatchedIDs returns the ID of each machine once, in the order of the words.
func MatchedIDs(matches ...types.WordMatch) (ids []string) {
	seen := map[string]bool{}
	for _, match := range matches {
		for _, m := range match.Machines {
			if !seen[m.ID] {
				seen[m.ID] = true
				ids = append(ids, m.ID)
			}
		}
	}
	return ids
}

// problemOf takes an error without a status for invalid input.
func problemOf(err error) *types.Problem {
	if problem, ok := errors.AsType[*types.Problem](err); ok {
		return problem
	}
	return types.NewProblem(http.StatusBadRequest, err.Error())
}

func (f Fleet) findAll(names []string) (all []types.MatchedEntry, _ error) {
	for _, name := range names {
		m, err := f.Find(name)
		if err != nil {
			return nil, err
		}
		all = append(all, types.MatchedEntry{ID: m.ID, Name: m.Name})
	}
	return all, nil
}

func (f Fleet) byPrefix(word string) (found []types.MatchedEntry, _ error) {
	prefix, similar := strings.ToLower(word), ""
	for _, m := range f.Machines {
		if strings.HasPrefix(m.ID, prefix) {
			found = append(found, types.MatchedEntry{ID: m.ID, Name: m.Name})
		} else if len(m.Name) >= len(prefix)-1 && OneTypo(prefix, strings.ToLower(m.Name)) {
			similar = m.Name
		}
	}
	switch {
	case len(found) == 0:
		return nil, types.NewProblem(http.StatusNotFound, "machine "+word+" not found")
	case len(found) > 1:
		return nil, AmbiguousPrefix(word, "machines", found)
	case similar != "":
		return nil, types.NewProblem(http.StatusConflict,
			fmt.Sprintf("%s is ambiguous: it is a prefix of ID %s, but also resembles the machine name %s", word, found[0].ID, similar))
	}
	return found, nil
}

func (f Fleet) vocabulary() (sharedNames, labelKeys []string) {
	count, keys := make(map[string]int, len(f.Machines)), map[string]bool{}
	for _, m := range f.Machines {
		name := strings.ToLower(m.Name)
		count[name]++
		if count[name] == 2 {
			sharedNames = append(sharedNames, name)
		}
		for key := range m.Labels {
			keys[strings.ToLower(key)] = true
		}
	}
	return sharedNames, slices.Sorted(maps.Keys(keys))
}

// idStart is the beginning of a ULID. It takes six characters, so that a name such as m-01 is never one.
var idStart = lazyregexp.New(`^[0-7][0-9a-hjkmnp-tv-z]{5,25}$`)

// IsIDPrefix reports whether a word can be a whole or shortened ID of a kind, such as "m-".
func IsIDPrefix(word, kind string) bool {
	rest, isKind := strings.CutPrefix(strings.ToLower(word), kind)
	return isKind && idStart.MatchString(rest)
}

// AmbiguousPrefix lists the first few objects whose IDs begin with the word.
func AmbiguousPrefix(word, plural string, found []types.MatchedEntry) *types.Problem {
	const mostListed = 10
	text := fmt.Sprintf("%d %s match the ID prefix %s:", len(found), plural, word)
	for _, one := range found[:min(len(found), mostListed)] {
		text += "\n  " + one.ID + "  " + one.Name
	}
	if len(found) > mostListed {
		text += fmt.Sprintf("\n  and %d more", len(found)-mostListed)
	}
	return types.NewProblem(http.StatusConflict, text)
}

// OneTypo reports whether the words differ by one wrong, missing or extra letter, or two swapped ones.
func OneTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return (len(a) <= 1 && len(b) <= 1) || (len(a) == 2 && b == a[1:]+a[:1])
}
