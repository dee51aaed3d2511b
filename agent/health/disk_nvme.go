package health

import (
	"encoding/binary"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/wire"
)

// nvmeWarnings are the bits of the critical warning, lowest first.
var nvmeWarnings = [8]string{
	"its spare blocks are used up",
	"its temperature is outside its limits",
	"it reports that it is no longer reliable",
	"it has become read-only",
	"its protection against a loss of power has failed",
	"its persistent memory has become unreliable",
	"it reports a critical warning (bit 6)",
	"it reports a critical warning (bit 7)",
}

// nvmeHealth reads the log page "SMART / Health Information", which all namespaces share.
func nvmeHealth(d diskcmd.NVMe) wire.DiskHealth {
	log, err := diskcmd.LogPage(d, 0x02, 512)
	if err != nil {
		return refusedDisk(err)
	}
	if isAll(log, 0) || isAll(log, 0xff) {
		return unknownDisk("the SMART log is empty")
	}
	warnings, spare, leastSpare, used := log[0], log[3], log[4], int(log[5])
	kelvin := int(binary.LittleEndian.Uint16(log[1:]))
	hours, mediaErrors := binary.LittleEndian.Uint64(log[128:]), binary.LittleEndian.Uint64(log[160:])
	if spare < leastSpare {
		warnings |= 1
	}

	var e evidence
	for bit, fault := range nvmeWarnings {
		if warnings>>bit&1 != 0 {
			e.fault(fault)
		}
	}
	e.Celsius, e.PowerOnHours = plausible(kelvin-273), &hours
	e.wear(used)
	e.mediaErrors(mediaErrors)
	if nvmeSelfTestFailed(d) {
		e.fault(selfTestFailed)
	}
	return e.health()
}
