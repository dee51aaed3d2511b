//go:build linux

package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos"
	"github.com/lpmos/lpmos/appliance"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/support"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

func UpCommand() *cobra.Command {
	var options func() map[string]string
	var token string
	cmd := &cobra.Command{
		Use:   "up [--join TOKEN ADDRESS]",
		Short: "Run a node in the foreground",
		Long: "Runs a node, which boots machines and serves the dashboard. Stop it with Ctrl-C or SIGTERM; closing\n" +
			"the terminal does not stop it. To run a node as a service, use lpmos setup instead.\n\n" +
			"A node uses only the network interfaces that you configure. In a terminal, it prompts for an interface\n" +
			"if none is set, and saves your choice in the configuration file. Run lpmos doctor to check the setup.\n\n" +
			"With an empty data directory, the node creates a new cluster. To join an existing cluster, run\n" +
			"lpmos node token on one of its nodes to get the --join command. If joining is interrupted, run\n" +
			"that command again. Once the node has joined, --join is no longer needed.\n\n" +
			"Each configuration flag has a matching key and environment variable: --data-dir is data_dir and\n" +
			"LPMOS_DATA_DIR. See lpmos config reference for the full list. On SIGHUP, a node reloads reservations,\n" +
			"hosts, tls_cert, tls_key, send_limit and log_level. Other keys need a restart.\n\n" +
			"A binary installed with go install builds its boot image on first startup; see lpmos boot-image.",
		Example: "  # Choose the network interactively\n" +
			"  sudo lpmos up\n" +
			"  # Serve eth1 alongside an existing DHCP server\n" +
			"  sudo lpmos up --interface eth1,mode=proxy\n" +
			"  # Act as the DHCP server on eth1\n" +
			"  sudo lpmos up --interface eth1,mode=dhcp,range=10.0.0.100-10.0.0.200,router=10.0.0.1\n" +
			"  # Join the cluster of the node at 10.0.0.1, with the token on standard input\n" +
			"  sudo lpmos up --name n2 --cluster-listen 10.0.0.2:4747 --join - 10.0.0.1:4747 < token.txt",
		Args: func(cmd *cobra.Command, args []string) error {
			switch joining := cmd.Flags().Changed("join"); {
			case joining && len(args) != 1:
				return &cli.UsageError{Err: errors.New("specify the cluster address of an existing node: lpmos up --join TOKEN ADDRESS")}
			case !joining && len(args) > 0:
				return &cli.UsageError{Err: fmt.Errorf("unexpected argument %q: lpmos up takes an address only with --join TOKEN", args[0])}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			hangups := catchHangups()
			cfg, from, warning, err := config.LoadToStart(cli.ConfigFile(cmd), os.Getenv, options())
			if err != nil {
				return logFailure(cmd.ErrOrStderr(), cfg, err)
			}
			if token == "-" {
				if token, err = cli.ReadLine(cmd.Context(), cmd.InOrStdin()); err != nil {
					return fmt.Errorf("cannot read the token from standard input: %w", err)
				}
			}
			if err := askForNetwork(cmd, &cfg, from, len(args) > 0, nil); err != nil {
				return err
			}
			recent := new(support.RecentLog)
			log, level := logger(cmd.ErrOrStderr(), cfg, recent)
			process := &appliance.Process{Reload: hangups, Load: reloader(cmd, options()), LogLevel: level, Manual: lpmos.ManualSource}
			process.SupportBundle = supportBundler(recent)
			if warning != nil {
				log.Warn("the configuration does not pass lpmos config check; starting anyway for backward compatibility", "fault", warning)
			}
			var invitation *cluster.Invitation
			if len(args) > 0 {
				invitation = new(invitationTo(args[0], token, cfg, from))
			}
			return logFailure(cmd.ErrOrStderr(), cfg, runNode(cmd, cfg, invitation, log, process))
		},
	}
	cmd.Flags().StringVar(&token, "join", "", "join a cluster with this join `TOKEN`; use - to read it from standard input, which hides it from other users of this host")
	options = configOptions(cmd, func(k config.Key) string { return k.Doc })
	return cmd
}

// runNode turns this process into a node. invitation is nil unless it joins a cluster.
func runNode(cmd *cobra.Command, cfg config.Config, invitation *cluster.Invitation, log *slog.Logger, process *appliance.Process) error {
	ctx, stderr := cmd.Context(), cmd.ErrOrStderr()
	slog.SetDefault(log) // for libraries that use package log
	if !cfg.ServesNetwork() {
		log.Warn("this node serves no network, so machines cannot boot from it; add an interface in dhcp, proxy or ipv6 mode (set interfaces in the configuration, or use --interface NAME,mode=proxy)")
	}
	files, err := nodeBootImage(ctx, cfg, log)
	if err != nil {
		return err
	}
	process.BootFiles = files
	process.Examine = func(ctx context.Context, cfg config.Config) types.DoctorReport { return examine(ctx, cfg, files) }
	if err := appliance.Confine(cfg, log); err != nil {
		return err
	}
	if invitation != nil {
		return appliance.Join(ctx, cfg, *invitation, cli.Version, log, process)
	}
	var welcome appliance.Welcome
	if !recordsOnly(stderr, cfg) {
		welcome = appliance.Welcome{To: stderr, Person: cli.IsTerminal(stderr)}
	}
	return appliance.Run(ctx, cfg, cli.Version, log, process, welcome)
}
