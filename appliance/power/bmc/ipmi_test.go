package bmc

import (
	"context"
	"encoding/hex"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/lpmos/lpmos/agent/plain/testwait"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// sampleFRU has a serial in each encoding: the chassis's in BCD, the board's in six bits, the product's as text.
func sampleFRU() []byte {
	var image []byte
	for _, part := range []string{
		"01 00 01 03 06 00 00",
		"01 02 17 c2 5058 43 12b345 c1 00 00 00 00",
		"01 03 00 000000 c4 41636d65 c2 4d42 83 29dca6 c0 c0 c1 00 00",
		"01 04 00 c4 41636d65 c6 5261636b2039 c0 c0 c6 534e2d373737 c0 c0 c1 00 00 00 00",
	} {
		area, _ := hex.DecodeString(strings.ReplaceAll(part, " ", ""))
		var sum byte
		for _, b := range area {
			sum -= b
		}
		image = append(append(image, area...), sum)
	}
	return image
}

func readerOf(image []byte) fruReader {
	return func(offset, count int) ([]byte, error) {
		return image[min(offset, len(image)):min(offset+count, len(image))], nil
	}
}

func TestParseFRU(t *testing.T) {
	t.Parallel()
	const product = 48
	for name, c := range map[string]struct {
		change         func([]byte) []byte
		serials, model string
	}{
		"whole":               {func(b []byte) []byte { return b }, "SN-777 12-345 IPMI", "Acme Rack 9"},
		"wrong area checksum": {func(b []byte) []byte { b[len(b)-1]++; return b }, "SN-777 12-345 IPMI", "Acme Rack 9"},
		"padded serial":       {func(b []byte) []byte { copy(b[product+22:], " \x00"); return b }, "SN-7 12-345 IPMI", "Acme Rack 9"},
		"escape in a serial":  {func(b []byte) []byte { b[product+20] = 0x1b; return b }, "12-345 IPMI", "Acme Rack 9"},
		"ends in a serial":    {func(b []byte) []byte { return b[:product+21] }, "12-345 IPMI", "Acme Rack 9"},
		"area is too short":   {func(b []byte) []byte { b[product+1] = 1; return b }, "12-345 IPMI", "Acme MB"},
		"wrong header":        {func(b []byte) []byte { b[7]++; return b }, "", ""},
		"erased":              {func(b []byte) []byte { return slices.Repeat([]byte{0xff}, 256) }, "", ""},
	} {
		got, err := parseFRU(readerOf(c.change(sampleFRU())))
		if err != nil || strings.Join(got.serials, " ") != c.serials || got.model != c.model {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func FuzzParseFRU(f *testing.F) {
	f.Add(sampleFRU())
	f.Add(sampleFRU()[:30])
	f.Fuzz(func(t *testing.T, image []byte) {
		got, err := parseFRU(readerOf(image))
		text := got.model + strings.Join(got.serials, "")
		if err != nil || len(got.serials) > 3 || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestIPMIGivesAllSerialsOrNone(t *testing.T) {
	t.Parallel()
	for fault, want := range map[string]string{
		"":                "SN-7, BOARD-SN-7, Rack 9",
		"small-fru-reads": "SN-7, BOARD-SN-7, Rack 9",
		"fru-in-words":    "SN-7, BOARD-SN-7, Rack 9",
		"doubles-packets": "SN-7, BOARD-SN-7, Rack 9",
		"no-fru":          "",
		"fru-fails":       "",
	} {
		r := newRig(t, IPMI, fault, func(c *bmcsim.Config) { c.Model = "Rack 9" })
		status := expectPower(t, r.open(t), false)
		if got := strings.Join(append(status.Serials, status.Model), ", "); got != want {
			t.Errorf("%s: got %q, want %q", fault, got, want)
		}
	}
}

func TestABMCThatIgnoresSuite17GetsSuite3(t *testing.T) {
	t.Parallel()
	r := newRig(t, IPMI, "ignores-suite-17")
	r.patience.contact, r.patience.answer = time.Second, time.Hour
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	d, err := open(ctx, r.target, r.patience)
	must(t, err)
	expectPower(t, d, false)
	must(t, d.Close())
}

// sha1Conn makes a BMC name HMAC-SHA1 in response to every cipher suite.
type sha1Conn struct{ net.Conn }

func (c sha1Conn) Read(packet []byte) (int, error) {
	const atAuthAlgorithm = 32
	n, err := c.Conn.Read(packet)
	if kind, _ := payloadType(packet[:n]); kind == types.PayloadTypeRmcpOpenSessionResponse {
		packet[atAuthAlgorithm] = byte(types.AuthAlg_HMAC_SHA1)
	}
	return n, err
}

func TestABMCThatAnswersSuite17WithOtherAlgorithmsGetsSuite3(t *testing.T) {
	t.Parallel()
	r := newRig(t, IPMI, "")
	r.target.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return sha1Conn{conn}, err
	}
	expectPower(t, r.open(t), false)
}

func TestANewSessionDoesNotSwitchAnotherMachine(t *testing.T) {
	t.Parallel()
	for name, uuids := range map[string][2]string{"UUID": {testUUID, "4c4c4544-0042-3510-8052-000000000002"}, "serial": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var machine host
			serve := func(address, uuid, serial string) (addr *net.UDPAddr, stop func()) {
				// A child process of another test may still hold the closed socket.
				var conn net.PacketConn
				testwait.Wait{}.Until(t, "the port is free", func() bool {
					var err error
					conn, err = net.ListenPacket("udp", address)
					return err == nil
				})
				ctx, cancel := context.WithCancel(context.Background())
				var server sync.WaitGroup
				b := bmcsim.New(bmcsim.Config{Host: &machine, User: "admin", Password: testPassword, UUID: uuid, Serial: serial})
				server.Go(func() { _ = b.ServeIPMI(ctx, conn) })
				return conn.LocalAddr().(*net.UDPAddr), func() { _ = conn.Close(); cancel(); server.Wait() }
			}
			serials := map[string][2]string{"serial": {"SN-1", "SN-2"}}[name]
			addr, stop := serve("127.0.0.3:0", uuids[0], serials[0])
			d, err := Open(t.Context(), Target{Protocol: IPMI, Addr: addr.AddrPort().Addr(), Port: addr.Port, User: "admin", Password: testPassword})
			must(t, err)
			must(t, d.Close())
			stop()

			_, stop = serve(addr.String(), uuids[1], serials[1])
			defer stop()
			err = d.Power(t.Context(), On)
			if e, ok := errors.AsType[*Error](err); !ok || e.Kind != KindIdentity {
				t.Errorf("got %v", err)
			}
			machine.expect(t, "")
		})
	}
}

func TestCodesThatPassAreTriedAgain(t *testing.T) {
	t.Parallel()
	for code, passes := range map[types.CompletionCode]bool{0xc0: true, 0xc3: true, 0xd2: true, 0xff: true, 0xd1: false, 0xd4: false, 0xcc: false} {
		err := explainIPMI(t.Context(), "switch the machine on", types.NewResponseError(code, "refused"))
		if MayPass(err) != passes {
			t.Errorf("code %02Xh gives %#v", byte(code), err)
		}
	}
}
