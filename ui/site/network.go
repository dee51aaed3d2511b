package site

import (
	"strconv"
	"strings"
)

// Network is what the cluster stores for one subnet. A setting that is nil comes from the nodes' configuration
// files, and an empty one means none.
type Network struct {
	Network            string     `json:"network" site:"required" doc:"Network in CIDR notation, such as 10.9.0.0/24"`
	Via                Addresses  `json:"via,omitempty" doc:"Subnets of the node interfaces that serve this network. Only for relayed networks that are not in a configuration file"`
	Range              *string    `json:"range,omitempty" doc:"DHCP range, such as 10.9.0.100-10.9.0.199"`
	Router             *Addresses `json:"router,omitempty" doc:"The default gateway"`
	DNS                *Addresses `json:"dns,omitempty" doc:"DNS servers"`
	NTP                *Addresses `json:"ntp,omitempty" doc:"NTP servers"`
	Domain             *string    `json:"domain,omitempty"`
	Search             *Addresses `json:"search,omitempty" doc:"DNS search domains"`
	Routes             *Addresses `json:"routes,omitempty" doc:"Static routes, such as 10.8.0.0/16 via 10.9.0.254"`
	MTU                *int       `json:"mtu,omitempty" doc:"MTU in bytes, or 0 for none"`
	LeaseTime          *string    `json:"lease_time,omitempty" doc:"DHCP lease time, from 1m to 90m"`
	PermanentLeaseTime *string    `json:"permanent_lease_time,omitempty" doc:"DHCP lease time for known machines, from 2h to 30d"`
	OnlyListed         *bool      `json:"only_listed,omitempty" doc:"Offer network boot only to machines that are in the inventory or have a task"`
	Relays             *Addresses `json:"relays,omitempty" doc:"DHCP relays allowed to forward requests from this network"`
}

// Addresses is a list that may also be written as a single value, as in the configuration file.
type Addresses []string

// splitAddresses never returns nil, which JSON would turn into an absent setting.
func splitAddresses(text string) Addresses {
	if text == "" {
		return Addresses{}
	}
	return strings.Split(text, ",")
}

func (n *Network) textFields() map[string]**string {
	return map[string]**string{
		"range": &n.Range, "domain": &n.Domain, "lease_time": &n.LeaseTime, "permanent_lease_time": &n.PermanentLeaseTime,
	}
}

func (n *Network) listFields() map[string]**Addresses {
	return map[string]**Addresses{
		"router": &n.Router, "dns": &n.DNS, "ntp": &n.NTP, "search": &n.Search, "routes": &n.Routes, "relays": &n.Relays,
	}
}

// NewNetwork converts settings from the form in which the cluster stores them.
func NewNetwork(subnet string, via []string, values map[string]string) *Network {
	n := &Network{Network: subnet, Via: via}
	texts, lists := n.textFields(), n.listFields()
	for key, value := range values {
		switch {
		case texts[key] != nil:
			*texts[key] = new(value)
		case lists[key] != nil:
			*lists[key] = new(splitAddresses(value))
		case key == "only_listed":
			n.OnlyListed = new(value == "true")
		case key == "mtu":
			mtu, _ := strconv.Atoi(value) // 0 for none
			n.MTU = &mtu
		}
	}
	return n
}

// Values returns the settings in the form in which the cluster stores them.
func (n *Network) Values() map[string]string {
	values := map[string]string{}
	for key, field := range n.textFields() {
		if *field != nil {
			values[key] = **field
		}
	}
	for key, field := range n.listFields() {
		if *field != nil {
			values[key] = strings.Join(**field, ",")
		}
	}
	if n.OnlyListed != nil {
		values["only_listed"] = strconv.FormatBool(*n.OnlyListed)
	}
	if n.MTU != nil {
		values["mtu"] = ""
		if *n.MTU != 0 {
			values["mtu"] = strconv.Itoa(*n.MTU)
		}
	}
	return values
}

// Safeguards expects that both networks have the effective value of each setting that changes, from any source.
func (Network) Safeguards() safeguards[Network] {
	redirects := func(_, _ *Network) string {
		return "machines get a different gateway, routes or DNS servers, which can control what they boot"
	}
	return safeguards[Network]{
		"only_listed": func(was, _ *Network) string {
			return when(*was.OnlyListed, "any unknown machine that PXE boots on this network runs the agent")
		},
		"relays": func(was, is *Network) string {
			widens := len(*is.Relays) == 0 || !hasAll(*was.Relays, *is.Relays)
			return when(len(*was.Relays) > 0 && widens, "requests from additional DHCP relays are accepted")
		},
		"range": func(was, _ *Network) string {
			return when(*was.Range == "", "unknown clients get IP addresses, which conflicts with any other DHCP server on this network")
		},
		"permanent_lease_time": func(_, is *Network) string {
			return when(*is.PermanentLeaseTime == "", "known machines get short leases and lose their IP addresses during a long outage")
		},
		"router": redirects, "dns": redirects, "routes": redirects,
		"network": nil, "via": nil, "ntp": nil, "domain": nil, "search": nil, "mtu": nil, "lease_time": nil,
	}
}
