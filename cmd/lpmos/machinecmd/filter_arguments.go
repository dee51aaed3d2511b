package machinecmd

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/namerange"
)

// mayBeName reports whether an argument could be meant as a machine, and not only as a filter term.
func mayBeName(word string) bool {
	_, notMAC := wire.ParseMAC(word)
	return notMAC == nil || (word != "" && !strings.HasPrefix(word, "-") && !strings.ContainsAny(word, `=:<>*"' `))
}

// filterOfArguments returns the filter of a command whose arguments are filter terms. Other commands take machines
// there, so several machines or a range select those machines, and a possible name that selects nothing is an error.
func filterOfArguments(ctx context.Context, c *client.Client, args []string, selected string) (string, error) {
	filter, _, err := readArguments(ctx, c, args, selected, false)
	return filter, err
}

// readArguments is filterOfArguments. With details, it also returns the machines if any argument may be a name.
func readArguments(ctx context.Context, c *client.Client, args []string, selected string, details bool) (string, []types.Machine, error) {
	names := slices.DeleteFunc(slices.Clone(args), func(word string) bool { return !mayBeName(word) })
	filter := cli.JoinWords(append(slices.Clone(args), selected)...)
	if len(names) == 0 {
		return filter, nil, nil
	}
	term, matched, err := nameTerm(ctx, c, types.MachineLookup{Words: names, Details: details})
	if err != nil {
		return "", nil, err
	}
	rest := cli.JoinWords(append(slices.DeleteFunc(slices.Clone(args), mayBeName), selected)...)
	if term != "" {
		filter = cli.JoinWords(term, rest)
	}
	switch {
	case term != "" && rest == "":
		slices.SortFunc(matched, func(a, b types.Machine) int { return strings.Compare(a.ID, b.ID) }) // like a filter
		return filter, matched, nil
	case term != "" && details && len(filter) > maxFilter:
		ids := cli.MachineIDsOf(matched)
		matched, err = c.SelectMachines(ctx, rest)
		matched = slices.DeleteFunc(matched, func(m types.Machine) bool { return !slices.Contains(ids, m.ID) })
	default:
		matched, err = c.SelectMachines(ctx, filter)
	}
	if err == nil && len(matched) == 0 {
		err = confirm.NoMatch(ctx, c, filter)
	}
	return filter, matched, err
}

// maxFilter is the length of the longest filter that the node takes.
const maxFilter = 2000

// nameTerm returns the term that selects several machines or a range, or "" if the words are only text to search for.
func nameTerm(ctx context.Context, c *client.Client, lookup types.MachineLookup) (string, []types.Machine, error) {
	isAlone := len(lookup.Words) == 1
	if isAlone && !namerange.Contains(lookup.Words[0]) {
		return "", nil, nil
	}
	found, err := c.LookUpMachines(ctx, lookup)
	if err != nil || (isAlone && !found.Words[0].Range) {
		return "", nil, err
	}
	var values, others []string
	for _, match := range found.Words {
		err := cli.MatchError(ctx, c, match)
		switch {
		case client.StatusOf(err) == http.StatusNotFound && !match.Range:
			others = append(others, match.Word)
		case err != nil:
			return "", nil, err
		case match.Range:
			values = append(values, match.Word)
		default:
			values = append(values, `"`+match.Machines[0].Name+`"`)
		}
	}
	switch {
	case len(values) == 0:
		return "", nil, nil
	case len(others) > 0:
		return "", nil, &cli.Hinted{Err: cli.NotFound("machine %s not found", others[0]), Hint: "to search for text, pass it to --select"}
	}
	return "name=" + strings.Join(values, ","), found.Machines, nil
}
