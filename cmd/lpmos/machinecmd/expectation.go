package machinecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func ExpectationCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "expectation", Aliases: []string{"expect"}, Short: "Manage hardware requirements for machines",
		Long: "An expectation defines the hardware that a group of machines must have, such as 256 GB of memory. A\n" +
			"machine that does not meet it cannot be installed until you accept the mismatch."}
	var e types.Expectation
	set := &cobra.Command{Use: "set NAME CONDITION… --select FILTER", Short: "Add or replace an expectation",
		Long: "Saves conditions that every selected machine must meet. lpmos machine check lists the\n" +
			"machines that fail. Installs on those machines are blocked until you run lpmos machine resolve.\n\n" +
			"Conditions use the filter syntax. Quote conditions that contain <, > or *.\n\n" +
			"  memory  memory=256G, dimms=16x16G\n" +
			"  CPU     cores>=32\n" +
			"  disks   disks=4, nvme=2x3.84T, ssd=2, hdd=0\n" +
			"  links   links=2x25G, speed>=10G, switch=leaf-*\n" +
			"  cables  switch=leaf-7 port=Ethernet1 (both on the same cable)\n" +
			"  health  health:good",
		Example: "  lpmos expectation set web nvme=2 memory=256G links=2x25G --select rack=r7",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(args) < 2 || strings.TrimSpace(e.Select) == "" {
				return &cli.UsageError{Err: errors.New("specify a name, conditions such as nvme=2 memory=256G, and --select FILTER ('*' selects all machines)")}
			}
			e.Name, e.Expect = args[0], conditions(args[1:])
			saved, err := c.PutExpectation(cmd.Context(), e)
			if err != nil {
				return err
			}
			if saved.Machines == 0 {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "warning: no machine matches %q, so the expectation has no effect yet\n", saved.Select)
			}
			return node.Print(cmd.OutOrStdout(), saved, func(w io.Writer) { showExpectations(w, []types.Expectation{saved}) })
		})}
	confirm.SelectFlag(set, &e.Select)
	remove := &cobra.Command{Use: "delete NAME", Short: "Delete an expectation", Args: cli.Exactly(1, "an expectation name"),
		Example: "  lpmos expectation delete web",
		RunE:    node.Act("deleted", (*client.Client).DeleteExpectation)}
	cmd.AddCommand(set, cli.ListCommand(node, "List expectations and the machines that do not meet them", (*client.Client).Expectations, showExpectations), remove)
	return cmd
}

// conditions joins the arguments, without the commas that people put between the items of a list.
func conditions(args []string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = strings.TrimSuffix(arg, ",")
	}
	return cli.JoinWords(words...)
}

func showExpectations(w io.Writer, all []types.Expectation) {
	const most = 10
	cli.Header(w, "NAME", "SELECT", "EXPECT", "MACHINES", "NOT MET BY")
	for _, e := range all {
		names := strings.Join(e.UnmetBy[:min(len(e.UnmetBy), most)], ", ")
		if len(e.UnmetBy) > most {
			names += fmt.Sprintf(" and %d more", len(e.UnmetBy)-most)
		}
		cli.Row(w, e.Name, e.Select, e.Expect, e.Machines, names)
	}
}

func endAcceptance(cmd *cobra.Command, node *cli.Node, c *client.Client, id string) error {
	m, err := c.EndAcceptance(cmd.Context(), id)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "no longer accepted", m.ID, m.Name) })
}

func acceptHardware(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
	var shown types.HardwareAcceptance
	if m.Checkup != nil {
		shown.Unmet = m.Checkup.Unmet
		shown.Faults = m.Checkup.Faults
	}
	m, err := c.AcceptHardware(cmd.Context(), m.ID, shown)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
		for _, one := range slices.Concat(shown.Unmet, shown.Faults) {
			cli.Row(w, "accepted", m.Name, one)
		}
	})
}
