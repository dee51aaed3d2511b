package config

import (
	"fmt"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot"
)

// Several is one or more values: a list or comma-separated in a file, plus-separated here and in
// flags.
type Several string

// All returns the values.
func (s Several) All() []string {
	return strings.FieldsFunc(string(s), func(r rune) bool { return r == '+' || r == ',' || r == ' ' })
}

// allValues cuts the items of a list at commas and pluses, which no address, domain or route contains.
func allValues(items []string) (values []string) {
	for _, item := range items {
		for value := range strings.SplitSeq(strings.ReplaceAll(item, ",", "+"), "+") {
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values
}

// NetworkOptions are the further DHCP options of a network or of one machine.
type NetworkOptions struct {
	Domain  string         `yaml:"domain,omitempty"`
	Search  []string       `yaml:"search,omitempty"`
	NTP     []string       `yaml:"ntp,omitempty"`
	Routes  []string       `yaml:"routes,omitempty"`
	MTU     int            `yaml:"mtu,omitempty"`
	Options map[int]string `yaml:"options,omitempty"`

	LeaseTime  string `yaml:"lease_time,omitempty"`
	NextServer string `yaml:"next_server,omitempty"`
	BootFile   string `yaml:"boot_file,omitempty"`
}

// Reservation gives a machine a fixed address, and optionally its own DHCP options.
type Reservation struct {
	Machine        string `yaml:"machine"`
	Address        string `yaml:"address"`
	NetworkOptions `yaml:",inline"`
}

// Netboot converts the reservation for package netboot.
func (r Reservation) Netboot() (out netboot.Reservation, err error) {
	out.Machine = r.Machine
	if out.Addr, err = address(r.Address); err != nil {
		return out, err
	}
	out.Options, err = r.NetworkOptions.netboot()
	return out, err
}

func (t NetworkOptions) netboot() (o netboot.Options, err error) {
	o.Domain, o.Search, o.MTU = t.Domain, allValues(t.Search), t.MTU
	names := o.Search
	if t.Domain != "" {
		names = append([]string{t.Domain}, names...)
	}
	for _, d := range names {
		if err := netboot.ValidateDomain(d); err != nil {
			return o, err
		}
	}
	if o.NTP, err = addresses(t.NTP); err != nil {
		return o, err
	}
	if t.MTU != 0 && (t.MTU < 576 || t.MTU > 65535) {
		return o, fmt.Errorf("mtu %d: must be 576 to 65535 bytes", t.MTU)
	}
	if t.LeaseTime != "" {
		if o.LeaseTime, err = time.ParseDuration(t.LeaseTime); err != nil {
			return o, fmt.Errorf("invalid lease_time %.40q; use a duration such as 30m or 1h", t.LeaseTime)
		}
		if o.LeaseTime < netboot.LeaseLeast || o.LeaseTime > netboot.LeaseMost {
			return o, fmt.Errorf("lease_time %s: must be between 1m and 90m, because a released address can be reassigned after two hours; use permanent_lease_time for longer leases on known machines", t.LeaseTime)
		}
	}
	if t.NextServer != "" {
		if o.NextServer, err = address(t.NextServer); err != nil {
			return o, fmt.Errorf("next_server: %w", err)
		}
		if o.NextServer.IsUnspecified() {
			return o, fmt.Errorf("next_server %s is not a valid server address; omit next_server if you have no other boot server", t.NextServer)
		}
	}
	if o.BootFile = t.BootFile; t.BootFile != "" {
		switch {
		case t.NextServer == "":
			return o, fmt.Errorf("boot_file %.40q requires next_server, the address of the server that hosts the file; neither is needed to boot from LPMOS", t.BootFile)
		case len(t.BootFile) > netboot.BootFileMost:
			return o, fmt.Errorf("boot_file %.40q…: the name exceeds the limit of %d characters", t.BootFile, netboot.BootFileMost)
		}
	}
	for _, s := range allValues(t.Routes) {
		r, err := netboot.ParseRoute(s)
		if err != nil {
			return o, err
		}
		o.Routes = append(o.Routes, r)
	}
	for code, s := range t.Options {
		if err := netboot.CheckOption(code); err != nil {
			return o, err
		}
		b, err := netboot.ParseOption(s)
		if err != nil {
			return o, fmt.Errorf("option %d: %w", code, err)
		}
		if o.Custom == nil {
			o.Custom = map[uint8][]byte{}
		}
		o.Custom[uint8(code)] = b
	}
	return o, nil
}
