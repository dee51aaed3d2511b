package cli

import (
	"errors"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus"
)

// asConfigError reports whether err is about a node's configuration, and returns its hint if it has one.
func asConfigError(err error) (hint string, ok bool) {
	var c *config.Error
	if !errors.As(err, &c) {
		return "", false
	}
	return c.Hint, true
}

// nodeMustNotRun reports whether a node has ended for a reason that another start would not change.
func nodeMustNotRun(err error) bool {
	return errors.Is(err, cluster.ErrMustJoin) || errors.Is(err, consensus.ErrDuplicate)
}
