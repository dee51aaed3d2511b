package cli

import (
	"context"
	"errors"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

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
