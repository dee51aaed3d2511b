//go:build linux

package hostcmd

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/doctor"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/ui/api/types"
)

func ConfigCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "config", Short: "Show and validate the node configuration"}
	cmd.AddCommand(configReference(node), configCheck(node), configShow(node))
	return cmd
}

func configReference(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "reference", Short: "Print a commented file with every key and its default", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var keys []map[string]any
			for _, k := range config.Keys {
				keys = append(keys, map[string]any{"key": k.Name, "flag": "--" + k.Flag(), "variable": k.Variable(),
					"default": k.Default(), "choices": k.Choices(), "reloads": k.Reloads, "description": k.Doc})
			}
			return node.Print(cmd.OutOrStdout(), keys, func(w io.Writer) { _, _ = fmt.Fprint(w, config.Reference()) })
		}}
}

func configCheck(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "check", Short: "Validate the configuration and check it against this host", Args: cobra.NoArgs,
		Long: "Validates keys and values, then checks that the configured interfaces, addresses, user and certificate\n" +
			"exist on this host. With sudo, it also checks that the node's user can read the TLS key.",
		Example: "  sudo lpmos config check\n" +
			"  # Check a file before deploying it, and fail if it would not work on this host\n" +
			"  sudo lpmos config check --config new.yaml --strict"}
	strict := cmd.Flags().Bool("strict", false, "fail instead of warning if the configuration would not work on this host")
	load := configFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, _, err := load()
		if err != nil {
			return err
		}
		if _, err := catalog.Load(cfg.Catalog, ""); err != nil {
			return &config.Error{Where: "catalog", Text: err.Error()}
		}
		for _, warning := range cfg.Warnings(interfaceAddresses(cfg)) {
			_, _ = fmt.Fprintln(cli.Notes(cmd), "warning:", warning)
		}
		verdict, misfit := "the configuration is valid", checkOnThisHost(cfg)
		if misfit != nil && *strict {
			return misfit
		}
		if misfit != nil {
			_, _ = fmt.Fprintln(cli.Notes(cmd), "warning:", misfit)
			verdict += ", but " + consequenceOfMisfit(cfg)
		}
		noteOverrides(cmd, cfg)
		return node.Print(cmd.OutOrStdout(), map[string]bool{"valid": true, "fits_host": misfit == nil}, func(w io.Writer) { _, _ = fmt.Fprintln(w, verdict) })
	}
	return cmd
}

// consequenceOfMisfit says what a node would do with a configuration that does not fit this host.
func consequenceOfMisfit(cfg config.Config) string {
	used, _ := hostnet.Load(cfg.DataDir) // without it, nothing counts as used before
	if doctor.Preflight(used.WithoutAbsent(cfg)) == nil {
		return "a node would start with an alarm on this host"
	}
	return "a node would not start with it on this host"
}

// interfaceAddresses returns this host's addresses on the configured interfaces.
func interfaceAddresses(cfg config.Config) map[string][]netip.Prefix {
	own := map[string][]netip.Prefix{}
	for _, configured := range cfg.Interfaces {
		link, err := net.InterfaceByName(configured.Name)
		if err != nil {
			continue // checkOnThisHost reports it
		}
		addresses, _ := link.Addrs() // likewise
		for _, address := range addresses {
			if prefix, err := netip.ParsePrefix(address.String()); err == nil && prefix.Addr().Is4() {
				own[link.Name] = append(own[link.Name], prefix)
			}
		}
	}
	return own
}

// checkOnThisHost lists what does not fit this host. That includes an absent interface that the node has used before.
func checkOnThisHost(cfg config.Config) error {
	if err := doctor.Preflight(cfg); err != nil {
		return &config.Error{Where: "configuration", Text: strings.ReplaceAll("cannot be used on this host:\n"+err.Error(), "\n", "\n  ")}
	}
	return nil
}

func configShow(node *cli.Node) *cobra.Command {
	show := &cobra.Command{Use: "show", Short: "Print the effective configuration from file, environment and flags", Args: cobra.NoArgs,
		Example: "  # Show where each value is set\n  lpmos config show --origin"}
	origin := show.Flags().Bool("origin", false, "show where each value came from")
	loadShow := configFlags(show)
	show.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, from, err := loadShow()
		if err != nil {
			return err
		}
		if !*origin {
			from = nil
		}
		if node.JSON {
			values, err := configValues(cfg)
			if err != nil {
				return fmt.Errorf("cannot print the configuration: %w", err)
			}
			return node.Print(cmd.OutOrStdout(), struct {
				Values  map[string]any `json:"values"`
				Origins config.Origins `json:"origins,omitempty"`

				ClusterSettings map[string]types.StoredSubnet `json:"cluster_settings,omitempty"`
			}{values, from, noteOverrides(cmd, cfg)}, nil)
		}
		_, _ = fmt.Fprint(cmd.OutOrStdout(), config.Show(cfg, from))
		noteOverrides(cmd, cfg)
		return nil
	}
	return show
}

// configValues goes through YAML, which yields the file's keys, and option numbers as strings for JSON.
func configValues(cfg config.Config) (values map[string]any, err error) {
	var tree yaml.Node
	if err := tree.Encode(cfg); err != nil {
		return nil, err
	}
	keysAsText(&tree)
	err = tree.Decode(&values)
	return values, err
}

func keysAsText(n *yaml.Node) {
	for i, inner := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			inner.Tag = "!!str"
		}
		keysAsText(inner)
	}
}
