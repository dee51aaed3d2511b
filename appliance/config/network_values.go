package config

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/netboot"
)

// The cluster stores a network's settings as text, under the keys of the configuration file.

// storedKeys are the settings that the cluster can store.
var storedKeys = []string{
	"range", "router", "dns", "ntp", "domain", "search", "routes", "mtu",
	"lease_time", "permanent_lease_time", "only_listed", "relays",
}

// NetworkError says why a stored network is invalid, or does not fit a node.
type NetworkError struct {
	Network string
	Key     string // the setting at fault; empty if it is the network itself
	Err     error
}

func (e *NetworkError) Error() string { return "network " + e.Network + ": " + e.Reason() }
func (e *NetworkError) Unwrap() error { return e.Err }

// Reason is the message without the network. It begins with the key.
func (e *NetworkError) Reason() string {
	text := e.Err.Error()
	if strings.HasPrefix(text, e.Key) {
		return text
	}
	return e.Key + ": " + text
}

// NormalizeSetting validates a new value for one setting of a network, and returns its usual
// spelling. The error is a *NetworkError.
func NormalizeSetting(network netip.Prefix, key, text string) (string, error) {
	var n Network
	err := n.set(key, text)
	if err == nil {
		err = cmp.Or(n.checkIn(network), n.checkHosts(network))
	}
	if err != nil {
		return "", &NetworkError{Network: network.String(), Key: key, Err: err}
	}
	return n.Values()[key], nil
}

func (n Network) checkIn(network netip.Prefix) error {
	converted, err := n.convertSettings(network)
	if err != nil {
		return err
	}
	return netboot.CheckNetwork(converted)
}

// checkHosts refuses servers at addresses that a machine cannot reach. It is not part of checkIn, so that a network
// which already has such a value is still served.
func (n Network) checkHosts(network netip.Prefix) error {
	for _, text := range allValues(slices.Concat(n.Router.All(), n.DNS, n.NTP, n.Relays)) {
		addr, err := netip.ParseAddr(text)
		switch {
		case err != nil || !addr.Is4(): // checkIn reports it
		case network.Contains(addr) && plain.IsNetworkEnd(network.String(), addr):
			return fmt.Errorf("%s is the network or broadcast address of %s; use the IP address of a host", addr, network)
		case !network.Contains(addr) && !addr.IsGlobalUnicast() && !addr.IsLinkLocalUnicast():
			return fmt.Errorf("machines cannot reach a server at %s; use its IP address on the network", addr)
		}
	}
	for _, text := range allValues(n.Routes) {
		route, err := netboot.ParseRoute(text)
		isOnLink := route.Via.IsUnspecified() // RFC 3442
		if err == nil && !isOnLink && (!network.Contains(route.Via) || plain.IsNetworkEnd(network.String(), route.Via)) {
			return fmt.Errorf("%s is not a host in %s, so machines cannot use it as a router", route.Via, network)
		}
	}
	return nil
}

// set replaces one of the storedKeys. Empty text means none.
func (n *Network) set(key, text string) error {
	text = strings.TrimSpace(text)
	switch key {
	case "range":
		n.Range = text
	case "router":
		n.Router = Several(text)
	case "dns":
		n.DNS = Several(text).All()
	case "ntp":
		n.NTP = Several(text).All()
	case "relays":
		n.Relays = Several(text).All()
	case "domain":
		n.Domain = text
	case "search":
		n.Search = Several(text).All()
	case "routes":
		n.Routes = nil
		if text != "" {
			n.Routes = allValues([]string{text})
		}
	case "mtu":
		n.MTU = 0
		if text != "" {
			return parseScalar(reflect.ValueOf(&n.MTU).Elem(), text)
		}
	case "lease_time":
		n.LeaseTime = text
	case "permanent_lease_time":
		n.PermanentLeaseTime = &text
	case "only_listed":
		n.OnlyListed = new(false)
		if text != "" {
			return parseScalar(reflect.ValueOf(n.OnlyListed).Elem(), text)
		}
	default:
		return fmt.Errorf("not a cluster-wide network setting; use one of %s", strings.Join(storedKeys, ", "))
	}
	return nil
}

// Values returns the settings that are set, by key. Lists are separated by commas, and numbered options have keys
// such as option.150.
func (n Network) Values() map[string]string {
	list := func(items []string) string { return strings.Join(allValues(items), ",") }
	values := map[string]string{
		"range": strings.Join(strings.Fields(n.Range), ""), "router": list(n.Router.All()), "relays": list(n.Relays),
		"dns": list(n.DNS), "ntp": list(n.NTP), "domain": n.Domain, "search": list(n.Search), "routes": list(n.Routes),
		"lease_time": n.LeaseTime, "next_server": n.NextServer, "boot_file": n.BootFile,
	}
	if n.MTU != 0 {
		values["mtu"] = strconv.Itoa(n.MTU)
	}
	if n.PermanentLeaseTime != nil {
		values["permanent_lease_time"] = *n.PermanentLeaseTime
	}
	if n.OnlyListed != nil {
		values["only_listed"] = strconv.FormatBool(*n.OnlyListed)
	}
	for code, value := range n.Options {
		values["option."+strconv.Itoa(code)] = value
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return values
}

// keysIn returns the storedKeys that have an effect on a network in this mode.
func keysIn(mode string, relayed bool) []string {
	if mode != "dhcp" && mode != "proxy" {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(storedKeys), func(key string) bool {
		if key == "relays" {
			return !relayed
		}
		return mode == "proxy" && key != "only_listed"
	})
}
