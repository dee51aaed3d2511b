package powercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// accountFlags are the flags of "machine bmc" that have agents create accounts.
type accountFlags struct{ create, enableIPMI bool }

func (f *accountFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.create, "create-account", false, "create a BMC account through the machine's agent, and use the reported BMC address; prompts for confirmation unless ADDRESS matches the reported address")
	cmd.Flags().BoolVar(&f.enableIPMI, "enable-ipmi", false, "enable IPMI over LAN through Redfish or, with --create-account, through the agent; this exposes BMC passwords to offline cracking")
}

func (f *accountFlags) onlyEnablesIPMI() bool { return f.enableIPMI && !f.create }

func (f *accountFlags) check(cmd *cobra.Command) error {
	for _, other := range []string{"use-reported", "trust", "trust-certificates", "delete", "user", "password-file", "ask-password", "no-password"} {
		if f.create && cmd.Flags().Changed(other) {
			return &cli.UsageError{Err: fmt.Errorf("--create-account cannot be combined with --%s", other)}
		}
	}
	return nil
}

// accountResult is what came of --create-account for one machine.
type accountResult struct {
	powerResult
	// Unchanged says why no account was needed.
	Unchanged string `json:"unchanged,omitempty"`
}

// createAccounts is "machine bmc --create-account".
func (o *bmcOptions) createAccounts(cmd *cobra.Command, node *cli.Node, c *client.Client, args []string) error {
	action, err := o.accountAction(cmd, c, args)
	if err != nil {
		return err
	}
	action.DryRun = true
	outcomes, err := c.ActOnMachines(cmd.Context(), action)
	if err != nil {
		return err
	}
	action.DryRun, action.Machines = false, nil
	for _, outcome := range outcomes {
		if outcome.Result == "changed" {
			action.Machines = append(action.Machines, outcome.MachineID)
		}
	}
	if len(action.Machines) > 0 {
		if len(args) < 2 {
			if err := reviewAccounts(cmd, action, outcomes); err != nil {
				return err
			}
		}
		approved, err := c.ActOnMachines(cmd.Context(), action)
		if err != nil {
			return err
		}
		for _, a := range approved {
			outcomes[slices.IndexFunc(outcomes, func(o types.Outcome) bool { return o.MachineID == a.MachineID })] = a
		}
	}
	if len(action.Machines) > 0 && !o.noWait {
		cli.Row(cmd.ErrOrStderr(), "waiting for the result; pressing Ctrl-C does not cancel the operation")
	}
	results := make([]accountResult, len(outcomes))
	for i, outcome := range outcomes {
		if results[i], err = o.awaitAccount(cmd, c, outcome); err != nil {
			return err
		}
	}
	if len(args) == 0 {
		return showAccounts(cmd, node, results)
	}
	r := results[0]
	return cmp.Or(node.Print(cmd.OutOrStdout(), r, func(w io.Writer) {
		if r.err() == nil {
			cli.Row(w, r.Name, r.text())
		}
	}), r.err())
}

// accountAction names the machines, each with the address that is to be confirmed.
func (o *bmcOptions) accountAction(cmd *cobra.Command, c *client.Client, args []string) (types.MachinesAction, error) {
	action := types.MachinesAction{Action: "create_bmc_account", EnableIPMI: o.account.enableIPMI, BMCs: map[string]string{}}
	if len(args) == 0 {
		all, err := confirm.NamedOrMatching(cmd, c, o.ranges, o.filter)
		if err != nil {
			return action, err
		}
		for _, m := range all {
			action.Machines = append(action.Machines, m.ID)
		}
	} else {
		id, err := cli.MachineID(cmd.Context(), c, args[0])
		if err != nil {
			return action, err
		}
		action.Machines = []string{id}
	}
	for _, id := range action.Machines {
		b, err := c.BMC(cmd.Context(), id)
		if err != nil {
			return action, err
		}
		action.BMCs[id] = b.Claimed
		if len(args) == 2 {
			action.BMCs[id] = args[1]
		}
	}
	return action, nil
}

