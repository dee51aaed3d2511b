package hostlist

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// OldServerAddress stands for dnsmasq's own address, which its file need not name.
const OldServerAddress = "(dnsmasq's own address)"

type dnsmasqOption struct {
	line       int
	requires   []string // tags; !TAG must not be set
	key, value string
}

// tagRule is a tag-if line.
type tagRule struct{ sets, requires []string }

type tagSet map[string]bool

func (s tagSet) add(tags ...string) {
	for _, tag := range tags {
		s[tag] = true
	}
}

func (s tagSet) meets(requires []string) bool {
	for _, tag := range requires {
		name := strings.TrimLeft(tag, "!#")
		if s[name] != (name == tag) {
			return false
		}
	}
	return true
}

// tagName removes set:, tag: or net:. Old files have tags without a prefix.
func tagName(value string) string { return value[strings.Index(value, ":")+1:] }

func withPrefix(values []string, prefix string) (found []string) {
	for _, v := range values {
		if rest, has := strings.CutPrefix(v, prefix); has {
			found = append(found, rest)
		}
	}
	return found
}

// readOption reads [tag:T,...][encap:N,|vendor:CLASS,]NUMBER|option:NAME[,VALUE...].
func (d *dnsmasqConfig) readOption(line int, values []string) {
	o := dnsmasqOption{line: line}
	for i, v := range values {
		kind, name, _ := strings.Cut(v, ":")
		switch {
		case kind == "option6":
			return
		case kind == "vendor":
			d.gaps.addCondition(line, optionKey("43"))
			return
		case kind == "vi-encap":
			o.key = optionKey("125")
		case kind == "encap" || kind == "option":
			o.key = optionKey(name)
		case digits.MatchString(v):
			o.key = optionKey(v)
		default:
			o.requires = append(o.requires, tagName(v))
			continue
		}
		o.value = optionValue(o.key, strings.Join(values[i+1:], ","))
		d.addOption(o)
		return
	}
}

// readBoot reads [tag:T,...]FILE[,SERVERNAME[,ADDRESS]].
func (d *dnsmasqConfig) readBoot(line int, values []string) {
	requires := append(withPrefix(values, "tag:"), withPrefix(values, "net:")...)
	values = values[len(requires):]
	for i, key := range []string{"boot_file", "server-name", "next_server"} {
		if i < len(values) && values[i] != "" {
			d.addOption(dnsmasqOption{line, requires, key, optionValue(key, values[i])})
		}
	}
}

func (d *dnsmasqConfig) addOption(o dnsmasqOption) {
	index := ""
	for _, tag := range o.requires {
		if strings.TrimLeft(tag, "!#") == tag {
			index = tag
		}
	}
	d.options[index] = append(d.options[index], o)
}

// noteConditions reports the options whose tags the file does not decide. Such tags count as not set.
func (d *dnsmasqConfig) noteConditions() {
	isOpen := func(tag string) bool {
		tag = strings.TrimLeft(tag, "!#")
		isOnlyInterface := len(d.interfaces) == 1 && d.interfaces[tag]
		return d.requestTags[tag] || (!d.fileTags[tag] && !isOnlyInterface)
	}
	for _, rule := range d.tagRules {
		if slices.ContainsFunc(rule.requires, isOpen) {
			d.requestTags.add(rule.sets...)
		}
		d.fileTags.add(rule.sets...)
	}
	for _, options := range d.options {
		for _, o := range options {
			if slices.ContainsFunc(o.requires, isOpen) {
				d.gaps.addCondition(o.line, o.key)
			}
		}
	}
}

// rangeOf prefers the range that contains an address, then a static range of its subnet, then any other there.
// Of the ranges without a netmask, the nearest are taken to be in that subnet.
func (d *dnsmasqConfig) rangeOf(ip netip.Addr, none *dnsmasqRange) *dnsmasqRange {
	ranges := longestMatch(d.ranges, ip)
	if ranges == nil {
		ranges = longestMatch(d.maskless, ip)
	}
	d.step(len(ranges))
	best := none
	for _, r := range ranges {
		if r.contains(ip) {
			return r
		}
		if best == none || (r.isStatic && !best.isStatic) {
			best = r
		}
	}
	return best
}

