package powercmd

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// certificateFlags make "machine bmc" trust the new certificates of a selection.
type certificateFlags struct{ trustCertificates bool }

func (f *certificateFlags) registerCertificates(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.trustCertificates, "trust-certificates", false, "with --select: show changed BMC certificates and prompt to trust them")
	cmd.Flags().Int("count", 0, "with --trust-certificates or --enable-ipmi: skip the prompt if it is about exactly this `number` of BMCs")
}

func (o *bmcOptions) checkCertificateFlags(cmd *cobra.Command, args []string) error {
	given := cmd.Flags().Changed
	switch {
	case !o.trustCertificates && !o.account.onlyEnablesIPMI() && given("count"):
		return &cli.UsageError{Err: errors.New("--count requires --trust-certificates, or --enable-ipmi without --create-account")}
	case !o.trustCertificates:
		return nil
	case o.confirm:
		return &cli.UsageError{Err: errors.New("--use-reported cannot be combined with --trust-certificates")}
	case !o.selects(cmd):
		return &cli.UsageError{Err: errors.New("--trust-certificates needs --select FILTER; for one machine, use --trust FINGERPRINT")}
	case o.delete || o.changes(cmd, args):
		return &cli.UsageError{Err: errors.New("--trust-certificates cannot be combined with other changes")}
	}
	return nil
}

// trustSelected shows the new certificates, trusts exactly those, and waits until each BMC has been tried.
func (o *bmcOptions) trustSelected(cmd *cobra.Command, node *cli.Node, c *client.Client, matched []types.Machine) error {
	action := types.MachinesAction{Action: "trust_certificates", Certificates: map[string]types.CertificateChange{}}
	for _, m := range matched {
		action.Machines = append(action.Machines, m.ID)
	}
	plan, err := c.PlanAction(cmd.Context(), action)
	if err != nil {
		return err
	}
	action.Machines = nil
	for _, outcome := range plan.Machines {
		if outcome.Certificate != nil {
			action.Machines = append(action.Machines, outcome.MachineID)
			action.Certificates[outcome.MachineID] = *outcome.Certificate
		}
	}
	count := len(action.Machines)
	if err := showCertificates(cmd.ErrOrStderr(), plan.Machines, count); err != nil {
		return err
	}
	if err := confirm.ConfirmCountWith(cmd, "count", count, "trust "+plain.Count(count, "certificate")); err != nil {
		return err
	}
	refusals := map[string]string{}
	if count > 0 {
		outcomes, err := c.ActOnMachines(cmd.Context(), action)
		if err != nil {
			return err
		}
		for _, outcome := range outcomes {
			refusals[outcome.MachineID] = cmp.Or(outcome.Problem, outcome.LeftOut)
		}
	}
	shown := slices.DeleteFunc(matched, func(m types.Machine) bool { return action.Certificates[m.ID].SeenPin == "" })
	return powerEach(node, cmd, c, shown, !o.noWait, isIdle, func(id string) error {
		if refusals[id] != "" {
			return &client.Error{Problem: *types.NewProblem(http.StatusConflict, refusals[id])}
		}
		return nil
	})
}

func showCertificates(out io.Writer, plan []types.Outcome, count int) error {
	err := cli.Table(out, func(w io.Writer) {
		if count == 0 {
			cli.Row(w, "no new certificates to trust")
			return
		}
		cli.Row(w, "NAME", "ADDRESS", "TRUSTED", "NEW")
		for _, o := range plan {
			if change := o.Certificate; change != nil {
				cli.Row(w, o.Name, change.Address, change.Pin, change.SeenPin)
			}
		}
	})
	for _, o := range plan {
		if o.LeftOut != "" {
			cli.Row(out, o.Name+" is skipped: "+o.LeftOut)
		}
	}
	if count > 0 {
		cli.Row(out, "Certificates change after a BMC reset or firmware update. A change can also mean that a different device has the address, and would receive the BMC password.")
	}
	return err
}
