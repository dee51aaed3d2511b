package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// exchangeRevisions puts the current revision on the response, and the one that the caller was shown into every
// command of the request. It runs before the handler, so the response is never older than its revision.
func (s *Server) exchangeRevisions(w http.ResponseWriter, r *http.Request) (*http.Request, error) {
	if !auth.CallerOf(r.Context()).SignedIn() {
		return r, nil
	}
	var now fleet.Revision
	s.cfg.Cluster.View(func(st *fleet.State) { now = st.Revision() })
	w.Header().Set(types.RevisionHeader, formatRevision(now))
	text := r.Header.Get(types.ShownHeader)
	if text == "" {
		return r, nil
	}
	shown, err := parseRevision(text)
	if err != nil {
		return r, types.NewProblem(http.StatusBadRequest, fmt.Sprintf(
			"invalid %s header %.40q; send the %s header of an earlier response", types.ShownHeader, text, types.RevisionHeader))
	}
	return r.WithContext(withShown(r.Context(), shown)), nil
}

func withShown(ctx context.Context, shown fleet.Revision) context.Context {
	origin := fleet.OriginOf(ctx)
	origin.Shown = shown
	return fleet.WithOrigin(ctx, origin)
}

func formatRevision(r fleet.Revision) string { return fmt.Sprintf("%d.%d", r.Epoch, r.Index) }

// parseRevision reads EPOCH.INDEX, or the bare index that the frames of the event stream have.
func parseRevision(text string) (fleet.Revision, error) {
	if !strings.Contains(text, ".") {
		text = "0." + text
	}
	epochText, indexText, _ := strings.Cut(text, ".")
	epoch, epochErr := strconv.ParseUint(epochText, 10, 64)
	index, indexErr := strconv.ParseUint(indexText, 10, 64)
	// An index of 0 would turn the check off, although it means that the caller has seen no allocation.
	return fleet.Revision{Epoch: epoch, Index: max(index, 1)}, cmp.Or(epochErr, indexErr)
}
