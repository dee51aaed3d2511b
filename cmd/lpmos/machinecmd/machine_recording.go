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
	cmd := &cobra.Command{Use: "record MACHINE|--ssh HOST", Short: "Write what a machine's hardware answers to a file, for a bug report",
		Long: "Has a machine that waits in the agent note what its firmware, disks, BMC, switches and kernel say, and saves that as a JSON " +
			"file in the current directory. After a failed erase, the file also has the last commands to the disks. Nothing is " +
			"written on the machine, and nothing is uploaded.\n\n" +
			"With --ssh, it records a running Linux instead, which the node need not know.\n\n" +
			"The file holds no sector of a disk and no password. Serial numbers, MACs, addresses and names are replaced.\n\n" +
			"To change what LPMOS has on record about a machine, use lpmos machine set.",
		Example: "  lpmos machine record web-01\n  # Then try that hardware in the virtual rack\n" +
			"  lpmos machine record web-01 --output r640.json\n  lpmos lab sim --from r640.json",
		Args: func(cmd *cobra.Command, args []string) error {
			if host != "" {
				return cli.Exactly(0, "either a machine or --ssh")(cmd, args)
			}
			return cli.Exactly(1, "a machine's id, name, MAC or serial")(cmd, args)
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
				return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s already exists", path)}, Hint: "give another name with --output, or move it away"}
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
				return &cli.Hinted{Err: fmt.Errorf("save the recording: %w", err), Hint: "name another file with --output, or - for standard output"}
			}
			return node.Print(cmd.OutOrStdout(), map[string]any{"saved": path, "bytes": len(file), "machine_id": id}, func(w io.Writer) {
				cli.Row(w, "saved", path)
				_, _ = fmt.Fprintln(cli.Folded(w), "\nIt is text, in which serial numbers, MACs, addresses and names are replaced. Read it before you pass it on.\n"+
					"To send it, attach it to a bug report; docs/troubleshooting.md#record-a-machines-hardware says what to add.")
			})
		})}
	cmd.Flags().StringVarP(&output, "output", "o", "", "write it to this `file`, or with - to standard output")
	cmd.Flags().StringVar(&host, "ssh", "", "record the Linux that runs on `[USER@]HOST[:PORT]`")
	return cmd
}
