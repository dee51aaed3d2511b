package hostlist

import (
	"regexp"
	"slices"
	"strings"
)

var (
	dnsmasqComment = regexp.MustCompile(`(^|\s)#.*`)
	// Client IDs, tags, IPv6 addresses and lease times.
	dnsmasqExtra = regexp.MustCompile(`^((id|ID|set|net|tag):|\[|(infinite|\d+[smhdwSMHDW]?)$)`)
	dottedNumber = regexp.MustCompile(`^\d+\.\d+\.\d`)
)

// readDnsmasq reads the dhcp-host lines of a configuration, or a dhcp-hostsfile, which has their values alone.
func (r *reader) readDnsmasq(text string) {
	number := 0
	for line := range strings.Lines(text) {
		if number++; trim(line) == "" || !r.spend(0) {
			continue
		}
		key, value, isOption := strings.Cut(dnsmasqComment.ReplaceAllString(line, ""), "=")
		switch key = trim(key); {
		case key == "dhcp-host":
			r.readDHCPHost(number, value)
		case slices.Contains([]string{"conf-file", "conf-dir", "dhcp-hostsfile", "dhcp-hostsdir", "read-ethers"}, key):
			r.warnInclude(number)
		case !isOption && strings.ContainsAny(key, ",:"):
			r.readDHCPHost(number, key)
		case (strings.HasPrefix(key, "dhcp-h") || strings.HasSuffix(key, "host")) && slices.ContainsFunc(splitList(value), meansMAC):
			r.refuse(number, "", "%.40q is not an option for hosts; write dhcp-host", key)
		}
	}
}

// readDHCPHost tells the values apart by their form, as dnsmasq does, so their order is free.
func (r *reader) readDHCPHost(line int, values string) {
	var cells []cell
	for _, v := range strings.SplitN(values, ",", maxColumns) {
		switch v = strings.Trim(trim(v), `"`); {
		case v == "ignore":
			r.warn("line %d was left out: it tells dnsmasq to ignore a host", line)
			return
		case dnsmasqExtra.MatchString(v):
		case strings.Contains(v, ":"):
			if kind, mac, ok := strings.Cut(v, "-"); ok && (kind == "01" || kind == "1") { // Ethernet's ARP type
				v = mac
			}
			cells = append(cells, cell{"mac", v})
		case dottedNumber.MatchString(v):
			cells = append(cells, cell{"ip", v})
		case len(v) == 17 && meansMAC(v):
			cells = append(cells, cell{"mac", v})
		default:
			cells = append(cells, cell{"name", v})
		}
	}
	r.add(line, cells)
}
