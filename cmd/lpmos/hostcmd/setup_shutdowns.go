//go:build linux

package hostcmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
)

// policyWait is how long setup waits for each answer of the node that it has started.
const policyWait = 10 * time.Second

// offerConfirmShutdowns asks, if it may, whether programs have to confirm shutdowns, and reports whether
// they have to. The node runs either way, so nothing here is an error.
func offerConfirmShutdowns(cmd *cobra.Command, c *client.Client, mayAsk bool) (demanded bool) {
	ctx, cancel := context.WithTimeout(cmd.Context(), policyWait)
	defer cancel()
	p, err := c.Policy(ctx)
	if err != nil {
		return false
	}
	if p.ConfirmShutdowns == api.ConfirmAlways {
		return true
	}
	if !mayAsk || !wantsConfirmShutdowns(cmd) {
		return false
	}
	if err := demandShutdowns(cmd.Context(), c); err != nil {
		_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: the policy was not changed: %v\n\n", err)
		return false
	}
	_, _ = fmt.Fprint(cmd.ErrOrStderr(), "Saved in the policy; lpmos policy set --confirm-shutdowns interactive undoes it.\n\n")
	return true
}

// wantsConfirmShutdowns takes Enter for yes, and the end of the input for no.
func wantsConfirmShutdowns(cmd *cobra.Command) bool {
	out := cmd.ErrOrStderr()
	_, _ = fmt.Fprint(out, "\nBefore running machines are shut down, people are asked for their number.\n")
	for range tries {
		_, _ = fmt.Fprint(out, "Should scripts and API clients have to give it, too? Recommended; yes or no [yes]: ")
		answer, err := cli.ReadLine(cmd.Context(), cmd.InOrStdin())
		if err != nil {
			_, _ = fmt.Fprintln(out)
			return false
		}
		switch strings.ToLower(answer) {
		case "", "y", "yes":
			return true
		case "n", "no":
			return false
		}
	}
	return false
}

// demandShutdowns reads the policy again, since somebody may have changed it while the question was open.
func demandShutdowns(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, policyWait)
	defer cancel()
	p, err := c.Policy(ctx)
	if err != nil {
		return err
	}
	p.ConfirmShutdowns = api.ConfirmAlways
	_, err = c.SetPolicy(ctx, p.PolicyRequest)
	return err
}
