package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

const (
	// maxValuesPerOption keeps an option that is different for each host from getting a line for each.
	maxValuesPerOption    = 8
	maxDifferenceExamples = 3
	variousValues         = "(various)"
)

// optionChange is what the hosts of one line of the preview have in common.
type optionChange struct{ key, was, is, fix string }

// differences compares the old server's options with those that LPMOS sends once the rows are saved.
func (d *dhcpImport) differences(results []types.HostRow) (all []types.DHCPDifference) {
	index, valuesOf := map[optionChange]int{}, map[string]int{}
	for i, result := range results {
		if result.Result == "refused" || result.Edit.After == nil {
			continue
		}
		counted := map[int]bool{}
		for _, c := range d.changesOf(d.list.Rows[i], result.Edit) {
			if _, isListed := index[c]; !isListed && valuesOf[c.key] >= maxValuesPerOption {
				c.was, c.is = variousValues, variousValues
			}
			if _, isListed := index[c]; !isListed {
				name, code := hostlist.DescribeOption(c.key)
				index[c] = len(all)
				valuesOf[c.key]++
				all = append(all, types.DHCPDifference{Option: name, Code: code, Old: c.was, New: c.is, Fix: c.fix})
			}
			if counted[index[c]] {
				continue
			}
			counted[index[c]] = true
			difference := &all[index[c]]
			difference.Hosts++
			if len(difference.Examples) < maxDifferenceExamples {
				difference.Examples = append(difference.Examples, result.Name)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b types.DHCPDifference) int {
		const unnumbered = 256
		return cmp.Or(cmp.Or(a.Code, unnumbered)-cmp.Or(b.Code, unnumbered), cmp.Compare(a.Option, b.Option), b.Hosts-a.Hosts)
	})
	return all
}

func (d *dhcpImport) changesOf(row hostlist.Row, edit fleet.EditResult) (changes []optionChange) {
	for _, res := range d.reservationsOf(row) {
		network, _ := d.networks.containing(parsed(res.IP))
		served := servedOptions(network, edit.After.DHCPFor(res.MAC))
		old := maps.Clone(res.Options)
		for key := range served {
			if _, isSet := old[key]; !isSet && key != "netmask" && d.list.Omits(res, key) {
				old[key] = ""
			}
		}
		for key, was := range old {
			is := served[key]
			if key == "lease_time" {
				was, is = leaseText(was), leaseText(is)
			}
			// The network of a host without a fixed address is not known.
			followsNetwork := res.IP == "" && (was == res.SubnetOptions[key] || key == "netmask" || key == "lease_time")
			if !sameOption(was, is) && !followsNetwork {
				changes = append(changes, optionChange{key, was, is, d.fixFor(key, res, network, edit.Before)})
			}
		}
	}
	slices.SortStableFunc(changes, func(a, b optionChange) int { return cmp.Compare(a.key, b.key) })
	return changes
}

// servedOptions are the options that a NIC with a fixed address gets, by the keys of hostlist.ServerOptions.
func servedOptions(network servedNetwork, own map[string]string) map[string]string {
	served := map[string]string{"lease_time": "1h"}
	if !network.Prefix.IsValid() {
		served["lease_time"] = "7d" // what known machines get once the network is set up
	}
	for _, values := range []map[string]string{network.Values, own} {
		for key, value := range values {
			_, code := hostlist.DescribeOption(key)
			first, _, _ := strings.Cut(optionSeparators.Replace(value), ",")
			switch {
			case code == 0 || value == "":
			case value == "none" && (key == "router" || key == "dns"):
				served[key] = ""
			case key == "router" && network.Prefix.IsValid() && served[key] != "" && !network.Prefix.Contains(parsed(first)):
			case strings.HasPrefix(key, "option."):
				_, served[key], _ = strings.Cut(value, ":") // without its type
			default:
				served[key] = strings.ReplaceAll(value, "+", ",")
			}
		}
	}
	served["lease_time"] = cmp.Or(own["lease_time"], network.Values["permanent_lease_time"], served["lease_time"])
	served["hostname"] = cmp.Or(served["option.12"], served["hostname"])
	delete(served, "option.12")
	if network.Prefix.IsValid() {
		served["netmask"] = hostlist.Netmask(network.Prefix)
	}
	return served
}

// leaseText spells seconds or a duration in the largest unit that fits. Other text, such as 7d, stays as it is.
func leaseText(text string) string {
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		duration, err := time.ParseDuration(text)
		if err != nil {
			return text
		}
		seconds = int64(duration.Seconds())
	}
	switch {
	case seconds == 1<<32-1:
		return "infinite"
	case seconds%86400 == 0:
		return fmt.Sprintf("%dd", seconds/86400)
	case seconds%3600 == 0:
		return fmt.Sprintf("%dh", seconds/3600)
	case seconds%60 == 0:
		return fmt.Sprintf("%dm", seconds/60)
	}
	return fmt.Sprintf("%ds", seconds)
}

// fixFor says how to get the old value back. before is nil for a new machine.
func (d *dhcpImport) fixFor(key string, res hostlist.Reservation, network servedNetwork, before *fleet.Machine) string {
	_, code := hostlist.DescribeOption(key)
	if slices.Contains(importedOptions, key) {
		if fix := d.whyNotImported(key, res, network, before); fix != "" {
			return fix
		}
	}
	switch {
	case key == "netmask" && !network.Prefix.IsValid():
		return "no node serves this network yet; add the network"
	case key == "netmask":
		return "check the prefix length of the node's address, or of the relayed network"
	case key == "lease_time" && network.Values["permanent_lease_time"] != "":
		return "known machines already get this network's long leases; no change is needed unless you want the old lease time"
	case key == "lease_time":
		return "set the network's lease_time (up to 90m) or permanent_lease_time"
	case code == 28:
		return "clients derive this option from the netmask"
	case code == 58 || code == 59:
		return "LPMOS derives this option from lease_time"
	case slices.Contains([]string{"boot_file", "next_server", "server-name"}, key), code == 60, code == 66, code == 67:
		return "LPMOS sends its own boot options"
	case res.Options[key] == "":
		return "remove " + key + " from the network or machine if you do not need it"
	case code == 0:
		return "set this option by number under options in the node configuration"
	case res.Options[key] != res.SubnetOptions[key]:
		return "set this option with lpmos machine set NAME --dhcp " + key + "=VALUE"
	case strings.HasPrefix(key, "option."):
		return "add this option to the network's options in the node configuration"
	}
	return "set the network's " + key
}

func (d *dhcpImport) whyNotImported(key string, res hostlist.Reservation, network servedNetwork, before *fleet.Machine) string {
	value, isSet := res.Options[key]
	needsAdmin := key == "router" || key == "dns"
	switch {
	case strings.Contains(value, hostlist.OldServerAddress):
		return "check the network's " + key + ", or add dnsmasq's listen-address to the file"
	case value != "" && !d.canServe(key, value):
		return "LPMOS cannot use this value; check the " + key + " setting on the network or machine"
	case network.Mode != "dhcp" && value == res.SubnetOptions[key], value == "" && !needsAdmin:
		return ""
	case needsAdmin && !d.isAdmin:
		return "ask an admin to import the list with --adopt"
	case !d.mayChange(before, key), !isSet && !d.adopts:
		return "import the list with --adopt"
	case key == "router":
		return "the router must be in the host's subnet"
	}
	return ""
}
