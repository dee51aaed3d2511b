package hostlist

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var iscToken = lazyregexp.New(`^[\s\p{Z},]*(#.*|"(?:[^"\\]|\\.)*"|[{};"=]|[^\s\p{Z},{};"#=]+)`)

// iscHost is a host declaration of dhcpd.conf.
type iscHost struct {
	*scope
	line          int
	name, problem string

	isDynamic, isDeleted bool // in the lease journal
}

type iscParser struct {
	*reader
	open    []*scope
	subnets map[netip.Prefix]*scope
	groups  map[string]*scope
	codes   map[string]string // of the options that the file defines
	hosts   []*iscHost
	host    *iscHost // that is open
	words   []string // of the statement so far
	line    int      // where it began

	endsInString bool // the last word had quotes
}

func (r *reader) readISC(text string) error {
	p := &iscParser{reader: r, open: []*scope{newScope(nil)}, subnets: map[netip.Prefix]*scope{},
		groups: map[string]*scope{}, codes: map[string]string{}}
	number := 0
	for line := range strings.Lines(text) {
		number++
		for m := iscToken.FindStringSubmatch(line); m != nil && r.spend(0); m = iscToken.FindStringSubmatch(line) {
			line = line[len(m[0]):]
			if m[1] == `"` {
				p.fault("line %d: missing closing quote", number)
				p.words, line = nil, strings.ReplaceAll(line, `"`, "")
			} else if p.token(m[1], number); len(p.open) > maxDepth {
				return fmt.Errorf("line %d: blocks are nested more than %d deep; check the braces", number, maxDepth)
			}
		}
	}
	p.abandonHost()
	for _, h := range p.currentHosts() {
		p.addHost(h)
	}
	return nil
}

func (p *iscParser) token(t string, line int) {
	switch t[0] {
	case '#':
		return
	case '{':
		p.openBlock()
	case ';':
		p.statement()
	case '}':
		p.statement()
		if p.host != nil && p.host.scope == p.current() {
			p.host = nil
		}
		p.open = p.open[:max(1, len(p.open)-1)]
	default:
		if strings.EqualFold(t, "host") && line > p.line { // whatever went wrong before it
			p.words = nil
		}
		if p.words == nil {
			p.line, t = line, strings.ToLower(t)
		}
		p.words = append(p.words, strings.Trim(t, `"`))
		p.endsInString = t[0] == '"'
		return
	}
	p.words = nil
}

func (p *iscParser) current() *scope { return p.open[len(p.open)-1] }

func (p *iscParser) fault(format string, args ...any) {
	if p.host == nil {
		p.warn(format, args...)
		return
	}
	p.host.problem = cmp.Or(p.host.problem, fmt.Sprintf(format, args...))
}

func (p *iscParser) abandonHost() {
	if p.host != nil {
		p.fault("the host block is not closed; add a }")
		p.open, p.host = p.open[:slices.Index(p.open, p.host.scope)], nil
	}
}

func (p *iscParser) openBlock() {
	w := p.words
	isHost := len(w) > 0 && w[0] == "host"
	if isHost {
		p.abandonHost()
	}
	s := newScope(p.current())
	p.open = append(p.open, s)
	p.spend(8 * cellOverhead)
	s.isConditional = s.parent.isConditional
	keyword, _, _ := strings.Cut(cmp.Or(w...), "(")
	switch {
	case isHost:
		p.host = &iscHost{scope: s, line: p.line, name: strings.Join(w[1:], " ")}
		p.hosts = append(p.hosts, p.host)
	case len(w) == 4 && keyword == "subnet":
		s.subnet = prefixOf(w[1], w[3])
		p.subnets[s.subnet] = s
	case len(w) == 2 && keyword == "group" && w[1] != "":
		p.groups[w[1]] = s
	case slices.Contains(iscConditions, keyword):
		s.isConditional = true
	}
}

