package hostlist

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var iscToken = regexp.MustCompile(`^[\s\p{Z},]*(#.*|"(?:[^"\\]|\\.)*"|[{};"]|[^\s\p{Z},{};"#]+)`)

// iscHost is a host declaration of dhcpd.conf.
type iscHost struct {
	*scope
	line          int
	name, problem string
}

type iscParser struct {
	*reader
	open    []*scope
	subnets subnets
	hosts   []*iscHost
	host    *iscHost // that is open
	words   []string // of the statement so far
	line    int      // where it began
}

func (r *reader) readISC(text string) error {
	p := &iscParser{reader: r, open: []*scope{newScope(nil)}, subnets: subnets{}}
	number := 0
	for line := range strings.Lines(text) {
		number++
		for m := iscToken.FindStringSubmatch(line); m != nil && r.spend(0); m = iscToken.FindStringSubmatch(line) {
			line = line[len(m[0]):]
			if m[1] == `"` {
				p.fault("line %d: a quotation mark is not closed; close it", number)
				p.words, line = nil, strings.ReplaceAll(line, `"`, "")
			} else if p.token(m[1], number); len(p.open) > maxDepth {
				return fmt.Errorf("line %d: blocks are nested more than %d deep; check the braces", number, maxDepth)
			}
		}
	}
	p.abandonHost()
	for _, h := range p.hosts {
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
		p.fault("the host's block is not closed; add a }")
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
	if isHost {
		p.host = &iscHost{scope: s, line: p.line, name: strings.Join(w[1:], " ")}
		p.hosts = append(p.hosts, p.host)
	} else if len(w) == 4 && w[0] == "subnet" {
		network := Host{Address: w[1]}
		_ = network.joinMask(w[3]) // without a mask it is no prefix
		if prefix, err := netip.ParsePrefix(network.Address); err == nil {
			p.subnets[prefix.Masked()] = s
		}
	}
}

func (p *iscParser) statement() {
	w := p.words
	switch {
	case len(w) < 2:
	case w[0] == "include":
		p.warnInclude(p.line)
	case w[0] == "host":
		p.refuse(p.line, "", "the host's block is not opened; add a { after its name")
	case w[0] == "hardware" && p.host == nil:
		p.warn("leases and other MACs outside host blocks were left out")
	case slices.Contains(w, "="): // an expression or the definition of an option
	case p.host != nil && slices.ContainsFunc(w[1:], func(s string) bool { return s == "hardware" || s == "fixed-address" || s == "option" }):
		p.fault("line %d: the statement does not end; add a semicolon", p.line)
	case w[0] == "option" || w[0] == "hardware":
		p.current().options[strings.ToLower(w[1])] = strings.Join(w[2:], " ")
	default:
		p.current().options[w[0]] = strings.Join(w[1:], " ")
	}
}

func (p *iscParser) addHost(h *iscHost) {
	switch {
	case h.problem != "":
		p.keep(Row{Host: Host{Name: h.name}, Line: h.line, Problem: h.problem})
	case h.options["ethernet"] == "":
		p.keep(Row{Host: Host{Name: h.name}, Line: h.line, Problem: "the host has no MAC; add a line such as: hardware ethernet 52:54:00:12:34:56;"})
	default:
		address := p.fixedAddress(h)
		name := cmp.Or(h.options["host-name"], h.options["ddns-hostname"], h.name)
		cells := []cell{{"host", name}, {"hardware ethernet", h.options["ethernet"]}, {"fixed-address", address}}
		p.add(h.line, append(cells, p.subnets.inherited(h.scope, address)...))
	}
}

// fixedAddress is the first that is not a name, which only dhcpd can resolve.
func (p *iscParser) fixedAddress(h *iscHost) string {
	all := strings.Fields(h.options["fixed-address"])
	at := slices.IndexFunc(all, func(s string) bool { return dottedNumber.MatchString(s) || !strings.ContainsFunc(s, unicode.IsLetter) })
	switch {
	case len(all) == 0:
		return ""
	case at < 0:
		p.warn("line %d: the fixed-address %.80q is a name, so the machine was read without an address; write the IP address to import it", h.line, all[0])
		return ""
	case len(all) > 1:
		p.warn("line %d: only the first fixed-address is used", h.line)
	}
	return all[at]
}
