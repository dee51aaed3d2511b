package stall

import (
	"fmt"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/tftp"
)

// missing finds a file that is not here.
func (l evidence) missing() (event.Stall, bool) {
	last, ok := l.outcome()
	if !ok || last.Step != event.StepMissing {
		return event.Stall{}, false
	}
	first, times := last, 0
	for _, s := range l.seen {
		switch {
		case s.Step == event.StepServed || s.Step == event.StepScript || leavesToDisk(s):
			times = 0
		case s.Step == event.StepMissing && s.File == last.File:
			if times == 0 {
				first = s
			}
			times++
		}
	}
	if l.since(last) < missingTime && (times < loopTimes || l.since(first) < stopTime) {
		return event.Stall{}, false
	}
	hint := "another DHCP server or a fixed option 67 names that file: change it to " + pxe.LoaderBIOS + " or " + pxe.LoaderUEFI + ", or leave the boot file to LPMOS"
	if pxe.IsOurs(last.File) {
		hint = "this node was built without that file: run lpmos boot-image build and restart the node"
	}
	return event.Stall{ID: "file-missing", Since: first.At, Text: fmt.Sprintf("asked for the boot file %s, which this node does not have", last.File), Hint: hint}, true
}

// stopped finds a transfer that broke off.
func (l evidence) stopped() (event.Stall, bool) {
	s, ok := l.outcome()
	if !ok || s.Step != event.StepStopped || l.since(s) < stopTime {
		return event.Stall{}, false
	}
	switch {
	case s.Kind == event.KindHTTP:
		return event.Stall{ID: "http-stopped", Since: s.At, Text: fmt.Sprintf("HTTP stopped in the middle of %s, at %d of %d bytes", s.File, s.Bytes, s.Size),
			Hint: "the machine or a device in between closed the connection: check its screen, the link's error counters and the path MTU"}, true
	case s.End == event.EndUnheard:
		return event.Stall{ID: "tftp-unheard", Since: s.At, Text: fmt.Sprintf("asked for %s over TFTP but never acknowledged a reply", s.File),
			Hint: "its request arrives, but the replies, which come from a different port, do not: allow UDP from this node's high ports to the machine in the firewall"}, true
	case s.Bytes == 0 && s.End == event.EndSilent && s.Block > tftp.DefaultBlock:
		return event.Stall{ID: "tftp-block", Since: s.At, Text: fmt.Sprintf("TFTP stopped at block 1: a %d-byte block does not get through", s.Block),
			Hint: fmt.Sprintf("packets of %d bytes get lost: look for a smaller MTU (tunnel, VPN, VLAN stacking) on the way to the machine. It gets smaller blocks for the next ten minutes", s.Block+32)}, true
	}
	how := "the machine stopped responding"
	if s.End == event.EndHungUp {
		how = "the machine aborted it"
	}
	return event.Stall{ID: "tftp-stopped", Since: s.At, Text: fmt.Sprintf("TFTP stopped in the middle of %s, at %d of %d bytes: %s", s.File, s.Bytes, s.Size, how),
		Hint: "packets are being lost, or the machine was switched off: check the link's error counters, speed and duplex"}, true
}
