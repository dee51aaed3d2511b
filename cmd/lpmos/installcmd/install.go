package installcmd

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func InstallCommand(node *cli.Node) *cobra.Command {
	return installing(node, false, &cobra.Command{Use: "install MACHINE…|--select FILTER", Short: "Install an OS on one or more machines",
		Long: "Shows which disks will be erased on each machine, then prompts for the number of disks. Disks that contain data are left out " +
			"unless you specify --erase-data.\n\n" +
			"Settings come from the preset. --user-data, --network and --route add to the preset's, unless --without names them. " +
			"Other flags override the preset.\n\n" +
			"If the image is in the image catalog but not yet imported, it is downloaded first.\n\n" +
			profileHelp + "\n\n" +
			diskRulesHelp + "\n\n" +
			followHelp + "\n\n" +
			batchExitHelp + "\n\n" +
			confirm.FilterHelp,
		Example: `  # Install one machine and wait for it to boot
  lpmos install web-01 --image debian-13 --ssh-keys ~/.ssh/id_ed25519.pub --wait
  # Install all workers using a preset
  lpmos install --select role=worker --preset web --wait
  # Erase and install a server over SSH, without a node
  lpmos install --standalone --ssh root@203.0.113.10 --image debian-13 \
    --ssh-keys ~/.ssh/id_ed25519.pub --erase-data
  # Run the installer of a boot profile, with each machine's static IP
  lpmos install --select role=pve --profile pve --static --wait
  # Install the next 12 blank PCs that PXE boot
  lpmos install --select state=discovered --follow 12 --names 'pc-{01..12}' --wait
  # Skip the prompt if exactly two disks will be erased
  lpmos install db-1 db-2 --preset db --confirm 2
  # Mirror the OS and create a second mirror for data
  lpmos install db-3 --mirror --data 'raid=1 mount=/srv'
  # Boot the new OS with kexec (skips POST)
  lpmos install web-2 --fast-boot --wait
  # Reboot a running machine and replace its OS
  lpmos install web-3 --restart --erase-data --wait
  # Reimage a Linux server over SSH; add --relay if it cannot reach the node
  lpmos install --ssh root@192.0.2.10 --image debian-13 --erase-data \
    --ssh-keys ~/.ssh/id_ed25519.pub --wait`})
}

func ReinstallCommand(node *cli.Node) *cobra.Command {
	return installing(node, true, &cobra.Command{Use: "reinstall MACHINE…|--select FILTER", Short: "Reinstall machines using their saved settings",
		Long: "Works like lpmos install, but each machine uses its assigned preset or, if it has none, the " +
			"settings from its last install. --preset replaces these settings, and other flags override them.\n\n" +
			"The new OS replaces the OS that LPMOS installed. A disk with other data is erased only if you specify it or " +
			"use --erase-others, and add --erase-data.\n\n" +
			"Data disks set up by LPMOS are kept and remounted. To erase them too, use --old-data erase with --erase-data.\n\n" +
			batchExitHelp + "\n\n" +
			confirm.FilterHelp,
		Example: `  # Reboot a machine and reinstall it with its previous settings
  lpmos reinstall db-1 --restart --wait
  # Approve now, and reinstall when the machine next boots from the network
  lpmos reinstall db-1 --next-boot --within 8h
  # Use the preset's current settings, such as a new SSH key
  lpmos reinstall db-1 --preset db --restart --wait
  # Reinstall two at a time, waiting for port 443 before continuing
  lpmos reinstall --select role=web --restart --at-a-time 2 --ready 443
  # Reinstall over SSH with kexec (skips POST, no BMC required)
  lpmos reinstall db-1 --ssh debian@{address} --fast-boot --wait
  # Preview reinstalling all database servers with a newer OS
  lpmos reinstall --select role=db --image debian-13 --dry-run`})
}

