package planner

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/answers"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// An installer configures the boot NIC, with DHCP or one IPv4 address.

// bootNIC is replaced by the MAC of whichever NIC boots the installer.
const bootNIC = "{{mac}}"

// checkForm refuses the parts of a form, which may be nil, that no installer takes.
func (p installer) checkForm(f *settings.NetworkForm) error {
	switch {
	case f == nil:
		return nil
	case len(f.More) > 0:
		return p.cannotCarry("network", "additional networks", "", "--without additional-networks")
	case f.Bond != "":
		return p.cannotCarry("network", "a bond", "", "--bond '' --nic boot")
	case f.VLAN != 0:
		return p.cannotCarry("network", "a VLAN", "", "--vlan 0")
	case f.HasIPv6():
		return p.cannotCarry("network", "IPv6 settings", "", "--ipv6=false")
	case f.Metric != 0:
		return p.cannotCarry("network", "a route metric", "", "--metric 0")
	}
	return nil
}

// linkFor returns the network of the installed OS, or refuses a value that the templates would leave out.
func (p installer) linkFor(f *settings.NetworkForm, m *planning.Machine) (wire.Link, error) {
	if f == nil {
		return wire.Link{DHCP: true, MAC: bootNIC}, nil
	}
	links, err := addressingOf(f, m)
	if err != nil {
		return wire.Link{}, err
	}
	link := links[0]
	link.MAC, link.MTU = bootNIC, cmp.Or(f.MTU, f.LinkMTU)
	if formats := p.networkFormats(); len(formats) > 0 {
		err := answers.Covers(formats, link)
		if err == nil || !p.uses("static_address") {
			return link, p.refuseFormat(err, m)
		}
	}
	isOtherRoute := func(r wire.LinkRoute) bool { return !r.IsDefault() }
	switch {
	case f.Static && !p.uses("static_address"):
		return link, p.cannotCarry("network", "a static IP address", "static_address", "--static=false")
	case gatewayOf(link) != "" && !p.uses("gateway"):
		return link, p.refusePart(answers.PartGateway, "gateway", m)
	case len(link.DNS) > 0 && !p.uses("dns", "dns"+strconv.Itoa(len(link.DNS))):
		return link, p.refusePart(answers.PartDNS, "dns", m)
	case len(link.Search) > 0 && !p.uses("search"):
		return link, p.refusePart(answers.PartSearch, "search", m)
	case link.MTU != 0 && !p.uses("mtu"):
		return link, p.refusePart(answers.PartMTU, "mtu", m)
	case slices.ContainsFunc(link.Routes, isOtherRoute):
		return link, p.refusePart(answers.PartRoutes, "network:FORMAT", m)
	}
	return link, nil
}

// checkLinkOfAnyMachine is linkFor without a machine.
func (p installer) checkLinkOfAnyMachine(f *settings.NetworkForm) error {
	if f == nil {
		return nil
	}
	sample := &planning.Machine{Address: "192.0.2.10/0"} // every gateway is in that subnet
	if f.Static && p.needsStatic() {                     // it needs these too, and a real record may have them
		sample.Gateway = "192.0.2.1"
		sample.DNS = []string{"192.0.2.1"}
	}
	links, _ := addressingOf(f, sample)
	if links == nil {
		return nil // it depends on the machine, as an address in a label does
	}
	_, err := p.linkFor(f, sample)
	return err
}

func (p installer) refusePart(part, variable string, m *planning.Machine) error {
	setting, fix := describePart(part, m)
	return p.cannotCarry("network", setting, variable, fix)
}

// describePart names a value of a link, and what removes only that value. The machine's record overrides the flags.
func describePart(part string, m *planning.Machine) (setting, fix string) {
	switch {
	case part == answers.PartGateway && m.Gateway != "":
		return "the gateway in the record", "lpmos machine set " + m.Name + " --gateway ''"
	case part == answers.PartGateway:
		return "the gateway", "--gateway none"
	case part == answers.PartDNS && len(m.DNS) > 0:
		return "the DNS servers in the record", "lpmos machine set " + m.Name + " --dns ''"
	case part == answers.PartDNS:
		return "the DNS servers", "--dns none"
	case part == answers.PartHostname:
		return "the hostname", "lpmos machine rename " + m.Name + " NAME"
	case part == answers.PartSearch:
		return "the search domains", "--search none"
	case part == answers.PartMTU:
		return "the MTU", "--mtu none"
	case part == answers.PartRoutes:
		return "the routes", "--without routes --route none"
	}
	return "the static IP address", "--static=false"
}

