package stall

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// evidence are a machine's trail with what the rules ask of it.
type evidence struct {
	all    []event.Event
	seen   []event.Event // its own steps since its agent or its system last spoke
	state  MachineState
	others OtherServers
	now    time.Time
}

// own says whether the machine itself has done it.
func own(s event.Event) bool {
	return s.Step != "" && s.Kind != event.KindStall && s.Kind != event.KindAlarm
}

// netboots says whether it is firmware's or a loader's, and no system's.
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

// recent says whether a step is of one story with the newest, however long ago that is.
func (l evidence) recent(s event.Event) bool {
	return l.seen[len(l.seen)-1].At.Sub(s.At) <= togetherTime
}

// leavesToDisk says whether firmware was given none.efi, by which it goes on to its disk:
// where GRUB or shim would be its loader, it is told so by DHCP and by no script. The
// file itself is asked for and not found, which is as it should be and not told. Over HTTP
// a machine that is to start the agent is given it, too, where PXE alone can do that; over
// HTTPS it is not.
func leavesToDisk(s event.Event) bool {
	if s.Stage == pxe.StageHTTP && !strings.HasPrefix(s.File, "https://") {
		return false
	}
	switch s.Step {
	case event.StepOffer, event.StepAck, event.StepProxy, event.StepProxyAck:
		return isNone(s.File)
	}
	return false
}

// isNone says whether a boot file that was told of, see told, is the one that is never there.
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

// told is the newest word to the machine about what to do.
func (l evidence) told() (s event.Event, toDisk, ok bool) {
	s, ok = l.lastOf(func(s event.Event) bool { return s.Step == event.StepScript || leavesToDisk(s) })
	return s, s.Action == pxe.BootLocal || leavesToDisk(s), ok
}

// lastOf is the newest step that is so, or nothing.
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

// loads are the loaders that were taken since anything came of one.
type loads struct {
	n           int
	first, last event.Event
	ipxe        bool // it was seen between them
}

func (l evidence) loads() (got loads) {
	for _, s := range l.seen {
		switch {
		case !l.recent(s):
		case s.Step == event.StepScript, s.Step == event.StepServed && !pxe.IsLoader(s.File), leavesToDisk(s):
			got = loads{}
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
