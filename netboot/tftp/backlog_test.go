package tftp

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestAnErrorThatIsQueuedBehindAnACKEndsTheTransfer(t *testing.T) {
	r := newRig(t, false)
	c := r.client("127.0.0.2")
	r.send(c, rrq("snponly.efi", "octet"))
	block, from := r.hear(c, testkit.Patience)
	if block == nil {
		t.Fatal("got no response, want the first block")
	}
	for _, x := range r.server.all() {
		x.do(func() { // nothing is read until all are queued
			for _, packet := range [][]byte{{0, opAck, 0, 1}, {0, opAck, 0, 1}, {0, opError, 0, 3, 0}} {
				if _, err := c.WriteToUDPAddrPort(packet, from); err != nil {
					t.Error(err)
				}
			}
		})
	}
	r.until("the transfer ends", func() bool { return len(r.transfers()) > 0 })
	if got := r.transfers()[0]; got.End != HungUp || got.Blocks != 1 {
		t.Errorf("got %+v, want an abort after one block", got)
	}
}