func (p *iscParser) statement() {
	w := p.words
	// In a switch, a statement may follow its label.
	if len(w) > 0 && (w[0] == "case" || w[0] == "default:") {
		w = w[slices.IndexFunc(w, func(s string) bool { return strings.HasSuffix(s, ":") })+1:]
	}
	isKeyword := func(s string) bool { return s == "hardware" || s == "fixed-address" || s == "option" }
	switch {
	case len(w) == 1 && p.host != nil:
		p.host.isDynamic = p.host.isDynamic || w[0] == "dynamic"
		p.host.isDeleted = p.host.isDeleted || w[0] == "deleted"
	case len(w) < 2:
	case w[0] == "include":
		p.gaps.addInclude(p.line)
	case w[0] == "host":
		p.refuse(p.line, "", "the host block has no opening brace; add a { after the name")
	case w[0] == "hardware" && p.host == nil:
		p.warn("leases and other MAC addresses outside host blocks were skipped")
	case p.host != nil && !slices.Contains(w, "=") && slices.ContainsFunc(w[1:], isKeyword):
		p.fault("line %d: missing semicolon at the end of the statement", p.line)
	case w[0] == "hardware":
		p.parameter(strings.ToLower(w[1]), w[2:])
	case w[1] == "booting" && (w[0] == "deny" || w[0] == "ignore"):
		p.fault("line %d makes dhcpd ignore a host, but LPMOS responds to every imported host; remove the host or that line", p.line)
	case slices.Contains([]string{"option", "supersede", "default", "prepend", "append"}, w[0]):
		p.option(w[0], w[1], w[2:])
	default:
		p.parameter(w[0], w[1:])
	}
}

// currentHosts drops the blocks that later ones replace or delete. dhcpd only ever appends to its lease journal.
func (p *iscParser) currentHosts() (current []*iscHost) {
	type nameAndMAC struct{ name, mac string }
	replaced := map[nameAndMAC]bool{} // an empty part matches any
	var deleted []string
	for _, h := range slices.Backward(p.hosts) {
		name := strings.ToLower(h.name)
		mac, _ := parseMAC(padMAC(h.parameters["ethernet"])) // a bad MAC refuses the row
		switch {
		case replaced[nameAndMAC{name, ""}]:
		case h.isDeleted:
			deleted = append(deleted, h.name)
		case mac == "":
			current = append(current, h)
		case !replaced[nameAndMAC{name, mac}] && !replaced[nameAndMAC{"", mac}]:
			current = append(current, h)
			replaced[nameAndMAC{name, mac}] = true
			replaced[nameAndMAC{"", mac}] = h.isDynamic
		case !replaced[nameAndMAC{name, mac}]:
			p.warn("line %d was skipped: a later entry in the leases file has the same MAC address", h.line)
		}
		if h.isDynamic || h.isDeleted {
			replaced[nameAndMAC{name, ""}] = true
		}
	}
	if len(deleted) > 0 {
		p.warn("these hosts were skipped because the leases file marks them as deleted: %s", quoteAll(deleted))
	}
	slices.Reverse(current)
	return current
}

func (p *iscParser) addHost(h *iscHost) {
	address, err := p.fixedAddress(h)
	switch {
	case h.problem != "":
		p.keep(Row{Host: Host{Name: h.name}, Line: h.line, Problem: h.problem})
	case h.parameters["ethernet"] == "":
		p.keep(Row{Host: Host{Name: h.name}, Line: h.line, Problem: "the host has no MAC; add a line such as: hardware ethernet 52:54:00:12:34:56;"})
	case err != nil:
		p.keep(Row{Host: Host{Name: h.name}, Line: h.line, Problem: err.Error()})
	default:
		ip, _ := netip.ParseAddr(address) // a bad address refuses the row
		res := p.reservation(h, ip)
		name := h.options["hostname"]
		if name == "" || name == NotEvaluated || name == declaredName {
			name = h.parameters["ddns-hostname"]
		}
		cells := []cell{{"host", cmp.Or(name, h.name)}, {"hardware ethernet", padMAC(h.parameters["ethernet"])}, {"fixed-address", address}}
		row := p.addReservation(h.line, append(cells, res.recordCells(ip)...), res)
		row.isBlockName = name == ""
	}
}

// fixedAddress is the first that is not a name, which only dhcpd can resolve.
func (p *iscParser) fixedAddress(h *iscHost) (string, error) {
	all := strings.Fields(h.parameters["fixed-address"])
	at := slices.IndexFunc(all, func(s string) bool { return dottedNumber.MatchString(s) || !strings.ContainsFunc(s, unicode.IsLetter) })
	switch {
	case len(all) == 0:
		return "", nil
	case at < 0:
		return "", fmt.Errorf("fixed-address %.80q is a hostname; replace it with the IP address", all[0])
	case len(all) > 1:
		p.warn("line %d: only the first fixed-address is used", h.line)
	}
	return all[at], nil
}
