package cli

import (
	"context"
	"net/http"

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
	seen := map[string]bool{}
	for _, word := range words {
		machines, err := machinesOfWord(ctx, c, word)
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

// ExpandRanges replaces each range by the IDs of its machines, and keeps the other words.
func ExpandRanges(ctx context.Context, c *client.Client, words []string) (expanded []string, _ error) {
	for _, word := range words {
		if !IsRange(ctx, c, word) {
			expanded = append(expanded, word)
			continue
		}
		machines, err := machinesInRange(ctx, c, word)
		if err != nil {
			return nil, err
		}
		expanded = append(expanded, MachineIDsOf(machines)...)
	}
	return expanded, nil
}

func machinesOfWord(ctx context.Context, c *client.Client, word string) ([]types.Machine, error) {
	if IsRange(ctx, c, word) {
		return machinesInRange(ctx, c, word)
	}
	id, err := MachineID(ctx, c, word)
	if err != nil {
		return nil, err
	}
	m, err := c.Machine(ctx, id)
	return []types.Machine{m}, err
}

func machinesInRange(ctx context.Context, c *client.Client, word string) (machines []types.Machine, _ error) {
	names, err := namerange.Expand(word)
	if err != nil {
		return nil, &UsageError{err}
	}
	for _, name := range names {
		m, err := c.Machine(ctx, name)
		if client.StatusOf(err) == http.StatusNotFound {
			return nil, &Hinted{NotFound("machine %s not found; nothing was changed", name),
				"to skip the missing machines of a range, use --select " + SingleQuoted("name="+word)}
		}
		if err != nil {
			return nil, err
		}
		machines = append(machines, m)
	}
	return machines, nil
}

// MachineIDsOf returns the ID of each machine.
func MachineIDsOf(machines []types.Machine) (ids []string) {
	for _, m := range machines {
		ids = append(ids, m.ID)
	}
	return ids
}
