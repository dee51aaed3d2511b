package powercmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// ipmiResult is what came of --enable-ipmi for one machine.
type ipmiResult struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name"`
	Changed   bool   `json:"changed"`
	Problem   string `json:"problem,omitempty"`
}

func (r ipmiResult) show(w io.Writer) {
	switch {
	case r.Problem != "":
		cli.Row(w, r.Name, "FAILED: "+r.Problem)
	case r.Changed:
		cli.Row(w, r.Name, "IPMI enabled")
	default:
		cli.Row(w, r.Name, "IPMI is already enabled")
	}
}

func warnOfIPMI(w io.Writer) {
	cli.Row(w, "IPMI over LAN will be ENABLED if it is disabled. IPMI exposes the password of every BMC account")
	cli.Row(w, "to offline cracking by anyone who can reach the BMC.")
}

func confirmIPMI(cmd *cobra.Command, count int) error {
	warnOfIPMI(cmd.ErrOrStderr())
	return confirm.ConfirmCountWith(cmd, "count", count, "enable IPMI on "+plain.Count(count, "BMC"))
}

// enableIPMI is "machine bmc MACHINE --enable-ipmi".
func enableIPMI(cmd *cobra.Command, node *cli.Node, c *client.Client, name string) error {
	id, err := cli.MachineID(cmd.Context(), c, name)
	if err != nil {
		return err
	}
	m, err := c.Machine(cmd.Context(), id)
	if err != nil {
		return err
	}
	if err := confirmIPMI(cmd, 1); err != nil {
		return err
	}
	result, err := c.EnableIPMI(cmd.Context(), id)
	if err != nil {
		return fmt.Errorf("cannot enable IPMI for %s: %w", m.Name, err)
	}
	r := ipmiResult{MachineID: id, Name: m.Name, Changed: result.Changed}
	return node.Print(cmd.OutOrStdout(), r, r.show)
}

// enableIPMIOnAll is "machine bmc --select FILTER --enable-ipmi".
func enableIPMIOnAll(cmd *cobra.Command, node *cli.Node, c *client.Client, all []types.Machine) error {
	for _, m := range all {
		cli.Row(cmd.ErrOrStderr(), m.Name)
	}
	if err := confirmIPMI(cmd, len(all)); err != nil {
		return err
	}
	results := make([]ipmiResult, len(all))
	var requests errgroup.Group
	requests.SetLimit(8)
	for i, m := range all {
		requests.Go(func() error {
			result, err := c.EnableIPMI(cmd.Context(), m.ID)
			results[i] = ipmiResult{MachineID: m.ID, Name: m.Name, Changed: result.Changed}
			if err != nil {
				results[i].Problem = err.Error()
			}
			return nil
		})
	}
	_ = requests.Wait() // each result keeps its own error
	err := node.Print(cmd.OutOrStdout(), results, func(w io.Writer) {
		for _, r := range results {
			r.show(w)
		}
	})
	failed := countFunc(results, func(r ipmiResult) bool { return r.Problem != "" })
	if err == nil && failed > 0 {
		err = fmt.Errorf("failed for %d of %s", failed, plain.Count(len(all), "machine"))
	}
	return err
}
