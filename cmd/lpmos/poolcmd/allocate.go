package poolcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const untilHelp = "expiry `time`, when the machines are returned and erased: a duration such as 3d or 8h, or a date such as '2027-01-15 18:00'"

func MachineAllocate(node *cli.Node) *cobra.Command {
	var req types.AllocationRequest
	var pool string
	var wait bool
	var waitLimit cli.Span
	cmd := &cobra.Command{Use: "allocate --for TEXT", Short: "Allocate machines from a pool and optionally install an OS", Args: cobra.NoArgs,
		Long: "Allocates --count free machines, or none if too few are available. Until they are returned, only you and admins " +
			"can install them, erase them or control their power.\n\n" +
			"With --preset or any other install setting, the OS is installed without a prompt. Add --wait to print the login details.\n\n" +
			"Every run gets other machines. Only a run with the same --request-id returns the same machines, without reinstalling them.",
		Example: `  lpmos machine allocate --pool lab --for 'kernel tests' --until 3d
  # Two large machines, installed and ready for ssh
  lpmos machine allocate --count 2 --select 'memory>=256G' \
    --for benchmarks --preset web --wait`}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&pool, "pool", "", "pool `name`; required if there are multiple pools")
	f.IntVar(&req.Count, "count", 1, "`number` of machines to allocate")
	f.StringVar(&req.Select, "select", "", "allocate only machines that match this `filter`, such as 'memory>=256G'")
	f.StringVar(&req.Purpose, "for", "", "`text` describing the purpose of the allocation, visible to other users")
	f.String("until", "", untilHelp)
	f.StringVar(&req.Group, "group", "", "allocate to the group with this `name` instead of yourself")
	f.StringVar(&req.Key, "request-id", "", "unique `ID` that makes the command safe to repeat, such as a CI job's ID (default: a new ID)")
	f.BoolVar(&wait, "wait", false, "show progress until the machines have booted")
	f.Var(&waitLimit, "wait-for-machines", "if too few machines are free, wait up to this `time`, such as 2h")
	readInstall := installcmd.OptionalInstall(cmd)
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
		if strings.TrimSpace(req.Purpose) == "" || req.Count < 1 {
			return &cli.UsageError{Err: errors.New("--for must describe the purpose of the allocation, and --count must be at least 1")}
		}
		req.AllocationEnd, err = endIn(cmd)
		if err != nil {
			return err
		}
		req.Install, err = readInstall(c)
		if err != nil {
			return err
		}
		name, err := choosePool(cmd.Context(), c, pool)
		if err != nil {
			return err
		}
		req.Key = cmp.Or(req.Key, rand.Text())
		got, err := allocateWhenFree(cmd, c, name, req, waitLimit)
		if err != nil {
			if status := client.StatusOf(err); status == 0 || status >= http.StatusInternalServerError {
				offerRepeat(cmd, "machines may have been allocated; to repeat the request without allocating twice", req.Key)
			}
			return err
		}
		err = report(cmd, node, c, got, wait && req.Install != nil)
		switch {
		case err != nil:
			offerRepeat(cmd, "to repeat the command for the same machines", req.Key)
		case len(got.Batches) > 0 && !wait:
			offerRepeat(cmd, "to follow the install and print the login details", req.Key, "--wait")
		}
		return err
	})
	installcmd.UserDataFlags(cmd)
	return cmd
}

// offerRepeat ends the command with itself and its request ID, without which a repeat would allocate more machines.
func offerRepeat(cmd *cobra.Command, purpose, requestID string, flags ...string) {
	flags = append(flags, "--request-id")
	cli.OfferCommands(cmd, purpose, cli.SameCommand(cmd, flags, append(flags, requestID)...))
}

func choosePool(ctx context.Context, c *client.Client, named string) (string, error) {
	if named != "" {
		return named, nil
	}
	all, err := c.Pools(ctx)
	switch {
	case err != nil:
		return "", err
	case len(all) == 0:
		return "", cli.NotFound("no pools found; an admin can create a pool with lpmos pool add")
	case len(all) > 1:
		return "", &cli.UsageError{Err: errors.New("multiple pools exist; specify --pool (see lpmos pool list)")}
	}
	return all[0].Name, nil
}

