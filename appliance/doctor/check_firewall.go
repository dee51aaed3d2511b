package doctor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// CheckFirewall runs the firewall check for each interface that serves machines.
func CheckFirewall(ctx context.Context, cfg config.Config) (findings []Finding) {
	for _, i := range cfg.Interfaces {
		n := &network{h: &Host{Config: cfg}, Interface: i, in: netbootInterface(i)}
		if len(n.in.IPv6) > 0 {
			found := n.ipv6Firewall(ctx)
			found.Reason = "on " + i.Name + " over IPv6, " + found.Reason
			findings = append(findings, found)
		}
		if n.in.Mode == netboot.ModeOff || n.in.Mode == netboot.ModeObserve {
			continue
		}
		found := n.firewall(ctx)
		found.Reason = "on " + i.Name + ", " + found.Reason
		findings = append(findings, found)
	}
	return findings
}

func (n *network) firewall(ctx context.Context) Finding {
	return n.firewallFor(ctx, false, netboot.Ports(n.in.Mode))
}

// firewallFor reads the rules from nft, which include those of iptables-nft, and evaluates them for a
// machine's first packets.
func (n *network) firewallFor(ctx context.Context, ipv6 bool, udpPorts []int) Finding {
	if n.h.Inside {
		return skip("the node process cannot read firewall rules; run lpmos doctor on its host")
	}
	if os.Geteuid() != 0 {
		return skip("reading firewall rules requires root; run sudo lpmos doctor")
	}
	packets := []packet{{n.Name, "tcp", n.h.Config.BootPort, ipv6}}
	if n.h.Config.HTTPSBoot != "off" && n.h.Config.HTTPSBoot != "" {
		packets = append(packets, packet{n.Name, "tcp", pxe.HTTPSPort, ipv6})
	}
	for _, port := range udpPorts {
		packets = append(packets, packet{n.Name, "udp", port, ipv6})
	}
	// nft cannot see the rules of legacy iptables.
	family := packets[0].family()
	if tables, err := os.ReadFile("/proc/net/" + family + "_tables_names"); err == nil && bytes.Contains(tables, []byte("filter")) {
		return skip("the firewall uses legacy iptables; run sudo %stables-legacy -S INPUT to check that it allows %s", family, portList(packets))
	}
	nft, err := exec.LookPath("nft")
	if err != nil {
		nft, err = exec.LookPath("/usr/sbin/nft") // not always in root's PATH
	}
	if err != nil {
		return skip("cannot read firewall rules: nft is not installed")
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, nft, "-j", "list", "ruleset").Output()
	if err != nil {
		return skip("nft failed to list the firewall rules: %v", err)
	}
	rules, err := parseRules(out)
	if err != nil {
		return skip("cannot parse the output of nft: %v", err)
	}
	return judgeFirewall(rules, packets)
}

// judgeFirewall says what becomes of the packets.
func judgeFirewall(rules ruleset, packets []packet) Finding {
	var dropped, perhaps []packet
	var where string
	for _, p := range packets {
		switch fate, chain := rules.fate(p); fate {
		case isDropped:
			dropped, where = append(dropped, p), chain
		case mayBeDropped:
			perhaps, where = append(perhaps, p), chain
		}
	}
	switch {
	case len(dropped) > 0:
		return fail(letIn(rules, where, dropped), "the firewall drops packets to %s (chain %s)", portList(dropped), where)
	case len(perhaps) > 0:
		return warn("sudo nft list chain "+where, "the firewall may drop packets to %s; some rules could not be evaluated (chain %s)", portList(perhaps), where)
	}
	return ok("the required ports are open")
}

// portsOf lists the ports of one protocol.
func portsOf(ps []packet, proto string) string {
	var ports []string
	for _, p := range ps {
		if p.proto == proto {
			ports = append(ports, strconv.Itoa(p.port))
		}
	}
	return strings.Join(ports, ", ")
}

func portList(ps []packet) string {
	var out []string
	for _, proto := range []string{"udp", "tcp"} {
		if ports := portsOf(ps, proto); ports != "" {
			out = append(out, strings.ToUpper(proto)+" "+ports)
		}
	}
	return strings.Join(out, " and ")
}

// letIn returns the command that opens the ports, for the program that manages the rules.
func letIn(rules ruleset, where string, ps []packet) string {
	dev := ps[0].dev
	switch {
	case strings.Contains(where, " firewalld "):
		return "sudo firewall-cmd --permanent --zone=trusted --change-interface=" + dev + " && sudo firewall-cmd --reload"
	case ps[0].ipv6 && rules.has("ufw6-user-input"), !ps[0].ipv6 && rules.has("ufw-user-input"):
		return "sudo ufw allow in on " + dev
	}
	var commands []string
	for _, proto := range []string{"udp", "tcp"} {
		if ports := portsOf(ps, proto); ports != "" {
			commands = append(commands, fmt.Sprintf("sudo nft insert rule %s iifname %s %s dport '{ %s }' accept", where, dev, proto, ports))
		}
	}
	return strings.Join(commands, " && ") + "; also add the rules to your persistent firewall configuration"
}