// installing completes install and reinstall, which differ in where the settings come from.
func installing(node *cli.Node, reinstall bool, cmd *cobra.Command) *cobra.Command {
	var req types.BatchRequest
	var filter, host string
	var prepares bool
	var patience time.Duration
	var settings settingsFlags
	var flags reviewFlags
	var rolling rollFlags
	var relay relayFlags
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		if err := checkMethodArgument(cmd, args); err != nil {
			return err
		}
		if err := refuseImageFlags(cmd, settings.given.Profile); err != nil {
			return err
		}
		if err := relay.check(cmd); err != nil {
			return err
		}
		switch {
		case flags.nextBoot:
			err = readNextBoot(cmd, &req, rolling.within)
		case cmd.Flags().Changed("follow"):
			err = checkFollow(cmd, args, req.Arrivals, rolling.within)
		default:
			req.Roll, err = rolling.read(cmd)
		}
		if err != nil {
			return err
		}
		prepare := &preparer{node: node, cmd: cmd, client: c, enabled: prepares, dryRun: flags.dryRun, eraseData: flags.eraseData}
		if err := prepare.checkUser(); err != nil {
			return err
		}
		err = beginStandalone(node, cmd, c, &settings)
		if err != nil {
			return err
		}
		if cmd.Flags().Changed("ssh") {
			flags.ssh = newTakeover(cmd, node, c, relay)
			defer func() { flags.ssh.end(err) }()
			var resumed bool
			req.Selection, resumed, err = flags.ssh.begin(&flags, host, args, filter)
			if resumed {
				return err
			}
			err = flags.ssh.mentionUnfinished(err)
		} else {
			req.Selection, err = cli.NamedOrSelected(cmd.Context(), c, args, filter)
		}
		if err != nil {
			return err
		}
		req.Reinstall = reinstall
		req.Without, err = settings.switchedOff(cmd)
		if err != nil {
			return err
		}
		base, err := baseNetwork(cmd, c, req)
		if err != nil {
			return err
		}
		if req.Settings, err = settings.overrides(cmd, base); err != nil {
			return err
		}
		if !reinstall {
			req.Without = append(req.Without, settings.omittedNetworkParts(cmd, req.Settings.Network)...)
		}
		req.Restart = flags.restart
		named := req.Settings.Image
		wouldFetch, err := provideImage(node, cmd, c, named, &req, prepare)
		if err != nil || wouldFetch {
			return err
		}
		if req.Arrivals > 0 {
			return followArrivals(cmd, node, c, &flags, req, rolling.within)
		}
		review, err := planWithBMCs(cmd.Context(), c, req)
		var wouldPrepare bool
		if err != nil && patience > 0 { // without a review, there are no machines to wait for
			review, wouldPrepare, err = prepare.provide(&req, review, err)
			if wouldPrepare || (err != nil && prepare.enabled) {
				return err
			}
		}
		if err == nil && patience > 0 {
			if err := awaitMachines(cmd, c, req, review, patience, flags.dryRun); err != nil {
				return err
			}
			// Their architecture is known only now.
			wouldFetch, err = provideImage(node, cmd, c, named, &req, prepare)
			if err != nil || wouldFetch {
				return err
			}
			review, err = planWithReadings(cmd.Context(), c, req)
		}
		for _, row := range review.Machines { // a preset or an earlier install can name a profile too
			if err := refuseImageFlags(cmd, row.Profile); err != nil {
				return err
			}
		}
		review, wouldPrepare, err = prepare.provide(&req, review, err)
		if wouldPrepare {
			return err
		}
		var alsoNeeded []string
		if flags.ssh != nil && len(review.Machines) > 0 && flags.ssh.suggestMirror(node, req, review) {
			alsoNeeded = []string{"--mirror"}
		}
		prepare.recommend(&review, err, alsoNeeded...)
		if err != nil {
			return flags.withEraseDataHint(err)
		}
		if len(review.Machines) == 0 {
			return confirm.NoMatch(cmd.Context(), c, filter)
		}
		shown := review
		if flags.ssh != nil {
			shown = flags.ssh.withBareRoots(review)
		}
		return flags.run(cmd, node, c, shown, func(a types.BatchApproval) (types.Batch, error) {
			current := func() (types.Review, error) {
				now, err := c.PlanBatch(cmd.Context(), req)
				replaceAdvice(&now, nil, prepare.advice)
				return now, err
			}
			if err := confirmLateReview(cmd, review, current); err != nil {
				return types.Batch{}, err
			}
			return c.CreateBatch(cmd.Context(), types.NewBatch{Preset: review.Preset, Reinstall: req.Reinstall, Settings: req.Settings, Roll: review.Roll, Without: req.Without,
				NextBoot: req.NextBoot, WithinSeconds: req.WithinSeconds,
				OverSSH: flags.ssh.startsAgents(), AllowLockout: a.AllowLockout, BatchApproval: a})
		})
	})
	cmd.Flags().SortFlags = false
	confirm.SelectFlag(cmd, &filter)
	cmd.Flags().StringVar(&req.Preset, "preset", "", "`name` of the preset to use")
	flags.add(cmd)
	showAnswersFlag(cmd, &req.ShowAnswers)
	nextBootFlag(cmd, &flags.nextBoot)
	cmd.Flags().BoolVar(&prepares, "prepare", false, "add missing drivers, firmware and RAID support to a copy of the image (admins on Linux; uses sudo)")
	UserDataFlags(cmd)
	waitForMachinesFlag(cmd, &patience)
	cmd.Flags().StringVar(&host, "ssh", "", "boot the agent from the Linux OS running on `[USER@]HOST[:PORT]`, skipping PXE and POST; for multiple machines, use {address} or {name} as the host")
	relay.add(cmd)
	allowLockoutFlag(cmd, &flags.allowLockout)
	cmd.MarkFlagsMutuallyExclusive("ssh", "restart")
	cmd.MarkFlagsMutuallyExclusive("ssh", "wait-for-machines")
	if !reinstall {
		followFlag(cmd, &req.Arrivals)
		cmd.MarkFlagsMutuallyExclusive("follow", "show-answers")
		addStandalone(node, cmd)
	}
	rolling.add(cmd)
	settings.add(cmd)
	settings.addWithout(cmd)
	return cmd
}

