package appliance

import (
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// asked reports whether any node has heard from firmware, or from an operating system, with a MAC since a time.
func (s netbootAdapter) asked(mac string, since time.Time) (firmware, system bool) {
	for _, e := range s.Of(mac) {
		switch {
		case e.At.Before(since) || e.Stage == "" || e.Stall != "":
		case pxe.Stage(e.Stage) == pxe.StageSystem:
			system = true
		default:
			firmware = true
		}
	}
	return firmware, system
}