// packet is a machine's first packet to a port. Its source address is unknown.
type packet struct {
	dev   string
	proto string // "udp" or "tcp"
	port  int
	ipv6  bool
}

// family returns nftables' name for the packet's IP version.
func (p packet) family() string {
	if p.ipv6 {
		return "ip6"
	}
	return "ip"
}

// fate is what the rules do with a packet.
type fate int

const (
	goesOn       fate = iota // no rule of this chain decides
	isLetIn                  // by this chain
	isDropped                // by some chain, for certain
	mayBeDropped             // unless a rule that we cannot evaluate accepts it
)

// ruleset holds the chains and rules from "nft -j list ruleset", in order. Named sets and the like are
// not kept, so rules that use them cannot be evaluated.
type ruleset struct {
	chains []chain
}

type chain struct {
	Family string `json:"family"`
	Table  string `json:"table"`
	Name   string `json:"name"`
	Hook   string `json:"hook"`
	Type   string `json:"type"`
	Policy string `json:"policy"`
	Device any    `json:"dev"`

	rules [][]map[string]json.RawMessage
}

func (c chain) title() string { return c.Family + " " + c.Table + " " + c.Name }

func parseRules(data []byte) (ruleset, error) {
	var in struct {
		All []struct {
			Chain *chain `json:"chain"`
			Rule  *struct {
				Family string                       `json:"family"`
				Table  string                       `json:"table"`
				Chain  string                       `json:"chain"`
				Expr   []map[string]json.RawMessage `json:"expr"`
			} `json:"rule"`
		} `json:"nftables"`
	}
	if err := json.Unmarshal(data, &in); err != nil {
		return ruleset{}, err
	}
	if in.All == nil {
		return ruleset{}, errors.New("not a ruleset")
	}
	var r ruleset
	for _, one := range in.All {
		if one.Chain != nil {
			r.chains = append(r.chains, *one.Chain)
		}
	}
	for _, one := range in.All {
		if one.Rule == nil {
			continue
		}
		if c := r.chain(one.Rule.Family, one.Rule.Table, one.Rule.Chain); c != nil {
			c.rules = append(c.rules, one.Rule.Expr)
		}
	}
	return r, nil
}

func (r *ruleset) chain(family, table, name string) *chain {
	i := slices.IndexFunc(r.chains, func(c chain) bool { return c.Family == family && c.Table == table && c.Name == name })
	if i < 0 {
		return nil
	}
	return &r.chains[i]
}

func (r ruleset) has(name string) bool {
	return slices.ContainsFunc(r.chains, func(c chain) bool { return c.Name == name })
}

// fate evaluates every chain that an incoming packet passes. What one accepts, the next can still
// drop.
func (r ruleset) fate(p packet) (worst fate, where string) {
	for _, c := range r.chains {
		if c.Hook != "input" && c.Hook != "prerouting" || c.Type != "filter" || c.Device != nil ||
			!slices.Contains([]string{p.family(), "inet"}, c.Family) {
			continue
		}
		steps := mostParts
		end, doubt := r.walk(&c, p, 0, &steps)
		if end == goesOn && c.Policy == "drop" {
			end = isDropped
		}
		if end == isDropped && doubt {
			end = mayBeDropped
		}
		if end == isDropped || end == mayBeDropped && worst != isDropped {
			worst, where = end, c.title()
		}
		if worst == isDropped {
			return worst, where
		}
	}
	return worst, where
}

const (
	deepest   = 16     // maximum nesting of chains, as in the kernel
	mostParts = 20_000 // statements evaluated for one packet
)

// walk evaluates a chain. doubt means that it skipped a rule that might have accepted the packet or
// left the chain.
func (r ruleset) walk(c *chain, p packet, depth int, steps *int) (end fate, doubt bool) {
	if depth > deepest {
		return goesOn, true
	}
	for _, rule := range c.rules {
		matches := yes
		for _, statement := range rule {
			if *steps--; *steps < 0 {
				return goesOn, true
			}
			for kind, body := range statement {
				switch kind {
				case "match":
					matches = min(matches, matchOf(body, p))
				case "accept", "drop", "reject", "return", "jump", "goto":
					if matches == no {
						continue
					}
					end, led := r.verdict(c, kind, body, p, depth, steps)
					doubt = doubt || led
					switch {
					case end == goesOn && kind != "return" && kind != "goto":
					case matches == perhaps && end == isDropped:
						// It drops some packets, but not necessarily these.
					case matches == perhaps:
						doubt = true
					case end == goesOn:
						return goesOn, doubt // return, or a chain that was left for good
					default:
						return end, doubt
					}
				case "counter", "log", "comment":
				default: // a limit is a condition, and an unknown statement may be one
					matches = min(matches, perhaps)
					if kind == "vmap" || kind == "queue" || kind == "xt" && !bytes.Contains(body, []byte(`"match"`)) {
						doubt = doubt || matches != no
					}
				}
			}
		}
	}
	return goesOn, doubt
}