// OptionalInstall gives another command the settings of an install. The function that it returns reads them, and
// returns nil if none was given.
func OptionalInstall(cmd *cobra.Command) func(*client.Client) (*types.AllocationInstall, error) {
	var install types.AllocationInstall
	var settings settingsFlags
	cmd.Flags().StringVar(&install.Preset, "preset", "", "`name` of the preset to install the machines with")
	settings.add(cmd)
	settings.addWithoutAlone(cmd)
	settings.addSkipClear(cmd)
	allowLockoutFlag(cmd, &install.AllowLockout)
	cmd.Flag("profile").Hidden = true
	cmd.Flag("also-disk").Hidden = true
	return func(c *client.Client) (*types.AllocationInstall, error) {
		if cmd.Flags().Changed("profile") || cmd.Flags().Changed("also-disk") {
			return nil, &cli.UsageError{Err: errors.New("an allocation installs only images, not boot profiles; use --image")}
		}
		without, err := settings.switchedOff(cmd)
		if err != nil {
			return nil, err
		}
		base, err := baseNetwork(cmd, c, types.BatchRequest{Preset: install.Preset, Without: without})
		if err != nil {
			return nil, err
		}
		install.Settings, err = settings.overrides(cmd, base)
		if err != nil || (install.Preset == "" && reflect.ValueOf(install.Settings).IsZero()) {
			return nil, err
		}
		install.Without = slices.Concat(without, settings.omittedNetworkParts(cmd, install.Settings.Network))
		return &install, nil
	}
}

// firstReadingTime is how long a review with restarts waits for BMCs that have only just been entered.
const firstReadingTime = 3 * time.Second

// planWithBMCs lets new BMCs answer first, so that the review can say which machines run, and whose BMCs they are.
func planWithBMCs(ctx context.Context, c *client.Client, req types.BatchRequest) (types.Review, error) {
	unread := func(row types.ReviewRow) bool { return row.Start != nil && row.Start.Unread }
	end := time.Now().Add(firstReadingTime)
	for {
		review, err := c.PlanBatch(ctx, req)
		if err != nil || !req.Restart || time.Now().After(end) || !slices.ContainsFunc(review.Machines, unread) {
			return review, err
		}
		select {
		case <-ctx.Done():
			return review, ctx.Err()
		case <-time.After(PowerPoll):
		}
	}
}

// baseNetwork returns the network that the network flags change. The node replaces the primary network as a
// whole, so --vlan alone would drop a bond.
func baseNetwork(cmd *cobra.Command, c *client.Client, req types.BatchRequest) (*fleet.NetworkForm, error) {
	if !networkFormGiven(cmd) || slices.Contains(req.Without, "network") {
		return nil, nil
	}
	if !req.Reinstall || req.Preset != "" {
		all, err := c.Presets(cmd.Context())
		for _, p := range all {
			if p.Name == req.Preset || (req.Preset == "" && p.Default) {
				return p.Network.WithoutParts(req.Without), nil
			}
		}
		return nil, err
	}
	req.Settings.Image = cmd.Flag("image").Value.String() // their own may be gone
	req.Settings.Profile = cmd.Flag("profile").Value.String()
	review, err := c.PlanBatch(cmd.Context(), req)
	if err != nil {
		return nil, err
	}
	errDiffer := &cli.UsageError{Err: errors.New("network flags cannot be applied to machines with different network settings; reinstall them separately")}
	if len(review.Settings) == 0 { // the flags may be the fix, for example for a saved NIC that the machine lacks
		own, err := c.OwnSettings(cmd.Context(), req.Selection)
		if slices.Contains(own.Differing, "network") {
			return nil, errDiffer
		}
		return own.Settings.Network.WithoutParts(req.Without), err
	}
	for _, s := range review.Settings {
		if !reflect.DeepEqual(s.Network, review.Settings[0].Network) {
			return nil, errDiffer
		}
	}
	return review.Settings[0].Network, nil
}

// NextPoll pauses between two requests for progress.
func NextPoll(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Second):
		return nil
	}
}
