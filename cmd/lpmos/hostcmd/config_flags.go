//go:build linux

package hostcmd

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// configFlags adds a flag for every configuration key, and returns a function that loads the
// configuration. The help is brief about them, because that of lpmos up has their whole text.
func configFlags(cmd *cobra.Command) func() (config.Config, config.Origins, error) {
	options := configOptions(cmd, firstClause)
	return func() (config.Config, config.Origins, error) {
		return config.Load(cli.ConfigFile(cmd), os.Getenv, options())
	}
}

// firstClause is what a key's text says before it goes into detail.
func firstClause(k config.Key) string {
	sentence, _, _ := strings.Cut(k.Doc, ". ")
	if k.Choices() != nil {
		sentence, _, _ = strings.Cut(sentence, ": ")
		sentence += ": " + cli.Alternatives(k.Choices())
	}
	return strings.TrimSuffix(sentence, ".") + "."
}

const interfaceUsage = "A `network` to serve; may be repeated. Use one of these forms:\n" +
	"NAME,mode=proxy to run alongside an existing DHCP server\n" +
	"NAME,mode=dhcp,range=FIRST-LAST,router=IP,dns=IP+IP to assign IP addresses\n" +
	"NAME,mode=direct for boot ISOs and --ssh, without DHCP or PXE\n" +
	"NAME,mode=observe to listen without responding"

// configValueNames name the values of the keys whose last word does not say what they take.
var configValueNames = map[string]string{
	"listen": "ADDRESS", "cluster_listen": "ADDRESS", "tls_cert": "FILE", "tls_key": "FILE", "hosts": "NAMES",
	"election_timeout": "DURATION", "release_after": "DURATION", "reservations": "LIST", "https_boot": "MODE",
	"copy_limit": "MB/S", "send_limit": "MB/S", "fetch_from": "NETWORKS", "catalog": "FILE", "catalog_mirror": "URL",
}

// configOptions adds a flag for every configuration key, and returns a function that collects their values.
func configOptions(cmd *cobra.Command, describe func(config.Key) string) func() map[string]string {
	values := map[string]*string{}
	repeated := cmd.Flags().StringArray("interface", nil, interfaceUsage)
	cli.ListFlagsUnder(cmd, cli.ConfigFlagsTitle, "interface")
	for _, k := range config.Keys {
		if k.Name != "interfaces" {
			values[k.Name] = configFlag(cmd, k, describe(k))
		}
	}
	return func() map[string]string {
		given := map[string]string{}
		for name, v := range values {
			given[name] = *v
		}
		for _, i := range *repeated {
			given["interfaces"] += i + ";"
		}
		return given
	}
}

// configFlag adds a key's flag. Its value stays text, and empty unless it is given: the file and the
// variables come before the default.
func configFlag(cmd *cobra.Command, k config.Key, usage string) *string {
	value := new(string)
	switch k.Default() {
	case "false":
		cmd.Flags().VarPF((*yesNo)(value), k.Flag(), "", usage).NoOptDefVal = "true"
	case "":
		cmd.Flags().StringVar(value, k.Flag(), "", usage)
	default:
		cmd.Flags().StringVar(value, k.Flag(), "", fmt.Sprintf("%s (default %s)", usage, k.Default()))
	}
	cli.ListFlagsUnder(cmd, cli.ConfigFlagsTitle, k.Flag())
	if name := configValueNames[k.Name]; name != "" {
		cli.AnnotateFlag(cmd, k.Flag(), cli.ValueAnnotation, name)
	}
	return value
}

// yesNo is a boolean flag whose value is validated with the rest of the configuration.
type yesNo string

func (y *yesNo) Set(v string) error { *y = yesNo(v); return nil }
func (y *yesNo) String() string     { return string(*y) }
func (y *yesNo) Type() string       { return "bool" }