// endIn reads --until. A time from now is left to the node's clock.
func endIn(cmd *cobra.Command) (types.AllocationEnd, error) {
	if !cmd.Flags().Changed("until") {
		return types.AllocationEnd{}, nil
	}
	text := cmd.Flag("until").Value.String()
	var span cli.Span
	if span.Set(text) == nil && span.Duration >= time.Second {
		return types.AllocationEnd{Seconds: int(span.Seconds())}, nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04", time.DateOnly} {
		at, err := time.ParseInLocation(layout, text, time.Local)
		if err != nil {
			continue
		}
		if layout == time.DateOnly { // nobody expects to lose a machine as that day begins
			at = at.AddDate(0, 0, 1).Add(-time.Second)
		}
		return types.AllocationEnd{Until: at}, nil
	}
	return types.AllocationEnd{}, &cli.UsageError{Err: fmt.Errorf("invalid --until %.60q; use a value such as 3d, 8h, 2027-01-15 or '2027-01-15 18:00'", text)}
}

func report(cmd *cobra.Command, node *cli.Node, c *client.Client, got types.Allocated, wait bool) error {
	notes := cmd.ErrOrStderr()
	if got.Earlier > 0 {
		cli.Row(notes, "you already had "+plain.Count(got.Earlier, "machine")+" allocated with this request ID; to change the expiry, use lpmos machine extend")
	}
	for _, warning := range got.Warnings {
		cli.Row(notes, "warning: "+warning)
	}
	var failure error
	if wait {
		failure = awaitLogins(cmd, c, &got)
	}
	if got.Problem != "" {
		failure = fmt.Errorf("the machines are allocated to you, but some installs did not start: %s", got.Problem)
	}
	err := node.Print(cmd.OutOrStdout(), got, func(w io.Writer) { showHeld(w, got.Machines) })
	return cmp.Or(err, failure)
}

// awaitLogins waits for the installs to finish, and then fetches the machines again.
func awaitLogins(cmd *cobra.Command, c *client.Client, got *types.Allocated) error {
	for _, id := range got.Batches {
		if err := installcmd.FollowBatch(cmd, c, id); err != nil {
			return err
		}
	}
	var missing []string
	var installed []types.BatchItem
	for i, old := range got.Machines {
		m, err := c.Machine(cmd.Context(), old.ID)
		if err != nil {
			return err
		}
		got.Machines[i] = m
		result := fleet.UserDataResult(m.Installed)
		switch {
		case m.Login == nil:
			missing = append(missing, m.Name)
		case result == fleet.UserDataFailed && !fleet.HasUserDataFailure(m.Installed): // somebody has accepted it
		case !m.Installed.CameUp.IsZero() || result != "":
			installed = append(installed, types.BatchItem{Name: m.Name, FirstBootResult: result, Reason: m.FirstBootText})
		case cannotReport(cmd, c, m.Installed):
			cli.Row(cmd.ErrOrStderr(), m.Name+": written; this image does not report its first boot")
			installed = append(installed, types.BatchItem{Name: m.Name, NoReport: true})
		default:
			missing = append(missing, m.Name)
		}
	}
	userDataErr := installcmd.ReportUserData(cmd, installed, nil)
	if len(missing) > 0 {
		return fmt.Errorf("%s did not boot, but your allocation is still active; for details, use lpmos machine show", strings.Join(missing, ", "))
	}
	return userDataErr
}

// cannotReport reports whether an OS lacks a first-boot tool, or the partition with the data for that tool.
func cannotReport(cmd *cobra.Command, c *client.Client, in *fleet.Installed) bool {
	if in.Config.Silent() {
		return true
	}
	t, err := c.Task(cmd.Context(), in.TaskID)
	return err == nil && t.Plan != nil && t.Plan.Layout.NoSeed
}

func showHeld(w io.Writer, machines []types.Machine) {
	cli.Header(w, "MACHINE", "HOLDER", "UNTIL", "LOGIN")
	for _, m := range machines {
		login := "(" + m.PhaseText + ")"
		if m.Login != nil {
			login = m.Login.Text
		}
		if a := m.Pool.Held(); a != nil {
			cli.Row(w, m.Name, a.Holder.String(), untilText(a), login)
		}
	}
}
