package hostlist

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// exportedNIC is what another DHCP server should give to one NIC or bond. Its address is the recorded one, and not
// the current one: the export is how that server learns of it.
type exportedNIC struct {
	macs         []string
	ip, hostname string // either may be empty
	options      []exportedOption
}

type exportedOption struct {
	key, isc, dnsmasq string   // its names; Kea uses ISC's
	values            []string // empty for "none"
}

var exportedOptions = []exportedOption{
	{key: "router", isc: "routers", dnsmasq: "router"},
	{key: "dns", isc: "domain-name-servers", dnsmasq: "dns-server"},
	{key: "domain", isc: "domain-name", dnsmasq: "domain-name"},
}

// exportedNICs returns the host's first NIC, and the others that have an address.
func (h Host) exportedNICs() (nics []exportedNIC) {
	m := &fleet.Machine{Name: h.Name, IDs: fleet.IDs{MACs: h.MACs},
		Record: fleet.Record{Gateway: h.Gateway, DNS: h.DNS, DHCP: h.DHCP, BondMACs: h.BondMACs}}
	done := map[string]bool{}
	for i, mac := range h.MACs {
		nic := exportedNIC{macs: m.BondOf(mac)}
		if i == 0 {
			nic.ip = h.IP()
		}
		for _, port := range nic.macs {
			nic.ip = cmp.Or(nic.ip, h.OtherAddresses[port])
		}
		if done[nic.macs[0]] || (i > 0 && nic.ip == "") {
			continue
		}
		done[nic.macs[0]] = true
		options := m.DHCPFor(mac)
		if i > 0 && options["router"] == m.DHCPValue("router") && !h.subnetContains(nic.ip) {
			delete(options, "router") // unlike a node, other servers would send it on any network
		}
		if name := cmp.Or(options["hostname"], h.Name); !fleet.LooksLikeAddress(name) {
			nic.hostname = name
		}
		nic.options = optionsToExport(options)
		nics = append(nics, nic)
	}
	return nics
}

func (h Host) subnetContains(ip string) bool {
	subnet, _ := netip.ParsePrefix(h.Address) // without a prefix length, it contains nothing
	addr, _ := netip.ParseAddr(ip)
	return subnet.Contains(addr)
}

func optionsToExport(values map[string]string) (options []exportedOption) {
	for _, option := range exportedOptions {
		value := values[option.key]
		if value == "" {
			continue
		}
		if option.key == "domain" || !strings.EqualFold(value, "none") {
			option.values = strings.Fields(strings.NewReplacer("+", " ", ",", " ").Replace(value))
		}
		options = append(options, option)
	}
	return options
}

// nicsAfterHeader returns the NICs of all hosts, and names the hosts without any in comments.
func (w *writer) nicsAfterHeader() (nics []exportedNIC) {
	w.printf("# Machines exported from LPMOS\n")
	for _, h := range w.hosts {
		if len(h.MACs) == 0 {
			w.printf("# %s has no MAC yet\n", h.Name)
		}
		nics = append(nics, h.exportedNICs()...)
	}
	return nics
}

func (w *writer) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(w, format, args...) // a buffer cannot fail
}

// uniqueLabel names a declaration or a tag. Two machines can have the same name, but not the same MAC.
func uniqueLabel(mac string) string { return "m-" + strings.ReplaceAll(mac, ":", "") }

func (w *writer) dnsmasq() {
	for _, nic := range w.nicsAfterHeader() {
		values, tag := slices.Clone(nic.macs), uniqueLabel(nic.macs[0])
		if len(nic.options) > 0 {
			values = append(values, "set:"+tag)
		}
		if nic.ip != "" {
			values = append(values, nic.ip)
		}
		// There is no way to write a name that looks like a lease time or a keyword.
		name := nic.hostname
		if name != "" && name != "ignore" && !dnsmasqExtra.MatchString(name) && !meansMAC(name) {
			values = append(values, name)
		}
		w.printf("dhcp-host=%s\n", strings.Join(values, ","))
		for _, option := range nic.options {
			w.printf("dhcp-option=tag:%s,option:%s\n", tag, strings.Join(append([]string{option.dnsmasq}, option.values...), ","))
		}
	}
}

func (w *writer) isc() {
	for _, nic := range w.nicsAfterHeader() {
		for _, mac := range nic.macs {
			w.iscHost(nic, mac)
		}
	}
}

func (w *writer) iscHost(nic exportedNIC, mac string) {
	w.printf("host %s {\n", uniqueLabel(mac))
	if nic.hostname != "" {
		w.printf("  option host-name %q;\n", nic.hostname)
	}
	w.printf("  hardware ethernet %s;\n", mac)
	if nic.ip != "" {
		w.printf("  fixed-address %s;\n", nic.ip)
	}
	for _, option := range nic.options {
		value := strings.Join(option.values, ", ")
		if option.key == "domain" {
			value = strconv.Quote(value)
		}
		if value == "" {
			w.printf("  # LPMOS does not send %s to this host\n", option.isc)
		} else {
			w.printf("  option %s %s;\n", option.isc, value)
		}
	}
	w.printf("}\n")
}

func (w *writer) kea() {
	type optionData struct {
		Name string `json:"name"`
		Data string `json:"data"`
	}
	type reservation struct {
		Name    string       `json:"hostname,omitempty"`
		MAC     string       `json:"hw-address"`
		IP      string       `json:"ip-address,omitempty"`
		Options []optionData `json:"option-data,omitempty"`
	}
	all, config := []reservation{}, map[string]any{"reservations-global": true}
	for _, h := range w.hosts {
		for _, nic := range h.exportedNICs() {
			var options []optionData
			for _, option := range nic.options {
				if len(option.values) > 0 {
					options = append(options, optionData{option.isc, strings.Join(option.values, ", ")})
				}
			}
			for _, mac := range nic.macs {
				all = append(all, reservation{nic.hostname, mac, nic.ip, options})
			}
			if len(nic.macs) > 1 {
				config["ip-reservations-unique"] = false
			}
		}
	}
	config["reservations"] = all
	w.encode(map[string]any{"Dhcp4": config})
}
