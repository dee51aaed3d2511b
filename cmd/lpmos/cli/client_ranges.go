package cli

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/namerange"
)

// IsRange reports whether a word is a range such as node[01-04], and not a machine's exact name or serial.
func IsRange(ctx context.Context, c *client.Client, word string) bool {
	const longestKey = 256 // that the node looks up
	if !namerange.Contains(word) {
		return false
	}
	if len(word) > longestKey {
		return true
	}
	_, err := c.Machine(ctx, word)
	return client.StatusOf(err) == http.StatusNotFound // the caller's own lookup reports any other error
}

// AreSeveral reports whether the words get the confirmations and limits of a selection. A range always does.
func AreSeveral(ctx context.Context, c *client.Client, words []string) bool {
	return len(words) > 1 || (len(words) == 1 && IsRange(ctx, c, words[0]))
}

// NamedMachines returns each machine that the words name, once. It fails unless all of them exist.
func NamedMachines(ctx context.Context, c *client.Client, words []string) (named []types.Machine, _ error) {
	words, err := limitRanges(words)
	if err != nil {
		return nil, err
	}
	seen, fetched := map[string]bool{}, map[string]bool{}
	for _, word := range words {
		machines, err := machinesOfWord(ctx, c, word, fetched)
		if err != nil {
			return nil, err
		}
		for _, m := range machines {
			if !seen[m.ID] {
				seen[m.ID] = true
				named = append(named, m)
			}
		}
	}
	return named, nil
}

// limitRanges removes repeated words, and applies the limit of one range to all of them together.
func limitRanges(words []string) (distinct []string, _ error) {
	seen, names := map[string]bool{}, map[string]bool{}
	for _, word := range words {
		if seen[word] {
			continue
		}
		seen[word] = true
		distinct = append(distinct, word)
		expanded, _ := namerange.Expand(word) // an invalid range may still be a machine's name
		for _, name := range expanded {
			names[name] = true
		}
		if len(names) > namerange.MaxNames {
			return nil, &UsageError{fmt.Errorf("the arguments name more than %d machines; use fewer or smaller ranges", namerange.MaxNames)}
		}
	}
	return distinct, nil
}

// machinesOfWord leaves out the names of a range that were fetched before, and adds the others to fetched.
func machinesOfWord(ctx context.Context, c *client.Client, word string, fetched map[string]bool) ([]types.Machine, error) {
	if IsRange(ctx, c, word) {
		return machinesInRange(ctx, c, word, fetched)
	}
	id, err := MachineID(ctx, c, word)
	if err != nil {
		return nil, err
	}
	m, err := c.Machine(ctx, id)
	return []types.Machine{m}, err
}

func machinesInRange(ctx context.Context, c *client.Client, word string, fetched map[string]bool) (machines []types.Machine, _ error) {
	names, err := namerange.Expand(word)
	if err != nil {
		return nil, &UsageError{err}
	}
	for _, name := range names {
		if fetched[name] {
			continue
		}
		fetched[name] = true
		m, err := c.Machine(ctx, name)
		if client.StatusOf(err) == http.StatusNotFound {
			return nil, &Hinted{NotFound("machine %s not found; nothing was changed", name), rangeHint(ctx, c, word)}
		}
		if err != nil {
			return nil, err
		}
		machines = append(machines, m)
	}
	return machines, nil
}

// rangeHint recommends the range as a filter, unless the node would refuse that, as it does for wrong padding.
func rangeHint(ctx context.Context, c *client.Client, word string) string {
	if _, err := c.WhyNoMachine(ctx, "name="+word); client.StatusOf(err) == http.StatusBadRequest {
		return strings.Map(Harmless, err.Error())
	}
	return "to skip the missing machines of a range, use --select " + SingleQuoted("name="+word)
}

// MachineIDsOf returns the ID of each machine.
func MachineIDsOf(machines []types.Machine) (ids []string) {
	for _, m := range machines {
		ids = append(ids, m.ID)
	}
	return ids
}
