package appliance

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A refusal ends an agent's install; a server-side error is retried.
func TestWhichTroubleWithChunksEndsAnInstall(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err  error
		want fleet.Code
	}{
		{nil, ""},
		{fmt.Errorf("chunk 70: %w", images.ErrBadRequest), fleet.Invalid},
		{fmt.Errorf("manifest: %w", images.ErrNotFound), fleet.NotFound},
		{fmt.Errorf("chunk 3: %w", images.ErrSourceExhausted), fleet.Precondition},
		{fmt.Errorf("chunk 3: %w", images.ErrCorrupt), fleet.Precondition},
		{fmt.Errorf("manifest: %w", images.ErrNotYet), ""},
		{errors.New("too many open files"), ""},
	} {
		err := chunkError(c.err)
		if got := fleet.ErrorCode(err); got != c.want || (err == nil) != (c.err == nil) {
			t.Errorf("%v becomes %v (%q), want %q", c.err, err, got, c.want)
		}
	}
}

func TestImageErrorsReachPeople(t *testing.T) {
	t.Parallel()
	var refused *fleet.Error
	if err := imageError(&images.RefusedError{Reason: "it is a web page"}); !errors.As(err, &refused) || refused.Code != fleet.Invalid {
		t.Errorf("a refused image: %#v", err)
	}
	var problem *types.Problem
	full := fmt.Errorf("import: %w", &images.SpaceError{Free: 1 << 30, Need: 2 << 30})
	if err := imageError(full); !errors.As(err, &problem) || problem.Status != http.StatusInsufficientStorage || problem.Detail != full.Error() {
		t.Errorf("a full disk: %#v", err)
	}
	if err := imageError(io.EOF); err != io.EOF {
		t.Errorf("anything else: %v", err)
	}
}
