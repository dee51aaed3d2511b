package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// LookUp has the node resolve any number of words in one request. Check each result with MatchError.
func LookUp(ctx context.Context, c *client.Client, request types.MachineLookup) (types.MachineMatches, error) {
	found, err := c.LookUpMachines(ctx, request)
	if UnknownRequest(err) {
		return lookUpInList(ctx, c, request.Words)
	}
	return found, err
}

// lookUpInList serves a 0.9 node, which has no lookup route, from the list of all its machines.
func lookUpInList(ctx context.Context, c *client.Client, words []string) (types.MachineMatches, error) {
	listed, err := c.Machines(ctx)
	if err != nil {
		return types.MachineMatches{}, err
	}
	var all shared.Fleet
	views, index := map[string]types.Machine{}, map[string][]*fleet.Machine{}
	for _, view := range listed {
		m := &fleet.Machine{ID: view.ID, Name: view.Name}
		m.Labels = view.Labels
		all.Machines = append(all.Machines, m)
		views[m.ID] = view
		keys := []string{m.ID, "name " + strings.ToLower(m.Name), "serial " + strings.ToLower(view.IDs.Serial)}
		for _, key := range append(keys, view.IDs.MACs...) {
			index[key] = append(index[key], m)
		}
	}
	delete(index, "serial ")
	all.Find = func(word string) (*fleet.Machine, error) {
		mac, _ := wire.ParseMAC(word) // no machine has the empty MAC
		for _, key := range []string{views[word].ID, mac, "name " + strings.ToLower(word), "serial " + strings.ToLower(word)} {
			switch found := index[key]; {
			case len(found) == 1:
				return found[0], nil
			case len(found) > 1:
				return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("%d machines match %s; use a MAC or an ID", len(found), word))
			}
		}
		return nil, types.NewProblem(http.StatusNotFound, "machine "+word+" not found")
	}
	found, err := all.LookUp(words)
	if err != nil {
		return found, &UsageError{err}
	}
	for _, id := range shared.MatchedIDs(found.Words...) {
		found.Machines = append(found.Machines, views[id])
	}
	return found, nil
}

// MatchError returns the problem of a word, if any, with advice for the command line.
func MatchError(ctx context.Context, c *client.Client, match types.WordMatch) error {
	p := match.Problem
	switch {
	case p == nil:
		return nil
	case p.Status == http.StatusBadRequest:
		return &UsageError{errors.New(p.Detail)}
	case p.Status == http.StatusNotFound && match.Range:
		return &Hinted{NotFound("%s; nothing was changed", p.Detail), rangeHint(ctx, c, match.Word)}
	case p.Status == http.StatusConflict && shared.IsIDPrefix(match.Word, MachineIDs):
		return ambiguousPrefix(p)
	}
	return withPrefixHint(&client.Error{Problem: *p}, match.Word, MachineIDs)
}