// reviewAccounts has the admin read and accept the reported addresses, and what will be made there.
func reviewAccounts(cmd *cobra.Command, action types.MachinesAction, planned []types.Outcome) error {
	w := cmd.ErrOrStderr()
	for _, outcome := range planned {
		if outcome.Result == "changed" {
			cli.Row(w, outcome.Name+" reports its BMC at "+action.BMCs[outcome.MachineID])
		}
	}
	cli.Row(w)
	cli.Row(w, "The agent will create a BMC operator account with serial over LAN access, named lpmos plus eight")
	cli.Row(w, "characters. Its random password is stored only in this cluster. No other account is changed.")
	cli.Row(w, "LPMOS will use the new account over IPMI instead of any existing credentials for that BMC.")
	if action.EnableIPMI {
		warnOfIPMI(w)
	}
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; nothing was changed")}, Hint: "specify the address: lpmos machine bmc MACHINE ADDRESS --create-account"}
	}
	answer, err := cli.PromptLine(cmd, "\nType yes to create "+plain.Count(len(action.Machines), "account")+": ")
	if err == nil && answer != "yes" {
		err = errors.New("not confirmed; nothing was changed")
	}
	return err
}

// awaitAccount waits until the agent has answered and the login has been tried. It does not wait for a machine to boot.
func (o *bmcOptions) awaitAccount(cmd *cobra.Command, c *client.Client, outcome types.Outcome) (r accountResult, err error) {
	m, err := c.Machine(cmd.Context(), outcome.MachineID)
	if err != nil {
		return r, err
	}
	r.powerResult = powerResult{m.ID, m.Name, m.Power}
	switch {
	case outcome.Problem != "":
		r.Power = types.Power{Driver: m.Power.Driver, State: m.Power.State, Problem: outcome.Problem}
		return r, nil
	case len(outcome.Warnings) > 0:
		r.Unchanged = outcome.Warnings[0]
		return r, nil
	case !o.noWait && !r.has("waiting"):
		if r.powerResult, err = awaitPower(cmd, c, m.ID); err != nil {
			return r, err
		}
	}
	switch {
	case r.has("failed"):
		r.Doing, r.Kind, r.Problem, r.Hint = "", "", "no account was set up: "+r.Account.Problem, r.Account.Hint
	case r.has("waiting"):
		r.Kind, r.Problem, r.Hint = "", "", "" // they are about the login that is to be replaced
	case r.has("created") && r.Problem != "":
		r.Problem = "the account was created, but " + r.Problem
	}
	return r, nil
}

func (r accountResult) has(status string) bool { return r.Account != nil && r.Account.Status == status }

// text describes a result that is no failure.
func (r accountResult) text() string {
	switch {
	case r.Unchanged != "":
		return "unchanged: " + r.Unchanged
	case r.has("waiting"):
		return "approved until " + r.Account.Expires.Local().Format("15:04") + ". " + r.Account.Hint
	case r.Doing != "":
		return r.Doing
	case !r.has("created"):
		return "no account was set up, but the existing BMC credentials work"
	}
	return "the account was created and verified; the power is " + r.State
}

func showAccounts(cmd *cobra.Command, node *cli.Node, results []accountResult) error {
	failures := slices.DeleteFunc(slices.Clone(results), func(r accountResult) bool { return r.err() == nil })
	err := node.Print(cmd.OutOrStdout(), results, func(w io.Writer) {
		for _, r := range results {
			if r.err() == nil {
				cli.Row(w, r.Name, r.text())
			}
		}
		for _, r := range failures {
			cli.Row(w, r.Name, cli.JoinWords("FAILED:", r.Problem+".", r.Hint))
		}
	})
	if err == nil && len(failures) > 0 {
		err = fmt.Errorf("failed for %d of %s", len(failures), plain.Count(len(results), "machine"))
	}
	return err
}

// showAccount tells of a request for an account that has not led to one.
func showAccount(w io.Writer, a *types.BMCAccount) {
	if a == nil {
		return
	}
	switch a.Status {
	case "waiting":
		cli.Row(w, "new account", "approved until "+a.Expires.Local().Format("15:04"))
	case "creating":
		cli.Row(w, "new account", "being created by the agent")
	case "failed":
		cli.Row(w, "NO NEW ACCOUNT", a.Problem)
	}
	cli.OptionalRows(w, "next step", a.Hint)
}
