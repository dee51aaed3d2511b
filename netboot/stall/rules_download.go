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
	hint := "the filename comes from another DHCP server or a static option 67: change it to " + pxe.LoaderBIOS + " or " + pxe.LoaderUEFI + ", or let LPMOS set the boot file"
	if pxe.IsOurs(last.File) {
		hint = "this node was built without that file: run lpmos boot-image build and restart the node"
	}
	return event.Stall{ID: "file-missing", Since: first.At, Text: fmt.Sprintf("requested boot file %s, which was not found on this node", last.File), Hint: hint}, true
}

// stopped finds a transfer that broke off.
func (l evidence) stopped() (event.Stall, bool) {
	s, ok := l.outcome()
	if !ok || s.Step != event.StepStopped || l.since(s) < stopTime {
		return event.Stall{}, false
	}
	switch {
	case s.Kind == event.KindHTTP:
		return event.Stall{ID: "http-stopped", Since: s.At, Text: fmt.Sprintf("HTTP download of %s stopped at %d of %d bytes", s.File, s.Bytes, s.Size),
			Hint: "the connection ended early: check the machine's console, the link's error counters and the path MTU"}, true
	case s.End == event.EndUnheard:
		return event.Stall{ID: "tftp-unheard", Since: s.At, Text: fmt.Sprintf("requested %s over TFTP but never acknowledged a reply", s.File),
			Hint: "TFTP replies come from a different port and are not reaching the machine: allow UDP from this node's high ports to the machine in the firewall"}, true
	case s.Bytes == 0 && s.End == event.EndSilent && s.Block > tftp.DefaultBlock:
		return event.Stall{ID: "tftp-block", Since: s.At, Text: fmt.Sprintf("TFTP download stopped at block 1: %d-byte blocks are not reaching the machine", s.Block),
			Hint: fmt.Sprintf("%d-byte packets are being dropped: look for a smaller MTU (tunnel, VPN, VLAN stacking) on the path to the machine. The node will send it smaller blocks for the next 10 minutes", s.Block+32)}, true
	case s.End == event.EndByNode:
		return event.Stall{ID: "tftp-stopped", Since: s.At, Text: fmt.Sprintf("TFTP download of %s stopped at %d of %d bytes: the node ended the transfer", s.File, s.Bytes, s.Size),
			Hint: "the node could not read or send the file, or the transfer timed out: look for \"TFTP transfer\" in the node's log"}, true
	}
	how := "the machine stopped responding"
	if s.End == event.EndHungUp {
		how = "the machine aborted the transfer"
	}
	return event.Stall{ID: "tftp-stopped", Since: s.At, Text: fmt.Sprintf("TFTP download of %s stopped at %d of %d bytes: %s", s.File, s.Bytes, s.Size, how),
		Hint: "packets are being lost, or the machine was powered off: check the link's error counters, speed and duplex"}, true
}