func (d *dnsmasqConfig) reservation(h dnsmasqHost, r *dnsmasqRange) Reservation {
	if r.options == nil {
		r.options = d.optionsFor(dnsmasqHost{ip: r.first}, r)
	}
	return Reservation{Options: d.optionsFor(h, r), SubnetOptions: r.options, HasSubnet: r.first.IsValid()}
}

// optionsFor adds the options that dnsmasq sends by itself to those that the file sets.
func (d *dnsmasqConfig) optionsFor(h dnsmasqHost, r *dnsmasqRange) ServerOptions {
	options := d.taggedOptions(h, r)
	if h.name != "" {
		short, _, _ := strings.Cut(h.name, ".")
		options.setDefault("hostname", strings.ToLower(short))
	}
	if domain := d.domainOf(h.ip); domain != "" {
		options.setDefault("domain", domain)
	}
	if r.subnet.IsValid() {
		options.setDefault("netmask", Netmask(r.subnet))
	}
	if r.first.IsValid() || h.lease != "" {
		options["lease_time"] = cmp.Or(h.lease, r.lease, "3600")
	}
	self := d.ownAddress(r)
	for key, value := range options {
		if holdsAddresses(key) && strings.Contains(value, "0.0.0.0") {
			options[key] = strings.Trim(strings.ReplaceAll(","+value+",", ",0.0.0.0,", ","+self+","), ",")
		}
	}
	if !r.first.IsValid() {
		return options
	}
	options.setDefault(optionKey("broadcast"), "(subnet broadcast address)")
	for _, key := range []string{"router", "dns"} {
		switch {
		case key == "dns" && d.withoutDNS:
		case d.gaps.isCertain(key):
			options.setDefault(key, self)
		default:
			options.setDefault(key, NotEvaluated)
		}
	}
	return options
}

// taggedOptions has dnsmasq's order of precedence: options that match the host's tags, then those that need its
// range's tag, then those without tags. Among equals, the last line wins.
func (d *dnsmasqConfig) taggedOptions(h dnsmasqHost, r *dnsmasqRange) ServerOptions {
	hostTags := tagSet{"": true, "known": true}
	hostTags.add(h.tags...)
	if len(d.interfaces) == 1 { // a request is tagged with the name of its interface
		maps.Copy(hostTags, d.interfaces)
	}
	for _, tag := range r.requires {
		hostTags[tag] = hostTags[tag] || d.interfaces[tag]
	}
	allTags := maps.Clone(hostTags)
	allTags.add(r.sets...)
	d.applyTagRules(hostTags)
	d.applyTagRules(allTags)

	var matching []dnsmasqOption
	for tag := range allTags {
		for _, o := range d.options[tag] {
			if d.step(len(o.requires)) && allTags.meets(o.requires) {
				matching = append(matching, o)
			}
		}
	}
	rank := func(o dnsmasqOption) int {
		switch {
		case len(o.requires) == 0:
			return 0
		case !hostTags.meets(o.requires):
			return 1
		}
		return 2
	}
	options, best := ServerOptions{}, map[string]dnsmasqOption{}
	for _, o := range matching {
		rival := best[o.key]
		if cmp.Or(rank(o)-rank(rival), o.line-rival.line) > 0 {
			best[o.key], options[o.key] = o, o.value
		}
	}
	return options
}

func (d *dnsmasqConfig) applyTagRules(tags tagSet) {
	for _, rule := range d.tagRules {
		if d.step(len(rule.requires)+len(rule.sets)) && tags.meets(rule.requires) {
			tags.add(rule.sets...)
		}
	}
}

func (d *dnsmasqConfig) domainOf(ip netip.Addr) string {
	d.step(len(d.domains))
	for _, domain := range slices.Backward(d.domains) {
		if domain.contains(ip) {
			return domain.name
		}
	}
	return d.domain
}

// ownAddress is known if the file has a listen-address in the range's subnet.
func (d *dnsmasqConfig) ownAddress(r *dnsmasqRange) string {
	subnet := cmp.Or(r.subnet, netip.PrefixFrom(r.first, 24))
	d.step(len(d.addresses))
	if at := slices.IndexFunc(d.addresses, subnet.Contains); at >= 0 {
		return d.addresses[at].String()
	}
	return OldServerAddress
}
