package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

// IfVersion returns a copy of the client that changes or deletes an object only if it still has this version, which
// is the Version field of the object that was read. An empty version requires nothing.
func (c *Client) IfVersion(version string) *Client {
	other := *c
	other.precondition = nil
	if version != "" {
		other.precondition = http.Header{"If-Match": {`"` + version + `"`}}
	}
	return &other
}

// IfAbsent returns a copy of the client that adds an object only if it does not exist.
func (c *Client) IfAbsent() *Client {
	other := *c
	other.precondition = http.Header{"If-None-Match": {"*"}}
	return &other
}

// IsVersionConflict reports whether the precondition of IfVersion or IfAbsent has failed. Nothing was changed.
func IsVersionConflict(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && len(e.Errors) > 0 && e.Errors[0].Location == types.PreconditionLocation
}

// RetryEdit runs edit, which reads an object, changes it and saves it with IfVersion. It starts over if somebody else
// changed the object in between. A node that was behind has caught up by the time that it reports the conflict.
func RetryEdit(ctx context.Context, edit func() error) error {
	const maxTries = 100
	for try := 1; ; try++ {
		err := edit()
		if !IsVersionConflict(err) || try == maxTries {
			return err
		}
		select {
		case <-time.After(rand.N(time.Duration(try) * 5 * time.Millisecond)): // so that rivals do not collide again
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
