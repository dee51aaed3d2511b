package config

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/netboot"
)

// A machine's record has the DHCP options that a reservation can have, in the notation of flags, and also
// hostname, router and dns.

const (
	optionHostname = 12
	// maxOwnServers keeps a machine's routers and DNS servers well within the smallest DHCP packet.
	maxOwnServers = 16
)

// ParseMachineOptions reads the options of a record, such as mtu → 9000.
func ParseMachineOptions(values map[string]string) (netboot.Options, error) {
	var r Reservation
	var routers, dns []netip.Addr
	for _, key := range slices.Sorted(maps.Keys(values)) {
		var err error
		switch {
		case key == "hostname":
			err = checkServedHostname(values[key])
		case key == "router":
			routers, err = ownServers(values[key])
		case key == "dns":
			dns, err = ownServers(values[key])
		case isMachineOption(key):
			err = setField(&r, key, values[key])
		default:
			return netboot.Options{}, fmt.Errorf("unknown DHCP option %.70q; valid options are %s, hostname, router, dns and option.NUMBER",
				key, strings.Join(optionNames(), ", "))
		}
		if err != nil {
			return netboot.Options{}, fmt.Errorf("%s: %w", key, err)
		}
	}
	options, err := r.netboot()
	options.OwnRouters, options.OwnDNS = routers, dns
	if name := values["hostname"]; name != "" {
		custom := map[uint8][]byte{optionHostname: []byte(name)}
		maps.Copy(custom, options.Custom) // only an admin can set option.12, so it wins
		options.Custom = custom
	}
	return options, err
}

// checkServedHostname allows underscores, because other DHCP servers send them.
func checkServedHostname(name string) error {
	if netboot.ValidateDomain(name) != nil {
		return fmt.Errorf("invalid hostname %.70q; use letters, digits, dashes and dots, or {name} for the machine name", name)
	}
	return nil
}

// ownServers reads a machine's routers or DNS servers. For "none", the list is empty but not nil.
func ownServers(text string) ([]netip.Addr, error) {
	if strings.EqualFold(text, "none") {
		return []netip.Addr{}, nil
	}
	servers, err := addresses([]string{text})
	if err != nil {
		return nil, err
	}
	if len(servers) > maxOwnServers {
		return nil, fmt.Errorf("too many addresses (%d); the limit is %d", len(servers), maxOwnServers)
	}
	for _, server := range servers {
		if server.IsUnspecified() || server.IsMulticast() {
			return nil, fmt.Errorf("%s is not a valid host address; specify none to omit the option", server)
		}
	}
	return servers, nil
}

// MachineOptions is the inverse of ParseMachineOptions.
func (r Reservation) MachineOptions() map[string]string {
	values := map[string]string{}
	if reflect.ValueOf(r.NetworkOptions).IsZero() {
		return values
	}
	for code, value := range r.Options {
		values["option."+strconv.Itoa(code)] = value
	}
	for _, name := range optionNames() {
		f := field(&r, name)
		if list, isList := f.Interface().([]string); isList {
			values[name] = strings.Join(list, "+")
		} else if !f.IsZero() {
			values[name] = fmt.Sprint(f.Interface())
		}
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return values
}

// isMachineOption takes only one spelling of a number, since a record is edited by key.
func isMachineOption(key string) bool {
	number, isNumbered := strings.CutPrefix(key, "option.")
	if !isNumbered {
		return isNetworkOption(key)
	}
	code, err := strconv.Atoi(number)
	return err == nil && strconv.Itoa(code) == number
}

func optionNames() (names []string) {
	for _, s := range settings {
		if isNetworkOption(s.name) {
			names = append(names, s.name)
		}
	}
	return names
}
