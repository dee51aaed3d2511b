package site

import (
	"strconv"
	"strings"
)

// Network is what the cluster stores for one subnet. A setting that is nil comes from the nodes' configuration
// files, and an empty one means none.
type Network struct {
	Network            string     `json:"network" site:"required" doc:"Such as 10.9.0.0/24"`
	Via                Addresses  `json:"via,omitempty" doc:"For a relayed network that is in no configuration file: the subnets of the interfaces that serve it"`
	Range              *string    `json:"range,omitempty" doc:"Such as 10.9.0.100-10.9.0.199"`
	Router             *Addresses `json:"router,omitempty" doc:"The default gateway"`
	DNS                *Addresses `json:"dns,omitempty" doc:"DNS servers"`
	NTP                *Addresses `json:"ntp,omitempty" doc:"NTP servers"`
	Domain             *string    `json:"domain,omitempty"`
	LeaseTime          *string    `json:"lease_time,omitempty" doc:"1m to 90m"`
	PermanentLeaseTime *string    `json:"permanent_lease_time,omitempty" doc:"For known machines, 2h to 30d"`
	OnlyListed         *bool      `json:"only_listed,omitempty" doc:"Netboot only machines that have a record or a task"`
	Relays             *Addresses `json:"relays,omitempty" doc:"The DHCP relays that may forward its requests"`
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
	return map[string]**Addresses{"router": &n.Router, "dns": &n.DNS, "ntp": &n.NTP, "relays": &n.Relays}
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
	return values
}

// Safeguards expects that both networks have the effective value of each setting that changes, from any source.
func (Network) Safeguards() safeguards[Network] {
	redirects := func(_, _ *Network) string {
		return "machines get another router or other DNS servers, which can decide what they boot"
	}
	return safeguards[Network]{
		"only_listed": func(was, _ *Network) string {
			return when(*was.OnlyListed, "any unknown machine that netboots on this network gets the agent")
		},
		"relays": func(was, is *Network) string {
			widens := len(*is.Relays) == 0 || !hasAll(*was.Relays, *is.Relays)
			return when(len(*was.Relays) > 0 && widens, "requests from other relays are answered")
		},
		"range": func(was, _ *Network) string {
			return when(*was.Range == "", "unknown clients get addresses, which conflicts with any other DHCP server there")
		},
		"permanent_lease_time": func(_, is *Network) string {
			return when(*is.PermanentLeaseTime == "", "known machines get short leases, and lose their addresses in a long outage")
		},
		"router": redirects, "dns": redirects,
		"network": nil, "via": nil, "ntp": nil, "domain": nil, "lease_time": nil,
	}
}
