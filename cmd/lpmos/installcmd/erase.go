package installcmd

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const eraseHelp = "Shows which disks will be erased and how, then prompts for the number of disks. Without --disk, all local disks are " +
	"erased. SAN disks and virtual media are erased only if you specify them. Erase methods:\n\n" +
	"  quick  removes partition tables and signatures in seconds; the data can be recovered\n" +
	"  clear  erases every addressable sector, using the best command the disk supports\n" +
	"  purge  runs the disk's built-in sanitize command, which also covers spare areas\n\n" +
	"Use quick to prepare disks for Ceph or ZFS. With purge, a machine is left out if any of its disks does not support " +
	"sanitize.\n\n" +
	"With clear, a disk that rejects the erase command is overwritten instead, and the certificate records this. Use --command to force " +
	"one command for all disks: overwrite, format, format_crypto, sanitize_block, sanitize_crypto or sanitize_overwrite.\n\n" +
	"The exit code is 6 if an approval is still required. Otherwise it is 1 if a machine was left out or was not erased, " +
	"or if it has a disk that the erase could not reach and --disk did not leave out."

func EraseCommand(node *cli.Node) *cobra.Command {
	var req types.BatchRequest
	var filter, method, command string
	var yes bool
	var within cli.Span
	var patience time.Duration
	var flags reviewFlags
	cmd := &cobra.Command{Use: "erase MACHINE…|--select FILTER", Short: "Erase the disks of one or more machines",
		Long: eraseHelp + "\n\n" + followHelp + "\n\n" + confirm.FilterHelp,
		Example: `  # Reboot a machine into the agent, erase all its disks and wait until done
  lpmos erase web-3 --restart --wait
  # Decommission a server, whatever its OS has written to the disks
  lpmos erase web-3 --restart --any-contents --wait
  # Power on servers that LPMOS has never seen, and review their disks
  lpmos erase --select rack=7 --restart --wait-for-machines 15m --wait
  # Erase the next 20 used PCs that PXE boot, confirming each one
  lpmos erase --select state=discovered --follow 20 --wait
  # Preview erasing a rack
  lpmos erase --select rack=7 --method purge --dry-run
  # Wipe 12 hard disks for Ceph without a prompt
  lpmos erase osd-1 --method quick --disk hdd --confirm 12
  # Overwrite a disk if you do not trust its built-in erase
  lpmos erase web-3 --disk S4EVNX0N812345 --command overwrite`}
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		switch {
		case flags.nextBoot:
			err = readNextBoot(cmd, &req, within)
		case cmd.Flags().Changed("follow") || cmd.Flags().Changed("within"):
			err = checkFollow(cmd, args, req.Arrivals, within)
		}
		if err != nil {
			return err
		}
		if req.Selection, err = cli.NamedOrSelected(cmd.Context(), c, args, filter); err != nil {
			return err
		}
		if req.Settings.Erase, err = eraseMethod("method", method); err != nil {
			return err
		}
		req.Settings.EraseCommand = wire.EraseCommand(command)
		if err := settings.CheckEraseCommand(req.Settings.Erase, req.Settings.EraseCommand); err != nil {
			return &cli.UsageError{Err: err}
		}
		if req.Arrivals > 0 {
			return followArrivals(cmd, node, c, &flags, req, within)
		}
		req.Restart = flags.restart
		review, err := planWithBMCs(cmd.Context(), c, req)
		if err == nil && patience > 0 {
			if err := awaitMachines(cmd, c, req, review, patience, flags.dryRun); err != nil {
				return err
			}
			review, err = planWithReadings(cmd.Context(), c, req)
		}
		if err != nil {
			return err
		}
		if len(review.Machines) == 0 {
			return confirm.NoMatch(cmd.Context(), c, filter)
		}
		if yes && !flags.dryRun {
			if err := confirmNamedDisks(cmd, flags.choose(review), review, req.Settings.EraseDisks); err != nil {
				return err
			}
		}
		return flags.run(cmd, node, c, review, func(a types.BatchApproval) (types.Batch, error) {
			current := func() (types.Review, error) { return c.PlanBatch(cmd.Context(), req) }
			if err := confirmLateReview(cmd, review, current); err != nil {
				return types.Batch{}, err
			}
			return c.CreateBatch(cmd.Context(), types.NewBatch{Settings: req.Settings, NextBoot: req.NextBoot, WithinSeconds: req.WithinSeconds, BatchApproval: a})
		})
	})
	f := cmd.Flags()
	f.SortFlags = false
	confirm.SelectFlag(cmd, &filter)
	f.StringVar(&method, "method", string(wire.EraseClear), "erase method: `quick, clear or purge`")
	f.StringArrayVar(&req.Settings.EraseDisks, "disk", nil, "erase only this `disk` (serial number, WWN or path), or all disks matching a rule such as 'hdd >4TB'; may be repeated")
	f.StringVar(&command, "command", "", "erase `command` to use for every disk, such as overwrite (default: the best command each disk supports)")
	flags.add(cmd)
	nextBootFlag(cmd, &flags.nextBoot)
	waitForMachinesFlag(cmd, &patience)
	f.BoolVar(&yes, "yes", false, "skip the prompt; requires --disk with the serial number, WWN or path of every disk")
	followFlag(cmd, &req.Arrivals)
	f.Var(&within, "within", "with --follow, the `time` to wait for machines (default 4h); with --next-boot, the time until the approval expires")
	// They come with the flags of an install, and change nothing here.
	f.Lookup("erase-data").Hidden = true
	f.Lookup("show-user-data").Hidden = true
	return cmd
}

func eraseMethod(flag, text string) (wire.EraseMethod, error) {
	method := wire.EraseMethod(text)
	if !isMethod(text) {
		return "", &cli.UsageError{Err: errors.New("--" + flag + " must be quick, clear or purge, not " + strconv.Quote(text))}
	}
	return method, nil
}

func isMethod(text string) bool {
	return slices.Contains([]wire.EraseMethod{wire.EraseQuick, wire.EraseClear, wire.ErasePurge}, wire.EraseMethod(text))
}

// checkMethodArgument refuses "--erase-others clear". The flag's value is optional, so that would ask for
// method quick and a machine called clear.
func checkMethodArgument(cmd *cobra.Command, args []string) error {
	at := slices.IndexFunc(args, isMethod)
	if at < 0 || !cmd.Flags().Changed("erase-others") {
		return nil
	}
	return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("--erase-others requires an equals sign before the method")},
		Hint: "use --erase-others=" + args[at] + "; if you meant a machine with that name, specify its ID"}
}

// confirmNamedDisks lets --yes stand for the number of disks if the command line names each of them.
func confirmNamedDisks(cmd *cobra.Command, ch choice, review types.Review, names []string) error {
	if cmd.Flag("confirm").Changed || len(ch.Plans) == 0 {
		return nil
	}
	unnamed := ch.unplanned > 0
	for _, m := range review.Machines {
		for _, disk := range m.Emptied {
			isNamed := slices.ContainsFunc(names, func(name string) bool { return confirm.IsDisk(disk.DiskID, name) })
			unnamed = unnamed || !isNamed
		}
	}
	if unnamed {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("--yes requires an explicit list of disks; nothing was changed")},
			Hint: "specify each disk with --disk, or the number of disks with --confirm; use --dry-run to list them"}
	}
	return cmd.Flags().Set("confirm", strconv.Itoa(ch.Confirm))
}
