package machinecmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func machineRecording(node *cli.Node) *cobra.Command {
	var output, host string
	cmd := &cobra.Command{Use: "record MACHINE|--ssh HOST", Short: "Save a hardware report to attach to a bug report",
		Long: "Collects firmware, disk, BMC, switch and kernel data from a machine running the agent, and saves it as a JSON " +
			"file in the current directory. After a failed erase, the report also includes the last disk commands. Nothing is " +
			"written to the machine, and nothing is uploaded.\n\n" +
			"With --ssh, the data is collected from a running Linux host, which does not have to be in the inventory.\n\n" +
			"The report contains no disk contents or passwords. Serial numbers, MAC addresses, IP addresses and names are anonymized.\n\n" +
			"To edit a machine's inventory record, use lpmos machine set.",
		Example: "  lpmos machine record web-01\n  # Simulate the recorded hardware in the virtual rack\n" +
			"  lpmos machine record web-01 --output r640.json\n  lpmos lab sim --from r640.json",
		Args: func(cmd *cobra.Command, args []string) error {
			if host != "" {
				return cli.Exactly(0, "either a machine or --ssh")(cmd, args)
			}
			return cli.Exactly(1, "a machine ID, name, MAC address or serial number")(cmd, args)
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			var id string
			record := func() ([]byte, error) { return installcmd.RecordOverSSH(cmd, c, host) }
			if host == "" {
				id, err = cli.MachineID(cmd.Context(), c, args[0])
				if err != nil {
					return err
				}
				record = func() ([]byte, error) { return c.RecordMachine(cmd.Context(), id) }
			}
			path := cmp.Or(output, types.RecordingFileName(time.Now()))
			if _, err := os.Lstat(path); err == nil && path != "-" { // said before the wait
				return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s already exists", path)}, Hint: "specify a different file with --output, or move the existing file"}
			}
			file, err := record()
			if err != nil {
				return err
			}
			if path == "-" {
				_, err := cmd.OutOrStdout().Write(file)
				return err
			}
			write := func(w io.Writer) error {
				_, err := w.Write(file)
				return err
			}
			if err := saveNew(path, 0o644, write); err != nil {
				return &cli.Hinted{Err: fmt.Errorf("cannot save the hardware report: %w", err), Hint: "specify a different file with --output, or - for standard output"}
			}
			return node.Print(cmd.OutOrStdout(), map[string]any{"saved": path, "bytes": len(file), "machine_id": id}, func(w io.Writer) {
				cli.Row(w, "saved", path)
				_, _ = fmt.Fprintln(cli.Folded(w), "\nThe report is a text file. Serial numbers, MAC addresses, IP addresses and names are anonymized. Review it before sharing.\n"+
					"Attach it to your bug report; see docs/troubleshooting.md#record-a-machines-hardware for what else to include.")
			})
		})}
	cmd.Flags().StringVarP(&output, "output", "o", "", "output `file` (- for standard output)")
	cmd.Flags().StringVar(&host, "ssh", "", "collect the report from the Linux host at `[USER@]HOST[:PORT]`")
	return cmd
}
