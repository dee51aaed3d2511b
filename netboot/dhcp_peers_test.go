package netboot

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	inventory "github.com/lpmos/lpmos/agent/wire" // wire is a cable here
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/lease"
)

// ask sends a packet to the nodes that hear it and gives their answers.
func (m *model) ask(p modelPacket, to []*modelNode) (answers []modelAnswer) {
	req, drop := parseRequest(p.bytes(), netip.MustParseAddrPort("0.0.0.0:68"))
	if drop != "" {
		m.t.Fatalf("dropped: %s", drop)
	}
	for _, n := range to {
		if n.off || !slices.Contains(m.nodes, n) {
			continue // since the DISCOVER
		}
		req.unicast = p.to == n.addr
		if out, ok := n.r.answer(context.Background(), req); ok {
			a := parseAnswer(out.packet)
			m.replies[a.kind.String()]++
			answers = append(answers, a)
		}
	}
	return answers
}

type modelPacket struct {
	kind                      dhcpv4.MessageType
	hw                        net.HardwareAddr
	secs                      uint16
	client, requested, server netip.Addr
	to                        netip.Addr // one node only
}

func (p modelPacket) bytes() []byte {
	b := make([]byte, 240, 280)
	b[0], b[1], b[2] = 1, 1, 6
	b[8], b[9] = byte(p.secs>>8), byte(p.secs)
	if p.client.IsValid() {
		copy(b[12:], p.client.AsSlice())
	}
	copy(b[28:], p.hw)
	copy(b[236:], []byte{99, 130, 83, 99})
	b = append(b, optMessageType, 1, byte(p.kind))
	for code, a := range map[byte]netip.Addr{optRequestedIP: p.requested, optServerID: p.server} {
		if a.IsValid() {
			b = append(append(b, code, 4), a.AsSlice()...)
		}
	}
	return append(b, 255)
}

type modelAnswer struct {
	kind   dhcpv4.MessageType
	addr   netip.Addr
	server netip.Addr
	lease  time.Duration
}

func parseAnswer(b []byte) (a modelAnswer) {
	a.addr = netip.AddrFrom4([4]byte(b[16:20]))
	for i := 240; i+1 < len(b) && b[i] != 255; i += 2 + int(b[i+1]) {
		v := b[i+2 : i+2+int(b[i+1])]
		switch b[i] {
		case optMessageType:
			a.kind = dhcpv4.MessageType(v[0])
		case optServerID:
			a.server = netip.AddrFrom4([4]byte(v))
		case optLeaseTime:
			a.lease = time.Duration(uint32(v[0])<<24|uint32(v[1])<<16|uint32(v[2])<<8|uint32(v[3])) * time.Second
		}
	}
	return a
}

// take has a machine accept an answer to its REQUEST.
func (m *model) take(k *modelMachine, answers []modelAnswer) {
	if len(answers) == 0 {
		return
	}
	a := answers[m.r.IntN(len(answers))]
	if h, ok := m.holds[k.addr]; ok && h.mac == k.mac { // one address at a time
		delete(m.holds, k.addr)
	}
	if a.kind == dhcpv4.MessageTypeNak {
		k.addr = netip.Addr{}
		return
	}
	if h, ok := m.holds[a.addr]; ok && h.mac != k.mac && m.now.Before(h.until) {
		m.broken = fmt.Sprintf("%s was lent %s by %s at %v; %s holds it until %v", k.mac, a.addr, a.server, m.now, h.mac, h.until)
	}
	k.addr, k.server, k.until = a.addr, a.server, m.now.Add(a.lease)
	m.holds[a.addr] = hold{k.mac, k.until}
}

