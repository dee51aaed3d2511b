package stall

import (
	"fmt"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/tftp"
)

// missing is for a file that is not here.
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
	hint := "another DHCP server or a fixed option 67 names that file: have it name " + pxe.LoaderBIOS + " or " + pxe.LoaderUEFI + ", or leave the boot file to LPMOS"
	if pxe.IsOurs(last.File) {
		hint = "this node was built without that file: build it with make boot-image, and start it again"
	}
	return event.Stall{ID: "file-missing", Since: first.At, Text: fmt.Sprintf("asked for the boot file %s, which there is not here", last.File), Hint: hint}, true
}

// stopped is for a transfer that broke off.
func (l evidence) stopped() (event.Stall, bool) {
	s, ok := l.outcome()
	if !ok || s.Step != event.StepStopped || l.since(s) < stopTime {
		return event.Stall{}, false
	}
	switch {
	case s.Kind == event.KindHTTP:
		return event.Stall{ID: "http-stopped", Since: s.At, Text: fmt.Sprintf("HTTP stopped in the middle of %s, at %d of %d bytes", s.File, s.Bytes, s.Size),
			Hint: "the machine or something between ended the connection: look at its screen, at the link's errors, and at the path's MTU"}, true
	case s.End == event.EndUnheard:
		return event.Stall{ID: "tftp-unheard", Since: s.At, Text: fmt.Sprintf("asked for %s over TFTP, and nothing that it was sent came back acknowledged", s.File),
			Hint: "its request came through and the answers do not: they leave from a port of their own. Let UDP from this node's high ports to the machine through the firewall"}, true
	case s.Bytes == 0 && s.End == event.EndSilent && s.Block > tftp.DefaultBlock:
		return event.Stall{ID: "tftp-block", Since: s.At, Text: fmt.Sprintf("TFTP stopped at block 1: a %d-byte block does not pass this path", s.Block),
			Hint: fmt.Sprintf("a packet of %d bytes gets lost between here and the machine: look for a smaller MTU (tunnel, VPN, VLAN stacking) on the way", s.Block+32)}, true
	}
	how := "the machine fell silent"
	if s.End == event.EndHungUp {
		how = "the machine ended it"
	}
	return event.Stall{ID: "tftp-stopped", Since: s.At, Text: fmt.Sprintf("TFTP stopped in the middle of %s, at %d of %d bytes: %s", s.File, s.Bytes, s.Size, how),
		Hint: "packets get lost on the way, or the machine was switched off: look at the link's errors, its speed and duplex"}, true
}
