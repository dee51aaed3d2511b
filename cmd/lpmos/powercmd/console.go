package powercmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/power/console"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// leaveKey is Ctrl-], as in telnet and virsh.
const leaveKey = 0x1d

func MachineConsole(node *cli.Node) *cobra.Command {
	var req types.ConsoleRequest
	cmd := &cobra.Command{Use: "console MACHINE", Short: "Open a machine's serial console, or its agent's log if it has no BMC",
		Long: `Shows a machine's recorded console output, then attaches to the live console. All keystrokes, including Ctrl-C, go to the machine.
Press Ctrl-] to disconnect. All connected users share the same screen.`,
		Example: "  lpmos machine console web-3\n  # Save the recorded output\n  lpmos machine console web-3 --dump > web-3.log",
		Args:    cli.Exactly(1, "a machine ID, name, MAC or serial number"),
		RunE: node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			req.MachineID = id
			con, err := c.Console(cmd.Context(), req)
			if err != nil {
				return err
			}
			defer con.Close()
			first, err := con.Next(cmd.Context())
			switch {
			case err != nil:
				return fmt.Errorf("cannot read the console of %s: %w", cmd.Flags().Arg(0), err)
			case first.Error != "":
				return errors.New(first.Error)
			case !req.Dump:
				return attachConsole(cmd, con, first)
			case first.Output == "":
				_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "no console output recorded for %s\n", cmd.Flags().Arg(0))
				if first.State == shared.ConsoleFailed {
					_, _ = fmt.Fprintln(cmd.ErrOrStderr(), first.Text)
				}
			}
			return node.Print(cmd.OutOrStdout(), first, func(io.Writer) {
				for line := range strings.Lines(console.Plain(first.Output)) {
					fmt.Fprintln(cmd.OutOrStdout(), strings.TrimRight(line, " \n")) // not as a table
				}
			})
		})}
	cmd.Flags().BoolVar(&req.Dump, "dump", false, "print the recorded output as plain text and exit")
	cmd.Flags().BoolVar(&req.Agent, "agent", false, "show the agent's log, even if the machine has a BMC")
	return cmd
}

// attachConsole connects the terminal to a console, from frame f on. The node has already removed every
// escape sequence that does more than draw.
func attachConsole(cmd *cobra.Command, con *client.Console, f types.ConsoleFrame) error {
	ctx, leave := context.WithCancel(cmd.Context())
	defer leave()
	in, out := cmd.InOrStdin(), cmd.OutOrStdout()
	note := func(text string) { fmt.Fprintf(cmd.ErrOrStderr(), "\r\n[%s]\r\n", text) }
	readOnly := f.Source == shared.ConsoleAgent
	startTyping := sync.OnceFunc(func() { go forwardKeys(ctx, in, con, readOnly, leave) })
	if cli.IsTerminal(in) {
		restore, err := cli.MakeRaw(in.(*os.File))
		if err != nil {
			return fmt.Errorf("cannot put the terminal into raw mode: %w", err)
		}
		defer restore()
		note("Press Ctrl-] to disconnect.")
		startTyping()
	}
	if cli.IsTerminal(out) {
		defer fmt.Fprint(out, console.Restore+"\r\n")
	}
	for shown := ""; ; {
		if text := cmp.Or(f.Error, f.Text); text != shown {
			shown = text
			note(text)
		}
		if _, err := io.WriteString(out, f.Output); err != nil {
			return err
		}
		if f.State == shared.ConsoleLive {
			startTyping() // keys from a pipe wait until they can be delivered
		}
		var err error
		if f, err = con.Next(ctx); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("the node closed the console of %s; run the command again to reconnect", cmd.Flags().Arg(0))
		}
	}
}

// forwardKeys types what it reads, up to leaveKey. Where nothing can be typed, Ctrl-C leaves too.
func forwardKeys(ctx context.Context, in io.Reader, con *client.Console, readOnly bool, leave func()) {
	buffer := make([]byte, types.MaxConsoleKeys)
	for {
		n, err := in.Read(buffer)
		if cli.OnWindows && errors.Is(err, io.EOF) && cli.IsTerminal(in) {
			n, err = copy(buffer, "\x1a"), nil // Go reads Ctrl-Z as the end of input, even in raw mode
		}
		keys, _, leaving := bytes.Cut(buffer[:n], []byte{leaveKey})
		if readOnly {
			leaving = leaving || bytes.Contains(keys, []byte{0x03})
		} else if con.Type(ctx, keys) != nil {
			return // the reader of frames reports it
		}
		if leaving {
			leave()
		}
		if leaving || err != nil {
			return
		}
	}
}
