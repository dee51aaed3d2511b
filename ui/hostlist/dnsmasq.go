package hostlist

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var (
	dnsmasqComment = lazyregexp.New(`("[^"]*")|(^|\s)#.*`)
	// Client IDs, tags, IPv6 addresses and lease times.
	dnsmasqExtra = lazyregexp.New(`^((id|ID|set|net|tag):|\[|(infinite|\d+[smhdwSMHDW]?)$)`)
	dottedNumber = lazyregexp.New(`^\d+\.\d+\.\d`)
)

// dnsmasqConfig is a file of dnsmasq. Its lines can be in any order, so hosts are evaluated once all are read.
type dnsmasqConfig struct {
	*reader
	hosts      []dnsmasqHost
	options    map[string][]dnsmasqOption // by one of the tags that they require, or ""
	tagRules   []tagRule
	ranges     map[netip.Prefix][]*dnsmasqRange
	maskless   map[netip.Prefix][]*dnsmasqRange // under every prefix that their interface might have
	domain     string
	domains    []dnsmasqDomain
	interfaces tagSet
	addresses  []netip.Addr // dnsmasq's own
	withoutDNS bool

	fileTags    tagSet // set by hosts and ranges
	requestTags tagSet // set by what a client sends
}

type dnsmasqHost struct {
	line        int
	cells       []cell
	name, lease string
	ip          netip.Addr
	tags        []string
}

type dnsmasqRange struct {
	addressRange
	subnet         netip.Prefix // invalid if the netmask comes from the interface
	sets, requires []string
	lease          string
	isStatic       bool
	options        ServerOptions // for a host without tags, once a host has needed them
}

type dnsmasqDomain struct {
	addressRange
	name string
}

// readDnsmasq reads a configuration, or a dhcp-hostsfile, which has the values of dhcp-host lines alone.
func (r *reader) readDnsmasq(text string) {
	d := &dnsmasqConfig{reader: r, options: map[string][]dnsmasqOption{}, ranges: map[netip.Prefix][]*dnsmasqRange{},
		maskless: map[netip.Prefix][]*dnsmasqRange{}, interfaces: tagSet{}, requestTags: tagSet{},
		fileTags: tagSet{"known": true, "known-othernet": true}}
	number := 0
	for line := range strings.Lines(text) {
		number++
		if trim(line) == "" || !r.spend(0) {
			continue
		}
		key, value, isOption := strings.Cut(dnsmasqComment.ReplaceAllString(line, "$1"), "=")
		if !isOption && strings.ContainsAny(key, ",:") {
			key, value = "dhcp-host", key
		}
		values := strings.SplitN(value, ",", maxColumns)
		for i, v := range values {
			values[i] = strings.Trim(trim(v), `"`)
		}
		r.spend(len(values) * cellOverhead)
		d.readLine(number, trim(key), values)
	}
	d.noteConditions()
	noRange := &dnsmasqRange{}
	for _, h := range d.hosts {
		if r.overLimit != nil {
			return
		}
		row := r.addReservation(h.line, h.cells, d.reservation(h, d.rangeOf(h.ip, noRange)))
		if len(row.MACs) > 1 && row.Address != "" {
			row.BondMACs = fleet.JoinBonds([][]string{row.MACs})
		}
	}
}

func (d *dnsmasqConfig) readLine(line int, key string, values []string) {
	switch key {
	case "dhcp-host":
		d.readHost(line, values)
	case "dhcp-range":
		d.readRange(values)
	case "dhcp-option", "dhcp-option-force":
		d.readOption(line, values)
	case "dhcp-boot":
		d.readBoot(line, values)
	case "pxe-service", "pxe-prompt":
		d.gaps.addCondition(line, key)
	case "tag-if":
		d.tagRules = append(d.tagRules, tagRule{sets: withPrefix(values, "set:"), requires: withPrefix(values, "tag:")})
	case "dhcp-match", "dhcp-name-match", "dhcp-vendorclass", "dhcp-userclass", "dhcp-mac", "dhcp-circuitid",
		"dhcp-remoteid", "dhcp-subscrid":
		d.requestTags.add(tagName(values[0]))
	case "domain":
		d.readDomain(line, values)
	case "interface":
		d.interfaces.add(values...)
	case "listen-address":
		for _, v := range values {
			if ip, err := netip.ParseAddr(v); err == nil && ip.Is4() && ip.IsGlobalUnicast() {
				d.addresses = append(d.addresses, ip)
			}
		}
	case "port":
		d.withoutDNS = values[0] != "53"
	case "conf-file", "conf-dir", "conf-script", "dhcp-hostsfile", "dhcp-hostsdir", "dhcp-optsfile", "dhcp-optsdir",
		"read-ethers":
		d.gaps.addInclude(line)
	default:
		isMisspelled := strings.HasPrefix(key, "dhcp-h") || strings.HasSuffix(key, "host")
		if isMisspelled && slices.ContainsFunc(values, meansMAC) {
			d.refuse(line, "", "%.40q is not a valid host option; use dhcp-host", key)
		}
	}
}

