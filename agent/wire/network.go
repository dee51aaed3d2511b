package wire

import "strconv"

// Link is a network interface of the installed OS: a NIC, a bond or a VLAN.
type Link struct {
	// Name is how other links refer to this link. Bonds and VLANs are created with this name, but NICs are not renamed.
	Name string `json:"name"`
	// MAC identifies a NIC. For a bond, it sets the bond's address.
	MAC  string    `json:"mac,omitempty"`
	Bond *LinkBond `json:"bond,omitempty"`
	VLAN *LinkVLAN `json:"vlan,omitempty"`

	MTU        int         `json:"mtu,omitempty"`
	DHCP       bool        `json:"dhcp,omitempty"`        // for IPv4
	DHCPMetric int         `json:"dhcp_metric,omitempty"` // of the routes from DHCP; 0 leaves it to the system
	Addresses  []string    `json:"addresses,omitempty"`   // with their prefix lengths
	Routes     []LinkRoute `json:"routes,omitempty"`
	DNS        []string    `json:"dns,omitempty"`

	// Only a network that is carried over from a running OS, or from a boot over IPv6, has these.
	// Agents that cannot read such an OS lack them.
	SetMAC   string   `json:"set_mac,omitempty"` // overrides the MAC of a NIC or a VLAN
	DHCP6    bool     `json:"dhcp6,omitempty"`
	RA       bool     `json:"ra,omitempty"` // accept router advertisements
	Search   []string `json:"search,omitempty"`
	Optional bool     `json:"optional,omitempty"` // the boot does not wait for it
}

// LinkBond describes a bond of NICs. Its settings use the values of the kernel's bonding driver.
type LinkBond struct {
	Cards    []string `json:"cards"` // names of links
	Mode     string   `json:"mode"`
	LACPRate string   `json:"lacp_rate,omitempty"`
	Hash     string   `json:"hash,omitempty"`
}

// LinkVLAN describes a VLAN on a NIC or a bond.
type LinkVLAN struct {
	ID     int    `json:"id"`
	Parent string `json:"parent"` // the name of a link
}

// LinkRoute is a route. Without Via, its destination is on the link.
type LinkRoute struct {
	To     string `json:"to"` // a prefix; 0.0.0.0/0 for the default route
	Via    string `json:"via,omitempty"`
	OnLink bool   `json:"on_link,omitempty"` // Via is reached directly, though it is outside the link's networks
	Metric int    `json:"metric,omitempty"`
	Source string `json:"source,omitempty"` // the preferred source address; only in a network that is carried over
}

// String is the route as ip route prints it.
func (r LinkRoute) String() string {
	text := r.To
	if r.IsDefault() {
		text = "default"
	}
	if r.Via != "" {
		text += " via " + r.Via
	}
	if r.Source != "" {
		text += " src " + r.Source
	}
	if r.Metric != 0 {
		text += " metric " + strconv.Itoa(r.Metric)
	}
	return text
}

// IsDefault reports whether this is a default route of IPv4 or IPv6.
func (r LinkRoute) IsDefault() bool { return r.To == "0.0.0.0/0" || r.To == "::/0" }
