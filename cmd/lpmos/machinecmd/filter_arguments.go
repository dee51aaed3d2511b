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
)

// mayBeName reports whether an argument could be meant as a machine, and not only as a filter term.
func mayBeName(word string) bool {
	_, notMAC := wire.ParseMAC(word)
	return notMAC == nil || (word != "" && !strings.HasPrefix(word, "-") && !strings.ContainsAny(word, `=:<>*"' `))
}

// filterOfArguments returns the filter of a command whose arguments are filter terms. Other commands take machines
// there, so several machines or a range select those machines, and a possible name that selects nothing is an error.
func filterOfArguments(ctx context.Context, c *client.Client, args []string, selected string) (string, error) {
	names := slices.DeleteFunc(slices.Clone(args), func(word string) bool { return !mayBeName(word) })
	filter := cli.JoinWords(append(slices.Clone(args), selected)...)
	if len(names) == 0 {
		return filter, nil
	}
	if cli.AreSeveral(ctx, c, names) {
		term, err := nameTerm(ctx, c, names)
		if err != nil {
			return "", err
		}
		if term != "" {
			filter = cli.JoinWords(append(slices.DeleteFunc(slices.Clone(args), mayBeName), term, selected)...)
		}
	}
	matched, err := c.SelectMachines(ctx, filter)
	if err == nil && len(matched) == 0 {
		err = confirm.NoMatch(ctx, c, filter)
	}
	return filter, err
}

// nameTerm returns the term that selects these machines and ranges, or "" if all words are only text to search for.
func nameTerm(ctx context.Context, c *client.Client, words []string) (string, error) {
	var values, others []string
	for _, word := range words {
		machines, err := cli.NamedMachines(ctx, c, []string{word})
		isRange := cli.IsRange(ctx, c, word)
		switch {
		case client.StatusOf(err) == http.StatusNotFound && !isRange:
			others = append(others, word)
		case err != nil:
			return "", err
		case isRange:
			values = append(values, word)
		default:
			values = append(values, `"`+machines[0].Name+`"`)
		}
	}
	switch {
	case len(values) == 0:
		return "", nil
	case len(others) > 0:
		return "", &cli.Hinted{Err: cli.NotFound("machine %s not found", others[0]), Hint: "to search for text, pass it to --select"}
	}
	return "name=" + strings.Join(values, ","), nil
}
