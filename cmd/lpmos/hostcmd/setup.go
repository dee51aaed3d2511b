//go:build linux

package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/systemd/systemctl"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func SetupCommand() *cobra.Command {
	join := &serviceJoin{systemctl: systemctl.Run}
	var backupDir string
	var upgrade bool
	cmd := &cobra.Command{Use: "setup [--join TOKEN ADDRESS]", Short: "Set up a node and run it as a systemd service", Args: join.checkArgs,
		Long: "Prompts for the network, mode and machines to serve, unless " + cli.DefaultConfig + " already sets them, and saves\n" +
			"the settings to that file. It then enables and starts the lpmos systemd service.\n" +
			"You also choose whether to back up the cluster every day.\n\n" +
			"By default, a new node creates a new cluster. Use --join to join an existing cluster instead;\n" +
			"lpmos node token --setup prints the full command. If joining is interrupted, run the command again.",
		Example: "  sudo lpmos setup\n" +
			"  # Schedule daily backups, also on a node that is already set up\n" +
			"  sudo lpmos setup --backup-dir /mnt/backup\n" +
			"  # Join the cluster of the node at 10.0.0.1\n" +
			"  sudo lpmos setup --join TOKEN 10.0.0.1:4747\n" +
			"  # Join from a script, without prompts\n" +
			"  sudo lpmos setup --interface eth1,mode=proxy --join - 10.0.0.1:4747 < token.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			if upgrade && (len(args) > 0 || backupDir != "") {
				return &cli.UsageError{Err: errors.New("--upgrade cannot be combined with --join or --backup-dir")}
			}
			if upgrade {
				return prepareUpgrade(cmd)
			}
			joinArgs := ""
			if len(args) > 0 {
				joinArgs = " --join TOKEN " + args[0]
			}
			if err := checkService(cmd.Context(), cli.ConfigFile(cmd), joinArgs); err != nil {
				return err
			}
			if cmd.Flags().Changed("backup-dir") {
				if err := checkBackupDir(cmd, backupDir); err != nil {
					return &cli.UsageError{Err: err}
				}
			}
			if len(args) > 0 {
				if err := join.run(cmd, args[0]); err != nil {
					return err
				}
				return scheduleBackups(cmd, backupDir)
			}
			answers := serviceAnswers{backupDir: backupDir}
			offered := backupTimerFor(defaultBackupDir)
			answers.offerBackups = backupDir == "" && !offered.Exists() && offered.Check() == nil
			asked, err := configureService(cmd, &answers)
			if err != nil {
				return err
			}
			verb := "start"
			if asked {
				verb = "restart" // it may be running without a network
			}
			_, _ = fmt.Fprintln(cmd.ErrOrStderr(), "Starting the service …")
			if err := systemctl.Run(cmd.Context(), "enable"); err != nil {
				return err
			}
			if err := systemctl.Run(cmd.Context(), verb); err != nil {
				return &cli.Hinted{Err: err, Hint: "see journalctl -u lpmos for details, or run lpmos doctor to check this host"}
			}
			if cfg, _, err := config.Load(cli.ConfigFile(cmd), serviceEnv, nil); err == nil {
				noteOverrides(cmd, cfg)
				warnOfHostNetwork(cmd, cfg)
			}
			if err := scheduleBackups(cmd, answers.backupDir); err != nil {
				return err
			}
			_, _ = fmt.Fprint(cmd.OutOrStdout(), "The node is running and will start automatically at boot. Next steps:\n\n"+
				"  sudo lpmos login-link         get a sign-in link for the dashboard\n"+
				"  sudo lpmos image catalog      list the OS images that you can import by name\n")
			if !offered.Exists() {
				_, _ = fmt.Fprint(cmd.OutOrStdout(), "  sudo lpmos setup --backup-dir "+defaultBackupDir+"\n"+
					"                                schedule daily backups\n")
			}
			return nil
		}}
	join.addFlags(cmd)
	cmd.Flags().StringVar(&backupDir, "backup-dir", "", "back up the cluster to this `DIR` every day, with a systemd timer")
	cmd.Flags().BoolVar(&upgrade, "upgrade", false, "only update the backup timer and make a backup, before you restart an upgraded node")
	return cmd
}

// serviceEnv stands in for os.Getenv: the service does not see this shell's variables.
func serviceEnv(string) string { return "" }

// checkService finds what would keep the service from starting, before anybody is asked anything.
// Its hints include joinArgs, because a command without them would create a separate cluster.
func checkService(ctx context.Context, file, joinArgs string) error {
	switch {
	case file != "" && file != cli.DefaultConfig:
		return &cli.Hinted{Err: fmt.Errorf("the service reads %s, not %s", cli.DefaultConfig, file), Hint: "omit --config and unset LPMOS_CONFIG, or use lpmos up" + joinArgs}
	case !systemctl.Booted():
		return &cli.Hinted{Err: errors.New("systemd is not running on this host"), Hint: "use lpmos up" + joinArgs + " to run a node without systemd"}
	case os.Geteuid() != 0:
		return &cli.Hinted{Err: errors.New("only root can set up the service"), Hint: "sudo lpmos setup" + joinArgs}
	}
	if err := systemctl.Run(ctx, "cat"); err != nil {
		return &cli.Hinted{Err: err, Hint: "install the package, or run: lpmos unit > /etc/systemd/system/lpmos.service"}
	}
	return nil
}

// configureService makes sure that the configuration file fits this host and lists interfaces, if only as none.
func configureService(cmd *cobra.Command, answers *serviceAnswers) (asked bool, err error) {
	load := func() (config.Config, config.Origins, error) {
		return config.Load(cli.ConfigFile(cmd), serviceEnv, nil)
	}
	cfg, from, err := load()
	if err == nil {
		err = checkOnThisHost(cfg)
	}
	if err != nil {
		return false, err
	}
	if from["interfaces"] != "default" {
		return false, nil
	}
	if err := askForNetwork(cmd, &cfg, from, false, answers); err != nil {
		return false, err
	}
	if _, from, err = load(); err == nil && from["interfaces"] == "default" {
		err = &cli.Hinted{Err: fmt.Errorf("no network is configured in %s; nothing was started", cli.DefaultConfig),
			Hint: "set interfaces in that file, or run lpmos setup in a terminal once the interface is up and has an IP address"}
	}
	return true, err
}
