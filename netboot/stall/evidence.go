package stall

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// evidence is the input of the rules.
type evidence struct {
	all    []event.Event
	seen   []event.Event // its own steps since its agent or system last reported
	state  MachineState
	others OtherServers
	now    time.Time

	hostFault func(mac string, addr netip.Addr) (HostFault, bool) // may be nil
}

// own reports whether the event is a step by the machine itself.
func own(s event.Event) bool {
	return s.Step != "" && s.Kind != event.KindStall && s.Kind != event.KindAlarm
}

// netboots reports whether the event is from firmware or a loader.
func netboots(s event.Event) bool { return own(s) && s.Stage != "" && s.Stage != pxe.StageSystem }

// last is the newest of the steps, or nothing.
func (l evidence) last(steps ...event.Step) (event.Event, bool) {
	return l.lastOf(func(s event.Event) bool { return slices.Contains(steps, s.Step) })
}

func (l evidence) lastAt(steps ...event.Step) int {
	for i := len(l.seen) - 1; i >= 0; i-- {
		if slices.Contains(steps, l.seen[i].Step) {
			return i
		}
	}
	return -1
}

func (l evidence) since(s event.Event) time.Duration { return l.now.Sub(s.At) }

// recent reports whether a step is close in time to the newest one, however old that is.
func (l evidence) recent(s event.Event) bool {
	return l.seen[len(l.seen)-1].At.Sub(s.At) <= togetherTime
}

// leavesToDisk reports whether firmware was sent to its disk with none.efi, as machines that use GRUB
// are. The failing request for that file is not recorded. Plain HTTP boot over IPv4 does not count: it also gets
// none.efi when only PXE can start the agent.
func leavesToDisk(s event.Event) bool {
	isPlainHTTP := s.Stage == pxe.StageHTTP && !strings.HasPrefix(s.File, "https://")
	if s.End == event.EndNotOverIPv6 || (isPlainHTTP && !s.Addr.Is6()) {
		return false
	}
	switch s.Step {
	case event.StepOffer, event.StepAck, event.StepProxy, event.StepProxyAck:
		return isNone(s.File)
	}
	return false
}

// isNone reports whether an Event.File is none.efi.
func isNone(file string) bool {
	name, _, _ := strings.Cut(file, event.NoneSuffix)
	return name == pxe.LoaderNone || strings.HasSuffix(name, pxe.BootPath+pxe.LoaderNone)
}

// outcome is how the newest attempt to get a file or a script ended.
func (l evidence) outcome() (event.Event, bool) {
	return l.lastOf(func(s event.Event) bool {
		switch s.Step {
		case event.StepServed, event.StepStopped, event.StepMissing, event.StepScript:
			return true
		}
		return leavesToDisk(s)
	})
}

// told is the latest instruction to the machine.
func (l evidence) told() (s event.Event, toDisk, ok bool) {
	s, ok = l.lastOf(func(s event.Event) bool { return s.Step == event.StepScript || leavesToDisk(s) })
	return s, s.Action == pxe.BootLocal || leavesToDisk(s), ok
}

// lastOf is the newest matching step.
func (l evidence) lastOf(so func(event.Event) bool) (event.Event, bool) {
	for i := len(l.seen) - 1; i >= 0; i-- {
		if so(l.seen[i]) {
			return l.seen[i], true
		}
	}
	return event.Event{}, false
}

// dhcp is the newest exchange about an address.
func (l evidence) dhcp() (event.Event, bool) {
	return l.last(event.StepDiscover, event.StepOffer, event.StepAck, event.StepRefused, event.StepElsewhere, event.StepProxy, event.StepProxyAck)
}

// loads counts the loaders fetched since the machine last made progress.
type loads struct {
	n           int
	first, last event.Event
	ipxe        bool // iPXE showed up in between
	started     bool // iPXE has at least fetched its autoexec script, which is no progress
}

func (l evidence) loads() (got loads) {
	for _, s := range l.seen {
		switch {
		case !l.recent(s):
		case pxe.IsAutoexec(s.File):
			got.started = true
		case s.Step == event.StepScript, s.Step == event.StepServed && !pxe.IsLoader(s.File), leavesToDisk(s):
			got = loads{}
		case s.Step == event.StepServed && pxe.IsGRUB(s.File) && pxe.IsShim(got.last.File):
			got.last = s // shim fetches GRUB, so both are one attempt
		case s.Step == event.StepServed:
			if got.n++; got.n == 1 {
				got.first = s
			}
			got.last = s
		case s.Stage == pxe.StageIPXE && got.n > 0:
			got.ipxe = true
		}
	}
	return got
}
