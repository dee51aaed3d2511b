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

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/clustercmd"
	"github.com/lpmos/lpmos/cmd/lpmos/hostcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/machinecmd"
	"github.com/lpmos/lpmos/cmd/lpmos/networkcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/peoplecmd"
	"github.com/lpmos/lpmos/cmd/lpmos/poolcmd"
	"github.com/lpmos/lpmos/cmd/lpmos/powercmd"
	"github.com/lpmos/lpmos/cmd/lpmos/sitecmd"
)

// run is the program without the process around it: tests run it as a command.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := rootCommand(stdout, stderr)
	root.SetArgs(args)
	ctx, call := cli.NewCall(ctx, args)
	defer call.PrintOffer(stderr)
	cmd, err := root, checkRepeatedFlags(root, args)
	if err == nil {
		cmd, err = root.ExecuteContextC(ctx)
	}
	if err == nil {
		return cli.ExitOK
	}
	err = cli.WithUsageHint(cmd, cli.InFlagWords(cmd, cli.WithFlagHint(cmd, args, err)))
	// After a repeated flag, cmd is still the root.
	if meant, _, _ := root.Find(args); meant.Annotations[cli.RunsSSH] != "" {
		err = cli.AsSSHFailure(err)
		args = args[:len(args)-meant.Flags().NArg()] // a --json in the remote command is not ours
	}
	if wantsJSON(args) {
		return cli.ReportJSON(stderr, err)
	}
	code := cli.Report(stderr, err)
	cli.PointToManual(cmd, stderr, pageOfError(cmd, err))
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

const exitCodesHelp = "0 success, 1 error, 2 usage error, 3 not found, 4 permission denied, 5 conflict, 6 approval required, " +
	"7 differences found by apply --exit-code."

const gettingStarted = `  # 1. Start a node and choose a network. Continue in a second terminal.
  sudo lpmos up
  # 2. Download an OS image.
  sudo lpmos image import debian-13
  # 3. PXE boot a machine on that network, then look up its name.
  sudo lpmos machine list
  # 4. Install the OS. You review and confirm before any disk is erased.
  sudo lpmos install MACHINE --image debian-13 --ssh-keys ~/.ssh/id_ed25519.pub --wait

  # To use the dashboard instead, open the link that this prints.
  sudo lpmos login-link
  # No hardware? Try the same steps with simulated machines.
  lpmos lab --help`

func rootCommand(stdout, stderr io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use:   "lpmos",
		Short: "Install operating systems on bare-metal machines over the network",
		Long: "LPMOS installs operating systems on bare-metal machines over the network. The same binary runs\n" +
			"the node that machines boot from and the CLI that manages it. For a first install, see Getting\n" +
			"Started at the end of this page.",
		Example:       gettingStarted,
		Version:       cli.Version,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetFlagErrorFunc(cli.FlagError)
	root.SetHelpFunc(printHelp)

	node := &cli.Node{Root: root}
	root.PersistentFlags().String("config", "", "YAML configuration `FILE` of the local node (default: LPMOS_CONFIG, or "+cli.DefaultConfig+" if it exists)")
	root.PersistentFlags().StringVar(&node.URL, "node", os.Getenv("LPMOS_NODE"), "`address` of the node to connect to (default: LPMOS_NODE, or the local node)")
	root.PersistentFlags().BoolVar(&node.JSON, "json", false, "print results and errors as JSON")
	root.AddCommand(versionCommand(node),
		installcmd.InstallCommand(node), installcmd.ReinstallCommand(node), installcmd.EraseCommand(node), installcmd.BatchCommand(node), installcmd.PresetCommand(node), machinecmd.ExpectationCommand(node), poolcmd.PoolCommand(node), machinecmd.InventoryCommand(node), clustercmd.WebhookCommand(node), powercmd.BMCNetworkCommand(node), powercmd.BMCGroupCommand(node),
		installcmd.TaskCommand(node), machinecmd.MachineCommand(node), clustercmd.LeaseCommand(node), machinecmd.WatchCommand(node), imagecmd.ImageCommand(node), imagecmd.ProfileCommand(node), imagecmd.BootFileCommand(node), clustercmd.NodeCommand(node), clustercmd.FirmwareCACommand(node), withList(clustercmd.AuditCommand(node)), clustercmd.PolicyCommand(node), clustercmd.StatusCommand(node),
		peoplecmd.LoginCommand(node), peoplecmd.LogoutCommand(node), peoplecmd.UserCommand(node), peoplecmd.SessionCommand(node), peoplecmd.TokenCommand(node), peoplecmd.SSOCommand(node),
		hostcmd.BackupCommand(node), hostcmd.SupportCommand(node), sbomCommand(), manCommand())
	root.AddCommand(peoplecmd.WhoamiCommand(node), apiCommand(node), sitecmd.ExportCommand(node), sitecmd.ApplyCommand(node))
	root.AddCommand(networkcmd.NetworkCommand(node))
	addHostCommands(root, node)
	for _, group := range cli.StandaloneGroups {
		node.AddStandaloneFlag(subcommand(root, group))
	}
	addOtherSpellings(root)
	cli.AddOutputFlags(root, node)
	completeValues(root, node)
	addHelpCommand(root)
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	root.Flag("version").Usage = "print the lpmos version"
	subcommand(root, "completion").Short = "Generate a shell completion script"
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
			return cli.UnknownCommand(cmd, args[0])
		}
	} else if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			var usage *cli.UsageError
			err := check(cmd, args)
			switch {
			case err == nil || errors.As(err, &usage):
				return err
			case len(args) > 0:
				if len(args) > 1 && check(cmd, args[:1]) == nil {
					args = args[1:] // the first is fine
				}
				err = fmt.Errorf("%s does not accept the argument %q", cmd.CommandPath(), args[0])
			}
			return &cli.UsageError{Err: err}
		}
	}
	for _, c := range cmd.Commands() {
		strict(c)
	}
}

// onlyGroups reports whether a command does nothing but hold others, once strict has seen it.
func onlyGroups(cmd *cobra.Command) bool { return cmd.HasSubCommands() && cmd.DisableFlagsInUseLine }
