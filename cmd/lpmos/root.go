package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// run is the program without the process around it: tests run it as a command.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := rootCommand(stdout, stderr)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	err = withUsageHint(cmd, inFlagWords(cmd, withFlagHint(cmd, args, err)))
	if wantsJSON(args) {
		return reportJSON(stderr, err)
	}
	code := report(stderr, err)
	pointToManual(cmd, stderr, pageOfError(cmd, err))
	return code
}

// wantsJSON looks for --json itself, because parsing stops at the first wrong flag.
func wantsJSON(args []string) (on bool) {
	for _, arg := range args {
		if arg == "--" {
			break
		}
		if name, value, _ := strings.Cut(arg, "="); name == "--json" {
			on, _ = strconv.ParseBool(cmp.Or(value, "true")) // cobra reports a wrong value
		}
	}
	return on
}

const exitCodesHelp = "0 success, 1 error, 2 usage error, 3 not found, 4 not allowed, 5 conflict, 6 a person still has to approve, " +
	"7 apply --exit-code has found differences."

const gettingStarted = `  # 1. Run a node. It asks which network to serve. Go on in a second terminal.
  sudo lpmos up
  # 2. Fetch a system to install.
  sudo lpmos image import debian-13
  # 3. Start a machine on that network with a network boot (PXE), and find its name.
  sudo lpmos machine list
  # 4. Install it. You are shown the disk, and asked before it is erased.
  sudo lpmos install MACHINE --image debian-13 --ssh-keys ~/.ssh/id_ed25519.pub --wait

  # No hardware at hand? This shows the same steps with simulated machines.
  lpmos lab --help`

func rootCommand(stdout, stderr io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use:   "lpmos",
		Short: "Install operating systems on bare-metal machines over the network",
		Long: "LPMOS installs operating systems on bare-metal machines over the network. This one program is both\n" +
			"the node that machines boot from and the tool that manages it. If you are new, begin with Getting\n" +
			"Started at the end of this page.",
		Example:       gettingStarted,
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(printHelp)

	node := &nodeFlags{root: root}
	root.PersistentFlags().String("config", "", "configuration `FILE` (YAML) of the node on this host; if not given, LPMOS_CONFIG or "+defaultConfig+" if it exists")
	root.PersistentFlags().StringVar(&node.url, "node", os.Getenv("LPMOS_NODE"), "`address` of the node to work with (LPMOS_NODE); if not given, the one on this host")
	root.PersistentFlags().BoolVar(&node.json, "json", false, "print results and errors as JSON")
	root.AddCommand(versionCommand(node),
		installCommand(node), reinstallCommand(node), batchCommand(node), presetCommand(node), expectationCommand(node), inventoryCommand(node), webhookCommand(node), bmcNetworkCommand(node), bmcGroupCommand(node),
		taskCommand(node), machineCommand(node), leaseCommand(node), watchCommand(node), imageCommand(node), profileCommand(node), bootFileCommand(node), nodeCommand(node), firmwareCACommand(node), withList(auditCommand(node)), policyCommand(node), statusCommand(node),
		loginCommand(node), logoutCommand(node), userCommand(node), sessionCommand(node), tokenCommand(node), ssoCommand(node),
		backupCommand(node), supportCommand(node), sbomCommand(), manCommand())
	root.AddCommand(whoamiCommand(node), apiCommand(node), exportCommand(node), applyCommand(node))
	addHostCommands(root, node)
	addOutputFlags(root, node)
	completeValues(root, node)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	root.Flag("version").Usage = "print the version of this program"
	subcommand(root, "completion").Short = "Print a script that lets your shell complete commands and names"
	strict(root)
	addAliases(root)
	return root
}

// strict makes every unexpected argument a usage error, also in command groups, where cobra would
// print the help and succeed.
func strict(cmd *cobra.Command) {
	if !cmd.Runnable() {
		cmd.DisableFlagsInUseLine = true
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return unknownCommand(cmd, args[0])
		}
	} else if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			var usage *usageError
			err := check(cmd, args)
			switch {
			case err == nil || errors.As(err, &usage):
				return err
			case len(args) > 0:
				if len(args) > 1 && check(cmd, args[:1]) == nil {
					args = args[1:] // the first is fine
				}
				err = fmt.Errorf("%s does not take the argument %q", cmd.CommandPath(), args[0])
			}
			return &usageError{err}
		}
	}
	for _, c := range cmd.Commands() {
		strict(c)
	}
}

// onlyGroups reports whether a command does nothing but hold others, once strict has seen it.
func onlyGroups(cmd *cobra.Command) bool { return cmd.HasSubCommands() && cmd.DisableFlagsInUseLine }

func exactly(n int, what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != n {
			return &usageError{fmt.Errorf("give %s", what)}
		}
		return nil
	}
}