// exchange is one machine's turn.
func (m *model) exchange() {
	k := m.machines[m.r.IntN(len(m.machines))]
	if k.addr.IsValid() && !m.now.Before(k.until) {
		k.addr = netip.Addr{}
	}
	var hear []*modelNode
	for _, n := range m.running() {
		if m.chance(85) {
			hear = append(hear, n)
		}
	}
	p := modelPacket{hw: k.hw, secs: uint16(m.r.IntN(8))}
	switch {
	case !k.addr.IsValid() || m.chance(20): // from the beginning
		p.kind = dhcpv4.MessageTypeDiscover
		if m.chance(30) {
			p.requested = k.addr
		}
		offers := m.ask(p, hear)
		if len(offers) == 0 || m.chance(10) {
			return
		}
		if m.chance(5) { // it takes its time
			m.world()
			m.pass(time.Duration(m.r.IntN(120)) * time.Second)
		}
		o := offers[m.r.IntN(len(offers))]
		for _, n := range hear {
			if n.addr == o.server && !n.r.has(k.mac, o.addr) && !k.known && lease.Within(n.r.terms().LastResort, o.addr) {
				m.replies["last resort"]++
			}
		}
		p.kind, p.requested, p.server = dhcpv4.MessageTypeRequest, o.addr, o.server
		if m.chance(3) { // a mistake, or malice
			p.requested = netip.AddrFrom4([4]byte{10, 77, 0, byte(m.r.IntN(256))})
		}
		m.take(k, m.ask(p, hear))
	case m.chance(40): // renewing
		p.kind, p.client, p.to = dhcpv4.MessageTypeRequest, k.addr, k.server
		hear = slices.DeleteFunc(hear, func(n *modelNode) bool { return n.addr != k.server })
		answers := m.ask(p, hear)
		isRenewed := len(answers) == 1 && answers[0].kind == dhcpv4.MessageTypeAck
		if m.silent && len(hear) == 1 && !isRenewed {
			m.broken = fmt.Sprintf("%s loses %s although %s runs: got %v, want an ACK", k.mac, k.addr, hear[0].id, answers)
		}
		m.take(k, answers)
	case m.chance(30): // rebinding
		p.kind, p.client = dhcpv4.MessageTypeRequest, k.addr
		m.take(k, m.ask(p, hear))
	case m.chance(40): // started again
		p.kind, p.requested = dhcpv4.MessageTypeRequest, k.addr
		m.take(k, m.ask(p, hear))
	case m.chance(30) && !k.known:
		p.kind, p.client, p.server = dhcpv4.MessageTypeRelease, k.addr, k.server
		m.ask(p, hear)
		delete(m.holds, k.addr)
		k.addr = netip.Addr{}
	case m.chance(3) && k.known: // a person gives it an address of its own, or takes that back
		b := fleet.AssignAddress{MachineID: "m-" + k.mac, MAC: k.mac}
		if m.chance(60) {
			b.Address = netip.AddrFrom4([4]byte{10, 77, 0, 200 + k.hw[5]}).String()
		}
		_ = m.nodes[m.r.IntN(len(m.nodes))].propose(b)
	case m.chance(3) && !m.silent: // its agent reports, and it becomes a known machine
		n := m.nodes[m.r.IntN(len(m.nodes))]
		if k.until.Sub(m.now) > time.Minute && n.propose(m.report(k)) == nil {
			k.known = true
		}
	}
}

func (m *model) report(k *modelMachine) fleet.Body {
	return fleet.ReportMachine{NewID: "m-" + k.mac, BootID: "b", SessionHash: "s-" + k.mac, MAC: k.mac, IP: k.addr.String(),
		Inventory: inventory.Inventory{NICs: []inventory.NIC{{Name: "eth0", MAC: k.mac}}}}
}

// run performs the given number of exchanges, stopping if something breaks.
func (m *model) run(exchanges int) {
	for ; exchanges > 0 && m.broken == ""; exchanges-- {
		m.world()
		m.exchange()
	}
}

// An address is never leased to two machines at once, whatever nodes know of each
// other, and no machine loses its lease while its node runs.
func TestNoTwoNodesLeaseOneAddress(t *testing.T) {
	t.Parallel()
	runModel(t, 10_000)
}

// enough is the number of exchanges in which every rare thing happens.
const enough = 200_000

func runModel(t *testing.T, exchanges int) {
	const each = 5_000
	if s := os.Getenv(modelCount); s != "" {
		var err error
		if exchanges, err = strconv.Atoi(s); err != nil {
			t.Fatal(err)
		}
	}
	seed := testkit.Seed(t)
	begin := time.Now()
	answers, deeds := map[string]int{}, map[string]int{}
	for done := 0; done < exchanges; done += each {
		m := newModel(t, rand.New(rand.NewPCG(seed, uint64(done))), rules{silent: done/each%2 == 1})
		if m.run(min(each, exchanges-done)); m.broken != "" {
			t.Fatal(m.broken)
		}
		for kind, n := range m.replies {
			answers[kind] += n
		}
		for _, c := range m.log {
			deeds[strings.TrimPrefix(fmt.Sprintf("%T", c.Body), "fleet.")]++
		}
	}
	t.Logf("%d exchanges in %v: answers %v, agreed on %v", exchanges, time.Since(begin).Round(time.Millisecond), answers, deeds)
	if exchanges >= enough && answers["last resort"] == 0 {
		t.Error("no address of a wanted block was ever offered")
	}
	for _, d := range []string{"RemoveNode", "YieldPool", "TakePool", "ReportMachine", "AssignAddress"} {
		if exchanges >= enough && (deeds[d] == 0 || answers["ACK"] < exchanges/4) {
			t.Errorf("too little has happened for this to mean anything: %d times %s", deeds[d], d)
		}
	}
}