func gatewayOf(link wire.Link) string {
	at := slices.IndexFunc(link.Routes, wire.LinkRoute.IsDefault)
	if at < 0 {
		return ""
	}
	return link.Routes[at].Via
}

// fixValues stores in the plan what the templates take from the settings and the machine's record, so that a later
// edit cannot change the install.
func (p installer) fixValues(plan *wire.Plan, in planning.Input) error {
	m, f := in.Machine, in.Settings.Network
	link, err := p.linkFor(f, m)
	if err != nil {
		return err
	}
	record := *m
	if f != nil {
		network, err := planNetwork(f, m, in.Image)
		if err != nil {
			return err
		}
		mac := network.links[0].MAC
		if mac != m.AgentMAC && (f.Static || len(f.Cards) > 0) {
			if f.Static && !isOnNetworkOf(in.Advice.AgentIP, link.Addresses[0]) { // --nic boot would cut the OS off
				return invalid("network", found("installer_address_on_other_nic", "profile", p.Name, "address", link.Addresses[0], "card", mac))
			}
			return p.cannotCarry("network", "NIC "+mac+", which is not the boot NIC", "", "--nic boot")
		}
		warn(plan, network.warnings...)
		plan.FirstBoot.NetworkConfig = networkYAML(network.links, dialectOf(in.Image))
		record.DNS = link.DNS
		if f.Static {
			link.MAC = mac
			record.Address, record.Gateway = link.Addresses[0], gatewayOf(link)
		}
	}
	known := record.AddressValues()
	known["search"] = strings.Join(link.Search, ",")
	known["mtu"] = strconv.Itoa(cmp.Or(link.MTU, ethernetMTU))
	for key, value := range m.Labels {
		known["label:"+key] = value
	}
	values := map[string]string{}
	for _, name := range p.Variables {
		if format, isNetwork := strings.CutPrefix(name, "network:"); isNetwork {
			known[name], err = answers.Network(format, link, plan.FirstBoot.Hostname)
			if err != nil {
				return p.refuseFormat(err, m)
			}
		}
		if known[name] != "" {
			values[name] = known[name]
		}
	}
	if len(values) > 0 {
		plan.FirstBoot.Values = values
	}
	warnOfUnusedRecord(plan, in)
	if link.DHCP && p.needsStatic() {
		warn(plan, found("installer_keeps_lease", "profile", p.Name, "machine", m.Name))
	} else if !p.uses("static_address") {
		warnOfUnservedAddress(plan, in)
	}
	return nil
}

// refuseFormat words an error of package answers, which may be nil.
func (p installer) refuseFormat(err error, m *planning.Machine) error {
	unsupported, ok := errors.AsType[*answers.Unsupported](err)
	if !ok {
		return err
	}
	setting, fix := describePart(unsupported.Part, m)
	return invalid("network", found("installer_refuses_value", "profile", p.Name, "setting", setting, "reason", unsupported.Reason, "fix", fix))
}

func (p installer) networkFormats() (formats []string) {
	for _, name := range p.Variables {
		if format, isNetwork := strings.CutPrefix(name, "network:"); isNetwork && p.uses(name) {
			formats = append(formats, format)
		}
	}
	return formats
}

func (p installer) needsStatic() bool {
	return slices.ContainsFunc(p.networkFormats(), answers.NeedsStatic)
}

// WithRecordedAddress returns the input with the address in the machine's record as a static IP, if nothing else was
// asked for, and the installer would otherwise make a static IP of its DHCP lease.
func WithRecordedAddress(in planning.Input) (_ planning.Input, isWanted bool) {
	if in.Settings.Network != nil || in.Machine.Address == "" || !installerOf(in.Profile).needsStatic() {
		return in, false
	}
	in.Settings.Network = &settings.NetworkForm{Static: true}
	return in, true
}
