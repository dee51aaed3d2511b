package hostcmd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/support"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

func SupportCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "support [FILE]", Short: "Create a support bundle for a bug report, without secrets", Args: cobra.MaximumNArgs(1),
		Long: "Creates a JSON file with the local node's log, leases, state and configuration, and the results of\n" +
			"lpmos doctor. Run this command with sudo. It also works when the node is down.\n\n" +
			"With --node, the bundle is collected through that node's API and omits the log and configuration.\n\n" +
			"User data, passwords, tokens, codes and keys are excluded. Hostnames, addresses and serial numbers\n" +
			"are included. Nothing is uploaded.",
		Example: "  sudo lpmos support\n" +
			"  # Write to standard output, so that the file belongs to you and not to root\n" +
			"  sudo lpmos support - > report.json"}
	logFile := cmd.Flags().String("log", "", "read the node's log from this `FILE` instead of the journal")
	collectHost := hostCollector(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r := support.New(cli.Version, time.Now())
		if *logFile != "" {
			log, err := support.ReadLog(*logFile)
			if err != nil {
				return fmt.Errorf("--log: %w", err)
			}
			r.AddLog(log, nil)
		}
		if node.URL == "" && collectHost != nil {
			collectHost(r)
		} else if err := collectRemote(cmd, r, node); err != nil {
			return err
		}
		if err := cmd.Context().Err(); err != nil {
			return err
		}
		file := "lpmos-support-" + r.CreatedAt.Format("20060102-150405") + ".json"
		if len(args) > 0 {
			file = args[0]
		}
		return saveReport(node, cmd.OutOrStdout(), r, file)
	}
	return cmd
}

func collectRemote(cmd *cobra.Command, r *support.Report, node *cli.Node) error {
	return node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if err := r.AddState(cmd.Context(), c); err != nil {
			return err
		}
		findings, err := c.Examine(cmd.Context())
		r.Add("doctor", findings, err)
		elsewhere := errors.New("run sudo lpmos support on the node's host, without --node")
		r.Add("configuration", nil, elsewhere)
		if r.Sections["log"] == nil {
			r.AddLog(nil, elsewhere)
		}
		return nil
	})(cmd, nil)
}

func saveReport(n *cli.Node, out io.Writer, r *support.Report, file string) error {
	if file == "-" {
		return cli.PrintJSON(out, r)
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return &cli.Hinted{Err: err, Hint: "specify a different file, or - for standard output"}
	}
	if err := errors.Join(cli.PrintJSON(f, r), f.Close()); err != nil {
		return errors.Join(err, os.Remove(file))
	}
	return n.Print(out, map[string]any{"file": file, "missing": r.Missing}, func(w io.Writer) {
		cli.Row(w, "wrote", file)
		cli.Row(w, "contains", strings.Join(slices.Sorted(maps.Keys(r.Sections)), ", "))
		for _, section := range slices.Sorted(maps.Keys(r.Missing)) {
			cli.Row(w, "missing", section+": "+r.Missing[section])
		}
		_, _ = fmt.Fprintln(cli.Folded(w), "\nThe support bundle contains hostnames, addresses and serial numbers. Review it before sharing.")
	})
}
