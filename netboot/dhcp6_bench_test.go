package netboot

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// BenchmarkBootByFamily reports the CPU time per UEFI client for its DHCP exchange and its GRUB script, without sockets.
func BenchmarkBootByFamily(b *testing.B) {
	for _, family := range []string{"IPv4", "IPv6"} {
		for _, clients := range []int{100, 1000} {
			b.Run(fmt.Sprintf("%s/%d", family, clients), func(b *testing.B) {
				var exchanges, scripts time.Duration
				for b.Loop() {
					exchange, script := bootClients(b, family == "IPv6", clients)
					exchanges += exchange
					scripts += script
				}
				b.ReportMetric(float64(exchanges.Microseconds())/float64(b.N*clients), "cpu-µs/exchange")
				b.ReportMetric(float64(scripts.Microseconds())/float64(b.N*clients), "cpu-µs/script")
			})
		}
	}
}

// bootClients boots listed machines on a new server, and returns the CPU time of both steps.
func bootClients(b *testing.B, overIPv6 bool, clients int) (exchanges, scripts time.Duration) {
	s := newSetup6(b)
	s.cfg.Log = slog.New(slog.NewTextHandler(io.Discard, nil))
	s.link.subnet = netip.MustParsePrefix("10.77.0.0/16")
	s.link.Range = lease.Range{First: netip.MustParseAddr("10.77.1.0"), Last: netip.MustParseAddr("10.77.250.255")}
	l, exchange := s.link, s.exchanger4(b)
	if overIPv6 {
		l, exchange = s.link6, s.exchanger6(b)
	}
	macs, addrs := make([]net.HardwareAddr, clients), make([]netip.Addr, clients)
	for i := range macs {
		macs[i] = net.HardwareAddr{0x52, 0x54, 0, 0, byte(i >> 8), byte(i)}
		s.fleet.boots(macs[i].String(), Decision{Action: pxe.BootAgent})
	}

	began := processCPUTime(b)
	for i, mac := range macs {
		addrs[i] = exchange(mac)
	}
	leased := processCPUTime(b)
	files := s.tftp(l)
	for i, addr := range addrs {
		name := fmt.Sprintf("boot/%s/%s//x86_64/grub.cfg", s.paths().new(macs[i].String(), addr), macs[i])
		script, served, ok := files.find(name, addr)
		if !ok {
			b.Fatalf("%s got no script at %s", macs[i], addr)
		}
		_, _ = io.Copy(io.Discard, script)
		served()
	}
	return leased - began, processCPUTime(b) - leased
}

// exchanger4 returns a function that sends a client's DISCOVER and REQUEST, and returns its address.
func (s setup6) exchanger4(b *testing.B) func(net.HardwareAddr) netip.Addr {
	r := s.responder(s.link)
	return func(mac net.HardwareAddr) netip.Addr {
		addr := netip.AddrFrom4([4]byte{10, 77, 1 + mac[4], mac[5]})
		options := map[uint8][]byte{50: addr.AsSlice(), 60: []byte("PXEClient:Arch:00007:UNDI:003016"), 93: {0, 7}}
		first := packet{kind: discover, mac: mac.String(), opts: options}.bytes()
		options[54] = ip4("10.77.0.1")
		for _, payload := range [][]byte{first, packet{kind: reqst, mac: mac.String(), opts: options}.bytes()} {
			req, _ := parseRequest(payload, netip.AddrPort{})
			_, ok := r.answer(b.Context(), req)
			if !ok {
				b.Fatalf("%s got no response", mac)
			}
		}
		return addr
	}
}

// exchanger6 is exchanger4 with a Solicit and a Request.
func (s setup6) exchanger6(b *testing.B) func(net.HardwareAddr) netip.Addr {
	d := s.dhcp6(s.link6)
	second := solicit6(b, pxeclient.UEFI, dhcpv6.WithServerID(d.id))
	second.MessageType = dhcpv6.MessageTypeRequest
	payloads := [][]byte{solicit6(b, pxeclient.UEFI).ToBytes(), second.ToBytes()}
	return func(mac net.HardwareAddr) netip.Addr {
		for _, payload := range payloads {
			response, _ := d.respond(b.Context(), payload, linkLocal(mac), mac)
			if response == nil {
				b.Fatalf("%s got no response", mac)
			}
		}
		return addressIn(s.link6.subnet, mac)
	}
}

func processCPUTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	if err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
