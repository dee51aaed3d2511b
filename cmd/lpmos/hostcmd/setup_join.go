//go:build linux

package hostcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// firstStartTimeout bounds the wait for a joined node. The service itself waits for its cluster indefinitely.
const firstStartTimeout = 5 * time.Minute

const interfaceHint = "add --interface NAME,mode=proxy (see lpmos setup --help), or --interface none to serve no network"

// serviceJoin is lpmos setup --join. Each step is skipped if it is already done, so the command can be repeated.
type serviceJoin struct {
	token      string
	interfaces []string
	systemctl  func(ctx context.Context, verb string) error
}

func (j *serviceJoin) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&j.token, "join", "", "join a cluster with this join `TOKEN`; use - to read it from standard input")
	cmd.Flags().StringArrayVar(&j.interfaces, "interface", nil,
		"with --join, serve this `network` without prompting: NAME,mode=proxy, any other lpmos up --interface value, "+
			"or none; may be repeated")
}

func (j *serviceJoin) checkArgs(cmd *cobra.Command, args []string) error {
	joins := cmd.Flags().Changed("join")
	switch {
	case joins && len(args) != 1:
		return &cli.UsageError{Err: errors.New("specify the cluster address of an existing node: lpmos setup --join TOKEN ADDRESS")}
	case joins:
		return nil
	case len(j.interfaces) > 0:
		return &cli.UsageError{Err: fmt.Errorf("--interface requires --join; for the first node, set interfaces in %s", cli.DefaultConfig)}
	}
	return cobra.NoArgs(cmd, args)
}

func (j *serviceJoin) run(cmd *cobra.Command, address string) error {
	cfg, from, err := j.loadConfig(cmd)
	if err != nil {
		return err
	}
	if err := j.enroll(cmd, address, cfg, from); err != nil {
		return err
	}
	verb := "start"
	if from["interfaces"] == "default" {
		if err := j.saveInterfaces(cmd, cfg, from); err != nil {
			return &cli.Hinted{Err: err,
				Hint: "this host already joined the cluster; run the same command again to finish setup. To skip the prompts, " + interfaceHint}
		}
		verb = "restart" // it may be running without a network
	}
	if err := j.start(cmd, verb); err != nil {
		return err
	}
	return reportMembership(cmd)
}

// loadConfig returns the service's configuration with --interface applied, and the origins without it. It refuses
// what cannot work before the token is used.
func (j *serviceJoin) loadConfig(cmd *cobra.Command) (config.Config, config.Origins, error) {
	file := cli.ConfigFile(cmd)
	cfg, from, err := config.Load(file, serviceEnv, nil)
	if err != nil {
		return cfg, nil, err
	}
	if strings.HasSuffix(cfg.ClusterListen, ":0") { // the cluster would never find the service's port
		return cfg, nil, fmt.Errorf("cluster_listen in %s needs a fixed port, such as 4747", file)
	}
	inFile := cfg.Interfaces
	configured := from["interfaces"] != "default"
	switch {
	case slices.Equal(j.interfaces, []string{"none"}):
		cfg.Interfaces = nil
	case len(j.interfaces) > 0:
		cfg, _, err = config.Load(file, serviceEnv, map[string]string{"interfaces": strings.Join(j.interfaces, ";")})
		if err == nil && len(cfg.Interfaces) == 0 {
			err = &cli.Hinted{Err: &cli.UsageError{Err: errors.New("--interface is empty")}, Hint: interfaceHint}
		}
	case !configured && !cli.IsTerminal(cmd.InOrStdin()):
		noTerminal := errors.New("cannot prompt for an interface: standard input is not a terminal; nothing was changed")
		err = &cli.Hinted{Err: &cli.UsageError{Err: noTerminal}, Hint: interfaceHint}
	}
	if err != nil {
		return cfg, nil, err
	}
	if configured && fmt.Sprint(inFile) != fmt.Sprint(cfg.Interfaces) {
		return cfg, nil, &cli.Hinted{Err: fmt.Errorf("--interface differs from the interfaces in %s; nothing was changed", file),
			Hint: "omit --interface, or edit that file"}
	}
	return cfg, from, checkOnThisHost(cfg)
}

