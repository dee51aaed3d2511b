package health

import (
	"cmp"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// evidence gathers what one disk says. Every protocol hands its figures to these methods, so that a figure
// gets the same grade whatever the disk.
type evidence struct {
	wire.DiskHealth
	faults     []string
	firstDoubt string
}

func (e *evidence) fault(clause string) { e.faults = append(e.faults, clause) }

func (e *evidence) doubt(clause string) { e.firstDoubt = cmp.Or(e.firstDoubt, clause) }

// wornOut is the fault of flash that has taken all the writes that it is rated for.
const wornOut = "its rated endurance is used up"

func (e *evidence) wear(percentUsed int) {
	e.PercentUsed = &percentUsed
	if percentUsed >= 100 {
		e.fault(wornOut)
	}
}

// mediaErrors takes the number of errors that the disk could not correct.
func (e *evidence) mediaErrors(n uint64) {
	e.MediaErrors = &n
	if n > 0 {
		e.fault("it has had " + plain.Count(n, "media error"))
	}
}

// replacedSectors faults only hard disks. Flash replaces blocks as it ages, and its own verdict says when
// there are too many.
func (e *evidence) replacedSectors(n uint64, flash bool) {
	e.BadSectors = &n
	if n > 0 && !flash {
		e.fault("it has replaced " + plain.Count(n, "bad sector"))
	}
}

func (e *evidence) health() wire.DiskHealth {
	h := e.DiskHealth
	h.Grade, h.Reason = verdict(e.faults, e.firstDoubt)
	return h
}

// plausible returns a temperature, or nil for the values that stand for "no sensor".
func plausible(celsius int) *int {
	if celsius <= 0 || celsius > 150 {
		return nil
	}
	return &celsius
}

// isAll reports whether an answer is one byte throughout, as that of a controller which has not asked the disk.
func isAll(answer []byte, filler byte) bool {
	for _, b := range answer {
		if b != filler {
			return false
		}
	}
	return true
}