// readHost tells the values apart by their form, as dnsmasq does, so their order is free.
func (d *dnsmasqConfig) readHost(line int, values []string) {
	h := dnsmasqHost{line: line, tags: append(withPrefix(values, "set:"), withPrefix(values, "net:")...)}
	for _, v := range values {
		switch {
		case v == "":
		case v == "ignore":
			d.warn("line %d was skipped: dnsmasq is configured to ignore this host", line)
			return
		case dnsmasqLease(v) != "":
			h.lease = dnsmasqLease(v)
		case strings.HasPrefix(v, "tag:"):
			d.gaps.addCondition(line, "dhcp-host")
		case dnsmasqExtra.MatchString(v):
		case strings.Contains(v, ":"):
			if kind, mac, ok := strings.Cut(v, "-"); ok && (kind == "01" || kind == "1") { // Ethernet's ARP type
				v = mac
			}
			h.cells = append(h.cells, cell{"mac", v})
		case dottedNumber.MatchString(v):
			h.ip, _ = netip.ParseAddr(v) // a bad address refuses the row
			h.cells = append(h.cells, cell{"ip", v})
		case len(v) == 17 && meansMAC(v):
			h.cells = append(h.cells, cell{"mac", v})
		default:
			h.name = v
			h.cells = append(h.cells, cell{"name", v})
		}
	}
	d.fileTags.add(h.tags...)
	d.hosts = append(d.hosts, h)
}

// readRange reads [tag:T,][set:T,]FIRST[,LAST|static][,NETMASK[,BROADCAST]][,LEASE].
func (d *dnsmasqConfig) readRange(values []string) {
	at := slices.IndexFunc(values, ipv4.MatchString)
	if at < 0 || at+1 == len(values) || slices.Contains(values[at:], "proxy") {
		return
	}
	r := &dnsmasqRange{addressRange: parseRange(values[at], values[at+1]), isStatic: values[at+1] == "static"}
	r.lease = dnsmasqLease(values[len(values)-1])
	for _, v := range values[:at] {
		if strings.HasPrefix(v, "tag:") || strings.HasPrefix(v, "interface:") {
			r.requires = append(r.requires, tagName(v))
		} else {
			r.sets = append(r.sets, tagName(v))
		}
	}
	d.fileTags.add(r.sets...)
	if at+2 < len(values) && ipv4.MatchString(values[at+2]) {
		r.subnet = prefixOf(values[at], values[at+2])
		d.ranges[r.subnet] = append(d.ranges[r.subnet], r)
		return
	}
	for bits := 16; bits <= 24 && d.spend(0); bits++ {
		prefix := netip.PrefixFrom(r.first, bits).Masked()
		d.maskless[prefix] = append(d.maskless[prefix], r)
	}
}

// readDomain reads DOMAIN[,PREFIX[,local]|,FIRST,LAST|,INTERFACE].
func (d *dnsmasqConfig) readDomain(line int, values []string) {
	name := optionValue("domain", strings.ToLower(values[0]))
	switch {
	case name == "#": // from resolv.conf
		d.domain = NotEvaluated
	case len(values) == 1:
		d.domain = name
	case ipv4.MatchString(values[1]):
		d.domains = append(d.domains, dnsmasqDomain{parseRange(values[1], values[len(values)-1]), name})
	case !strings.Contains(values[1], ":"):
		d.gaps.addCondition(line, "domain")
	}
}

// dnsmasqLease converts a lease time to seconds. It is empty for other text.
func dnsmasqLease(text string) string {
	const infinite, shortest = 1<<32 - 1, 120
	if text == "infinite" {
		return strconv.FormatUint(infinite, 10)
	}
	number := strings.TrimRight(text, "smhdwSMHDW")
	units := map[string]uint64{"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 7 * 86400}
	unit := units[strings.ToLower(text[len(number):])]
	n, err := strconv.ParseUint(number, 10, 32)
	if err != nil || unit == 0 {
		return ""
	}
	return strconv.FormatUint(min(max(n*unit, shortest), infinite), 10)
}
