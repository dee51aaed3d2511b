package networkcmd

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// Keys are the settings that the cluster can store. Each has a flag.
var Keys = []string{
	"range", "router", "dns", "ntp", "domain", "search", "routes", "mtu",
	"lease_time", "permanent_lease_time", "only_listed", "relays",
}

func flagName(key string) string {
	return strings.NewReplacer("_", "-", "router", "gateway", "routes", "route").Replace(key)
}

func addSettingFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.String("range", "", "DHCP range for unknown clients, as `FIRST-LAST`, or none to serve only known machines")
	f.StringArray("gateway", nil, "`address` of the default gateway, or none")
	cli.AnnotateFlag(cmd, "gateway", cli.FormerNameAnnotation, "router")
	f.StringArray("dns", nil, "`addresses` of the DNS servers, separated by commas, or none")
	f.StringArray("ntp", nil, "`addresses` of the NTP servers, separated by commas, or none")
	f.String("domain", "", "the machines' domain `name`, or none")
	f.StringArray("search", nil, "DNS search `domains`, separated by commas, or none")
	f.StringArray("route", nil, "static `route`, such as '10.8.0.0/16 via 10.0.0.254', or none; repeat it to give all routes")
	f.String("mtu", "", "MTU in `bytes`, or none")
	f.String("lease-time", "", "`duration` of a dynamic lease, 1m to 90m")
	f.String("permanent-lease-time", "", "`duration` of a known machine's lease, 2h to 30d, or none")
	f.Bool("only-listed", false, "PXE boot only machines that have a record or a task; use --only-listed=false to boot all machines")
	f.StringArray("relays", nil, "`addresses` of the DHCP relays that may forward requests, or any")
}

// givenSettings returns the settings on the command line, by key. The node validates their values.
func givenSettings(cmd *cobra.Command) (map[string]string, error) {
	values := map[string]string{}
	for _, key := range Keys {
		flag := cmd.Flag(flagName(key))
		if !flag.Changed {
			continue
		}
		value := flag.Value.String()
		if list, isList := flag.Value.(pflag.SliceValue); isList {
			value = strings.Join(list.GetSlice(), ",")
		}
		value = strings.TrimSpace(value)
		empty := cli.NetworkValue(key, "")
		if value == "" { // an unset shell variable must not take a network's router away
			return nil, &cli.Hinted{Err: &cli.UsageError{Err: fmt.Errorf("--%s is empty", flag.Name)},
				Hint: "specify a value or the keyword " + empty + "; to use the value from the configuration file, run lpmos network reset"}
		}
		if strings.EqualFold(value, empty) {
			value = ""
		}
		values[key] = value
	}
	return values, nil
}

// parseKeys accepts the spelling of keys and of flags.
func parseKeys(words []string) (keys []string, err error) {
	for _, word := range words {
		for name := range strings.SplitSeq(word, ",") {
			spelled := strings.ReplaceAll(strings.ToLower(name), "-", "_")
			i := slices.IndexFunc(Keys, func(key string) bool { return spelled == key || spelled == flagName(key) })
			if i < 0 {
				return nil, &cli.UsageError{Err: fmt.Errorf("unknown setting %.40q; use %s", name, cli.Alternatives(Keys))}
			}
			keys = append(keys, Keys[i])
		}
	}
	return keys, nil
}

// withFlagNames names the flag of each value that the node has rejected.
func withFlagNames(cmd *cobra.Command, err error) error {
	refusal, isRefusal := errors.AsType[*client.Error](err)
	if !isRefusal || refusal.Status != http.StatusBadRequest || len(refusal.Errors) == 0 {
		return err
	}
	var lines []string
	for _, e := range refusal.Errors {
		key := e.Location[strings.LastIndex(e.Location, ".")+1:]
		line := strings.Map(cli.Harmless, e.Message)
		if cmd.Flag(flagName(key)) != nil {
			reason, namesKey := strings.CutPrefix(line, key)
			if !namesKey {
				reason = ": " + line
			}
			line = "--" + flagName(key) + reason
		}
		lines = append(lines, line)
	}
	return &cli.Hinted{Err: &cli.UsageError{Err: errors.New(strings.Join(lines, "\n"))}, Hint: "nothing was changed"}
}
