package machinecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func machineCheck(node *cli.Node) *cobra.Command {
	var order types.CheckOrder
	var filter, format string
	var length cli.Span
	var noTest, restart bool
	cmd := &cobra.Command{Use: "check MACHINE…|--select FILTER", Short: "Run non-destructive memory, disk and network tests",
		Long: "Tests machines that are running the agent or are scheduled to boot it. Other machines are listed with their last known " +
			"health data. Nothing is written to disk.\n\n" +
			"With --restart, the other machines are first powered on or rebooted into the agent through their BMCs. " +
			"Machines with an installed OS boot back into it after the test.\n\n" +
			"With --for, the test is repeated as a burn-in. This needs blank or erased machines, which stay in the agent. " +
			"A machine that fails is not tested again, and the others continue. One that hangs, reboots or loses power is taken out of service.\n\n" +
			"The results table shows each machine's health, its cabling, and any differences from similar machines or from hardware " +
			"expectations.\n\n" +
			"The exit code is 1 if a machine has failing hardware, does not meet an expectation or differs from similar machines. " +
			"Otherwise it is 6 if a machine could not " +
			"be tested, and 0 if all machines passed.\n\n" +
			confirm.FilterHelp,
		Example: "  lpmos machine check --select rack=r7\n  # Power on and test newly delivered machines\n  lpmos machine check --select state=declared --restart\n  # Burn them in overnight\n  lpmos machine check --select rack=r7 --restart --for 8h\n  lpmos machine check --select rack=r7 --no-test --format csv > r7.csv",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			order.Selection, err = cli.NamedOrSelected(cmd.Context(), c, args, filter)
			switch {
			case err != nil:
				return err
			case order.Seconds < fleet.MinCheckSeconds || order.Seconds > fleet.MaxCheckSeconds:
				return &cli.UsageError{Err: fmt.Errorf("--seconds must be between %d and %d", fleet.MinCheckSeconds, fleet.MaxCheckSeconds)}
			case format != "table" && format != "csv":
				return &cli.UsageError{Err: fmt.Errorf("--format must be table or csv, not %q", format)}
			case restart && noTest:
				return &cli.UsageError{Err: errors.New("specify --restart or --no-test, not both")}
			case cmd.Flags().Changed("for") && (noTest || length.Duration < time.Second):
				return &cli.UsageError{Err: errors.New("--for needs a time such as 8h, and cannot be combined with --no-test")}
			}
			var burn *burnIn
			if length.Duration > 0 {
				burn, err = newBurnIn(cmd, c, order.Selection, length.Duration)
				if err != nil {
					return err
				}
				order.Selection = types.Selection{Machines: burn.running()}
				if !cmd.Flags().Changed("seconds") { // a longer test covers more of the memory
					order.Seconds = min(int(length.Seconds()), fleet.MaxCheckSeconds)
				}
			}
			if restart {
				order.Selection, err = confirm.StartMachines(cmd, c, types.MachinesAction{Selection: order.Selection, Action: shared.ActionBootForCheck, Restart: true})
				if err != nil {
					return err
				}
			}
			var t types.CheckTable
			var interruption error
			switch {
			case noTest:
				t, err = c.CheckTable(cmd.Context(), types.CheckQuery{Selection: order.Selection})
			case burn != nil:
				t, interruption = burn.run(cmd.Context(), c, order.Seconds)
			default:
				t, err = runCheck(cmd, c, order)
			}
			switch {
			case err != nil:
				return err
			case len(t.Machines) == 0:
				return confirm.NoMatch(cmd.Context(), c, filter)
			case format == "csv":
				_, err = cmd.OutOrStdout().Write(t.CSV())
			default:
				err = node.Print(cmd.OutOrStdout(), t, func(w io.Writer) { showCheckTable(w, t) })
			}
			return cmp.Or(err, interruption, checkStatus(t))
		})}
	confirm.SelectFlag(cmd, &filter)
	cmd.Flags().IntVar(&order.Seconds, "seconds", shared.DefaultCheckSeconds, "maximum test duration in seconds")
	cmd.Flags().Var(&length, "for", "repeat the test for this `time`, such as 8h; --seconds then defaults to 600")
	cmd.Flags().BoolVar(&restart, "restart", false, "power on or reboot machines that are not running the agent")
	confirm.ConfirmFlag(cmd, confirm.ShutDownMachines)
	cmd.Flags().BoolVar(&noTest, "no-test", false, "show existing results without running a test")
	cmd.Flags().StringVar(&format, "format", "table", "output format: `table or csv`")
	_ = cmd.RegisterFlagCompletionFunc("format", cobra.FixedCompletions([]string{"table", "csv"}, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	return cmd
}

func checkStatus(t types.CheckTable) error {
	switch {
	case slices.ContainsFunc(t.Machines, types.Checkup.Named):
		return &cli.ExitStatus{Code: cli.ExitError}
	case slices.ContainsFunc(t.Machines, func(c types.Checkup) bool { return c.NotTested != "" }):
		return &cli.ExitStatus{Code: cli.ExitWaiting}
	}
	return nil
}

// outagePatience is how long a check goes on asking when no node answers.
const outagePatience = 2 * time.Minute

// checkNodes returns the nodes that can report on a check.
func checkNodes(ctx context.Context, c *client.Client) *cli.Ring {
	nodes := &cli.Ring{Named: c}
	if view, err := c.Cluster(ctx); err == nil {
		nodes.Learn(&view)
	}
	return nodes
}

// isOutage reports whether a request failed because of the node, and was not refused.
func isOutage(err error) bool {
	status := client.StatusOf(err)
	return err != nil && (status == 0 || status >= http.StatusInternalServerError)
}

// requestAtAnyNode repeats a request at one node after another until a node responds.
func requestAtAnyNode(ctx context.Context, nodes *cli.Ring, send func(*client.Client) (types.CheckTable, error)) (types.CheckTable, error) {
	for began := time.Now(); ; nodes.Next() {
		t, err := send(nodes.Asked())
		if !isOutage(err) || time.Since(began) > outagePatience {
			return t, err
		}
		if err := installcmd.NextPoll(ctx); err != nil {
			return t, err
		}
	}
}

// runCheck starts the test and waits for its results, at another node if this one fails. The nodes know
// when to give up on a machine.
func runCheck(cmd *cobra.Command, c *client.Client, order types.CheckOrder) (types.CheckTable, error) {
	ctx := cmd.Context()
	nodes := checkNodes(ctx, c)
	t, err := c.StartCheck(ctx, order)
	if err != nil {
		return t, err
	}
	query := types.CheckQuery{Tests: t.Tests}
	for _, m := range t.Machines {
		query.Machines = append(query.Machines, m.MachineID) // the test may change what a filter selects
	}
	said := ""
	for text := awaitedText(t, order.Seconds); text != ""; text = awaitedText(t, order.Seconds) {
		if text != said {
			said = text
			cli.Row(cmd.ErrOrStderr(), text)
		}
		if err := installcmd.NextPoll(ctx); err != nil {
			return t, err
		}
		t, err = requestAtAnyNode(ctx, nodes, func(c *client.Client) (types.CheckTable, error) { return c.CheckTable(ctx, query) })
		if err != nil {
			return t, &cli.Hinted{Err: err, Hint: "the test continues in the background; to see the results, run lpmos machine check --no-test"}
		}
	}
	return t, nil
}

// awaitedText says which results are still to come, or "".
func awaitedText(t types.CheckTable, seconds int) string {
	count := map[string]int{}
	for _, m := range t.Machines {
		count[m.Testing]++
	}
	var parts []string
	if n := count[shared.TestingRunning]; n > 0 {
		parts = append(parts, fmt.Sprintf("testing %s for up to %d s", plain.Count(n, "machine"), seconds))
	}
	if n := count[shared.TestingAfterNetboot]; n > 0 {
		parts = append(parts, "waiting for "+plain.Count(n, "machine")+" to PXE boot; the test will run even if you interrupt this command")
	}
	return strings.Join(parts, "; ")
}

func showCheckTable(w io.Writer, t types.CheckTable) {
	cli.Header(w, "MACHINE", "RESULT", "MEMORY", "DISKS", "CABLES", "NODE LINK", "READ", "TESTED")
	var untested confirm.SharedNotes
	for _, m := range t.Machines {
		result := m.Cells.Result
		if m.Named() {
			result = strings.ToUpper(result)
		}
		cli.Row(w, m.Name, result, m.Cells.Memory, m.Cells.Disks, m.Cells.Cables, m.Cells.NodeLink, age(m.ReadAt, t.Time), age(m.TestedAt, t.Time))
		switch {
		case m.Cells.Result == notPassed:
			untested.Add("NOT PASSED", m.NotTested, m.Name)
		case m.NotTested != "":
			untested.Add("NOT TESTED", m.NotTested, m.Name)
		}
	}
	_, _ = fmt.Fprintln(w)
	for _, m := range t.Machines {
		for _, finding := range m.Cells.Findings {
			cli.Row(w, m.Name, finding)
		}
	}
	for _, n := range untested.Order {
		cli.Row(w, n.Kind, strings.Join(untested.Machines[n], ", ")+": "+n.Text)
	}
	cli.Row(w, t.Summary)
}

func age(then, now time.Time) string {
	switch d := now.Sub(then); {
	case then.IsZero():
		return "never"
	case d < time.Minute:
		return "just now"
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min ago", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h ago", d/time.Hour)
	default:
		return fmt.Sprintf("%d days ago", d/(24*time.Hour))
	}
}

// showCheckup is the part of machine show about health and cables. c may be nil. It does not repeat the
// findings that were already shown.
func showCheckup(w io.Writer, c *types.Checkup, shown []string) {
	if c == nil || len(c.Lines)+len(c.Cells.Findings) == 0 {
		return
	}
	dates := ""
	if !c.ReadAt.IsZero() {
		dates += ", read " + cli.When(c.ReadAt)
	}
	if !c.TestedAt.IsZero() {
		dates += ", tested " + cli.When(c.TestedAt)
	}
	cli.Row(w, "health", c.Cells.Result+dates)
	for _, line := range c.Lines {
		cli.Row(w, " ", line.Part+": "+line.Text)
	}
	for _, finding := range c.Cells.Findings {
		if !slices.Contains(shown, finding) {
			cli.Row(w, "FINDING", finding)
		}
	}
}