// verdict is what a rule does with what it matches.
func (r ruleset) verdict(c *chain, kind string, body json.RawMessage, p packet, depth int, steps *int) (end fate, doubt bool) {
	switch kind {
	case "accept":
		return isLetIn, false
	case "drop", "reject":
		return isDropped, false
	case "jump", "goto":
		var to struct {
			Target string `json:"target"`
		}
		if json.Unmarshal(body, &to) != nil {
			return goesOn, true
		}
		next := r.chain(c.Family, c.Table, to.Target)
		if next == nil {
			return goesOn, true
		}
		return r.walk(next, p, depth+1, steps)
	}
	return goesOn, false
}

// match says whether a condition holds.
type match int

const (
	no match = iota
	perhaps
	yes
)

func matchOf(body json.RawMessage, p packet) match {
	var m struct {
		Op   string `json:"op"`
		Left struct {
			Meta *struct {
				Key string `json:"key"`
			} `json:"meta"`
			Payload *struct {
				Protocol string `json:"protocol"`
				Field    string `json:"field"`
			} `json:"payload"`
			CT *struct {
				Key string `json:"key"`
			} `json:"ct"`
		} `json:"left"`
		Right any `json:"right"`
	}
	if json.Unmarshal(body, &m) != nil {
		return perhaps
	}
	value := ""
	switch {
	case m.Left.Meta != nil && (m.Left.Meta.Key == "iifname" || m.Left.Meta.Key == "iif"):
		value = p.dev
	case m.Left.Meta != nil && m.Left.Meta.Key == "l4proto":
		value = p.proto
	case m.Left.Meta != nil && m.Left.Meta.Key == "nfproto":
		value = map[string]string{"ip": "ipv4", "ip6": "ipv6"}[p.family()]
	case m.Left.Meta != nil && m.Left.Meta.Key == "protocol":
		value = p.family()
	case m.Left.CT != nil && m.Left.CT.Key == "state":
		value = "new"
	case m.Left.Payload != nil && m.Left.Payload.Field == "dport":
		if proto := m.Left.Payload.Protocol; proto != "th" && proto != p.proto {
			return no // a port match implies its protocol
		}
		value = strconv.Itoa(p.port)
	case m.Left.Payload != nil && m.Left.Payload.Protocol == p.family():
		if m.Left.Payload.Field != "protocol" && m.Left.Payload.Field != "nexthdr" {
			return perhaps
		}
		value = p.proto
	case m.Left.Payload != nil && slices.Contains([]string{"ip", "ip6", "icmp", "icmpv6", "sctp", "dccp"}, m.Left.Payload.Protocol):
		return no
	default:
		return perhaps
	}
	holds := in(m.Right, value)
	switch m.Op {
	case "==", "in":
		return holds
	case "!=":
		return yes - holds // swaps yes and no
	}
	return perhaps
}

// in matches a value against the right side of a condition, which may be a set.
func in(right any, value string) match {
	switch r := right.(type) {
	case string:
		if strings.HasPrefix(r, "@") {
			return perhaps // a named set
		}
		if begins, wild := strings.CutSuffix(r, "*"); wild && strings.HasPrefix(value, begins) || r == value {
			return yes
		}
		if n, err := strconv.Atoi(value); err == nil && !isNumber(r) && n > 0 {
			return perhaps // the name of a port
		}
		return no
	case float64:
		if strconv.FormatFloat(r, 'f', -1, 64) == value {
			return yes
		}
		if !isNumber(value) {
			return perhaps // the number of a protocol
		}
		return no
	case []any:
		return anyOf(r, value)
	case map[string]any:
		if set, ok := r["set"].([]any); ok {
			return anyOf(set, value)
		}
		if ends, ok := r["range"].([]any); ok && len(ends) == 2 {
			first, one := ends[0].(float64)
			last, two := ends[1].(float64)
			n, err := strconv.ParseFloat(value, 64)
			if one && two && err == nil {
				if n >= first && n <= last {
					return yes
				}
				return no
			}
		}
	}
	return perhaps
}

func anyOf(list []any, value string) match {
	best := no
	for _, one := range list {
		best = max(best, in(one, value))
	}
	return best
}

func isNumber(s string) bool {
	_, err := strconv.Atoi(s)
	return err == nil
}
