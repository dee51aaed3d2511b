//go:build linux

package hostcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
)

// policyWait is how long setup waits for the node that it has started.
const policyWait = 20 * time.Second

// saveConfirmShutdowns has programs confirm shutdowns if that is wanted, and reports whether
// they have to. The node runs either way, so nothing here is an error.
func saveConfirmShutdowns(cmd *cobra.Command, c *client.Client, wanted bool) (demanded bool) {
	ctx, cancel := context.WithTimeout(cmd.Context(), policyWait)
	defer cancel()
	p, err := c.Policy(ctx)
	if err == nil && p.ConfirmShutdowns == shared.ConfirmAlways {
		return true
	}
	if !wanted {
		return false
	}
	if err == nil {
		p.ConfirmShutdowns = shared.ConfirmAlways
		_, err = c.SetPolicy(ctx, p.PolicyRequest)
	}
	if err != nil {
		_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: the policy was not changed: %v\n\n", err)
		return false
	}
	_, _ = fmt.Fprint(cmd.ErrOrStderr(), "Policy saved. To undo, run lpmos policy set --confirm-shutdowns interactive.\n\n")
	return true
}
