package lab

import (
	"net"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// A narrow cable passes packets up to its MTU in both directions, and silently drops longer ones.
func TestANarrowPath(t *testing.T) {
	testkit.Need(t, "ip")
	const mtu, headers = 1400, 28 // IP and UDP
	err := testkit.NewNetwork(t).Do(func() error {
		if err := ip(networkCommands(nil)); err != nil {
			return err
		}
		var ends [2]net.PacketConn
		var addresses [2]net.Addr
		for i, address := range []string{"10.77.0.1", "10.77.0.2"} {
			c, err := Site(0).plug("end"+address[8:], address+"/24")
			if err != nil {
				return err
			}
			defer c.ns.Close()
			if i == 0 {
				err = c.narrow(mtu)
			}
			if err == nil {
				err = c.inside(func() (err error) { ends[i], err = net.ListenPacket("udp4", address+":7"); return err })
			}
			if err != nil {
				return err
			}
			defer ends[i].Close()
			addresses[i] = ends[i].LocalAddr()
		}
		for from := range ends {
			to := 1 - from
			for _, length := range []int{mtu + 5, mtu} {
				if _, err := ends[from].WriteTo(make([]byte, length-headers), addresses[to]); err != nil {
					return err
				}
			}
			_ = ends[to].SetReadDeadline(time.Now().Add(testkit.Patience))
			n, _, err := ends[to].ReadFrom(make([]byte, 2*mtu))
			if err != nil || n != mtu-headers {
				t.Errorf("from %s: the first packet that arrives has %d bytes (%v), want %d", addresses[from], n+headers, err, mtu)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
