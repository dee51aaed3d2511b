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
	"github.com/lpmos/lpmos/ui/api/client"
)

func SetupCommand() *cobra.Command {
	join := &serviceJoin{systemctl: systemctl.Run}
	cmd := &cobra.Command{Use: "setup [--join TOKEN ADDRESS]", Short: "Run a node as a service, after asking which network it serves", Args: join.checkArgs,
		Long: "Asks which network to serve, how, and for which machines, unless " + cli.DefaultConfig + " says so already, and saves\n" +
			"the answers there. Then it starts the systemd service lpmos, now and at every boot.\n" +
			"With those questions it also asks whether scripts have to confirm how many machines they shut down.\n\n" +
			"A new node starts a cluster of its own. With --join it joins an existing cluster first.\n" +
			"lpmos node token --setup prints that command. If it is interrupted, run it again.",
		Example: "  sudo lpmos setup\n" +
			"  # Join the cluster of the node at 10.0.0.1\n" +
			"  sudo lpmos setup --join TOKEN 10.0.0.1:4747\n" +
			"  # The same in a script\n" +
			"  sudo lpmos setup --interface eth1,mode=proxy --join - 10.0.0.1:4747 < token.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			joinArgs := ""
			if len(args) > 0 {
				joinArgs = " --join TOKEN " + args[0]
			}
			if err := checkService(cmd.Context(), cli.ConfigFile(cmd), joinArgs); err != nil {
				return err
			}
			if len(args) > 0 {
				return join.run(cmd, args[0])
			}
			var answers serviceAnswers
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
				return &cli.Hinted{Err: err, Hint: "journalctl -u lpmos says why; lpmos doctor checks this host"}
			}
			demanded := false
			if dir, err := config.DataDir(cli.ConfigFile(cmd), serviceEnv); err == nil {
				demanded = saveConfirmShutdowns(cmd, client.AtTheNode(dir), answers.confirmShutdowns)
			}
			if cfg, _, err := config.Load(cli.ConfigFile(cmd), serviceEnv, nil); err == nil {
				noteOverrides(cmd, cfg)
			}
			_, _ = fmt.Fprint(cmd.OutOrStdout(), "The node is running, and starts at every boot. Next:\n\n"+
				"  sudo lpmos login-link         a link that opens the dashboard\n"+
				"  sudo lpmos setup-code         a code that creates the first administrator\n"+
				"  sudo lpmos image catalog      the systems that lpmos image import fetches by name\n")
			if !demanded {
				_, _ = fmt.Fprint(cmd.OutOrStdout(), "  sudo lpmos policy set --confirm-shutdowns always\n"+
					"                                have scripts say how many machines they shut down\n")
			}
			return nil
		}}
	join.addFlags(cmd)
	return cmd
}

// serviceEnv stands in for os.Getenv: the service does not see this shell's variables.
func serviceEnv(string) string { return "" }

// checkService finds what would keep the service from starting, before anybody is asked anything.
// Its hints include joinArgs, because a command without them would create a separate cluster.
func checkService(ctx context.Context, file, joinArgs string) error {
	switch {
	case file != "" && file != cli.DefaultConfig:
		return &cli.Hinted{Err: fmt.Errorf("the service reads %s, not %s", cli.DefaultConfig, file), Hint: "leave out --config and LPMOS_CONFIG, or use lpmos up" + joinArgs}
	case !systemctl.Booted():
		return &cli.Hinted{Err: errors.New("systemd is not running on this host"), Hint: "lpmos up" + joinArgs + " runs a node without it"}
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
		warnOfSBAT(cli.Notes(cmd), cfg.Interfaces)
		return false, nil
	}
	if err := askForNetwork(cmd, &cfg, from, false, answers); err != nil {
		return false, err
	}
	if _, from, err = load(); err == nil && from["interfaces"] == "default" {
		err = &cli.Hinted{Err: fmt.Errorf("%s names no network; nothing was started", cli.DefaultConfig),
			Hint: "add interfaces to it, or run lpmos setup in a terminal once the interface is up and has an address"}
	}
	return true, err
}