func (j *serviceJoin) enroll(cmd *cobra.Command, address string, cfg config.Config, from config.Origins) (err error) {
	token := j.token
	if token == "-" {
		token, err = cli.ReadLine(cmd.Context(), cmd.InOrStdin())
		if err != nil {
			return fmt.Errorf("cannot read the token from standard input: %w", err)
		}
	}
	_, _ = fmt.Fprintf(cli.Notes(cmd), "Joining the cluster at %s …\n", address)
	invitation := invitationTo(address, token, cfg, from)
	invitation.Notes = cmd.ErrOrStderr()
	joined, err := cluster.Enroll(cmd.Context(), cfg, invitation, cli.Version)
	if err != nil {
		return &cli.Hinted{Err: err, Hint: "the service was not changed. Fix this and run the command again; " +
			"it reads name, cluster_listen and data_dir from " + cli.DefaultConfig}
	}
	if joined {
		_, _ = fmt.Fprint(cli.Notes(cmd), "Joined.\n\n")
	} else {
		_, _ = fmt.Fprint(cli.Notes(cmd), "This host has already joined that cluster.\n\n")
	}
	return nil
}

// invitationTo lets a joining node choose the name and address that nobody has configured.
func invitationTo(address, token string, cfg config.Config, from config.Origins) cluster.Invitation {
	return cluster.Invitation{Token: token, Address: address, AnyName: from["name"] == "default",
		AnyAddress: from["cluster_listen"] == "default" && cfg.ClusterAddress == ""}
}

// saveInterfaces writes --interface, or else the user's answers, to the configuration file.
func (j *serviceJoin) saveInterfaces(cmd *cobra.Command, cfg config.Config, from config.Origins) error {
	if len(j.interfaces) > 0 {
		return config.Remember(cmp.Or(cli.ConfigFile(cmd), cli.DefaultConfig), cfg.Interfaces)
	}
	if err := askForNetwork(cmd, &cfg, from, true, &serviceAnswers{}); err != nil {
		return err
	}
	_, from, err := config.Load(cli.ConfigFile(cmd), serviceEnv, nil)
	if err == nil && from["interfaces"] == "default" {
		return errors.New("no interface was saved; nothing was started")
	}
	return err
}

func (j *serviceJoin) start(cmd *cobra.Command, verb string) error {
	_, _ = fmt.Fprintln(cli.Notes(cmd), "Starting the service and syncing the cluster state …")
	ctx, cancel := context.WithTimeout(cmd.Context(), firstStartTimeout)
	defer cancel()
	if err := j.systemctl(ctx, "enable"); err != nil {
		return err
	}
	err := j.systemctl(ctx, verb)
	if err == nil {
		return nil
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("the node is not ready after %.0f minutes; the service keeps trying", firstStartTimeout.Minutes())
	}
	return &cli.Hinted{Err: err, Hint: "see journalctl -u lpmos for details. This host already joined the cluster, so you can run the same command again"}
}

// reportMembership asks the running node, because a removed node also has the cluster's keys and also starts.
func reportMembership(cmd *cobra.Command) error {
	cfg, _, err := config.Load(cli.ConfigFile(cmd), serviceEnv, nil) // now with the name that the cluster chose
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), 20*time.Second)
	defer cancel()
	view, err := client.AtTheNode(cfg.DataDir).Cluster(ctx)
	switch {
	case err != nil:
		return &cli.Hinted{Err: fmt.Errorf("the service started, but is not responding: %w", err), Hint: "see journalctl -u lpmos for details"}
	case view.Removed:
		return &cli.Hinted{Err: fmt.Errorf("node %s was removed from the cluster, and its old data cannot be used", cfg.Name),
			Hint: "run systemctl stop lpmos, delete the contents of " + cfg.DataDir + ", and run this command again with an unused token"}
	case !view.Quorum:
		return &cli.Hinted{Err: fmt.Errorf("node %s is running, but has no quorum", cfg.Name), Hint: "run sudo lpmos node status for details"}
	}
	noteOverrides(cmd, cfg)
	warnOfHostNetwork(cmd, cfg)
	_, _ = fmt.Fprintf(cmd.OutOrStdout(), "Node %s is running in the cluster and will start automatically at boot.\n", cfg.Name)
	return nil
}
