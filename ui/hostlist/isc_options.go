package hostlist

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var (
	// iscBootFields are parameters to dhcpd, but part of the response to its clients.
	iscBootFields = map[string]string{"filename": "boot_file", "next-server": "next_server", "server-name": "server-name"}
	iscConditions = []string{"if", "elsif", "else", "switch", "class", "subclass", "on"}
	// iscBytes is a constant as dhcpd writes it to the lease journal.
	iscBytes = lazyregexp.New(`^(([[:xdigit:]]{1,2}:)+[[:xdigit:]]{1,2}(,|$))+$`)
)

// option reads "option NAME VALUE" and its variants, such as the journal's "supersede NAME = VALUE".
func (p *iscParser) option(verb, name string, values []string) {
	name = strings.TrimPrefix(strings.ToLower(name), "dhcp.")
	switch {
	case name == "space" || strings.HasPrefix(name, "dhcp6."):
	case len(values) > 2 && values[0] == "code":
		if !strings.Contains(name, ".") {
			p.codes[name] = values[1]
		}
	case strings.HasPrefix(name, "server."):
		p.parameter(strings.TrimPrefix(name, "server."), values)
	case verb == "option" || verb == "supersede":
		p.setOption(optionKey(cmp.Or(p.codes[name], name)), values)
	default: // it combines with the value of an outer scope
		p.setOption(optionKey(cmp.Or(p.codes[name], name)), []string{NotEvaluated})
	}
}

func (p *iscParser) parameter(name string, values []string) {
	switch {
	case iscBootFields[name] != "":
		p.setOption(iscBootFields[name], values)
	case p.current().isConditional && strings.HasSuffix(name, "-lease-time"):
		p.gaps.addCondition(p.line, "lease_time")
	case len(values) == 2 && values[0] == "=" && p.endsInString:
		p.current().parameters[name] = values[1]
	case !slices.Contains(values, "="):
		p.current().parameters[name] = strings.Join(values, " ")
	case strings.HasSuffix(name, "-lease-time"):
		p.gaps.addCondition(p.line, "lease_time")
	}
}

func (p *iscParser) setOption(key string, values []string) {
	value := strings.Join(values, ",")
	if len(values) > 0 && values[0] == "=" {
		value = p.expression(key, values[1:])
	}
	if value == NotEvaluated || p.current().isConditional {
		p.gaps.addCondition(p.line, key)
	}
	if value != NotEvaluated {
		value = optionValue(key, value)
	}
	p.current().options[key] = value
}

// declaredName stands for the name of the host's declaration until the host is known.
const declaredName = "(host-decl-name)"

// expression evaluates constants.
func (p *iscParser) expression(key string, words []string) string {
	text := strings.Join(words, ",")
	joined := strings.Join(splitList(strings.NewReplacer("concat", "", "(", "", ")", "").Replace(text)), ",")
	switch {
	case len(words) == 1 && p.endsInString:
		return text
	case text == "host-decl-name" && key == "hostname":
		return declaredName
	case iscBytes.MatchString(joined):
		return fromHex(key, joined)
	case holdsAddresses(key) && !slices.ContainsFunc(words, func(w string) bool { return !ipv4.MatchString(w) }):
		return text
	}
	return NotEvaluated
}

// reservation evaluates a host as dhcpd does. The blocks around its declaration override the subnet of its address,
// except for those that are around that subnet too.
func (p *iscParser) reservation(h *iscHost, ip netip.Addr) Reservation {
	own := h.chain()
	if group := p.groups[h.parameters["group"]]; group != nil {
		own = append(scopes{h.scope}, group.chain()...)
	}
	network := cmp.Or(longestMatch(p.subnets, ip), p.open[0])
	around := slices.IndexFunc(own, func(s *scope) bool { return s.subnet.IsValid() })
	if !ip.IsValid() && around >= 0 {
		network = own[around]
	}
	outer := network.chain()
	all := append(slices.DeleteFunc(own, func(s *scope) bool { return slices.Contains(outer, s) }), outer...)

	res := p.reservationIn(network, all)
	isOn := func(name string) bool {
		return strings.EqualFold(all.parameter(name), "on") || strings.EqualFold(all.parameter(name), "true")
	}
	if isOn("use-host-decl-names") {
		res.Options.setDefault("hostname", h.name)
	}
	if res.Options["hostname"] == declaredName {
		res.Options["hostname"] = h.name
	}
	if isOn("get-lease-hostnames") { // from reverse DNS
		res.Options.setDefault("hostname", NotEvaluated)
	}
	if res.HasSubnet || all.parameter("default-lease-time") != "" {
		res.Options["lease_time"] = iscLeaseTime(all)
	}
	return res
}

// iscLeaseTime is for a client that requests no particular time. The defaults are those of dhcpd.conf(5).
func iscLeaseTime(all scopes) string {
	seconds := func(name string, usual uint32) uint32 {
		n, err := strconv.ParseInt(all.parameter(name), 10, 64)
		if err != nil {
			return usual
		}
		return uint32(n) // -1 is infinite
	}
	lease := max(seconds("default-lease-time", 43200), seconds("min-lease-time", 300))
	return strconv.FormatUint(uint64(min(lease, seconds("max-lease-time", 86400))), 10)
}
