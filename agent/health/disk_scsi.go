package health

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/wire"
)

// Log pages.
const (
	pageList         = 0x00
	pageWriteErrors  = 0x02
	pageReadErrors   = 0x03
	pageVerifyErrors = 0x05
	pageTemperature  = 0x0d
	pageSelfTest     = 0x10
	pageSolidState   = 0x11
	pageBackground   = 0x15
	pageExceptions   = 0x2f
	pageFactory      = 0x3e // Seagate's and Hitachi's own
)

// scsiHealth reads the disk's own health status from the Informational Exceptions log page. The counters come from the
// other log pages that the disk supports, and from its grown defect list.
func scsiHealth(d diskcmd.SCSI, disk wire.Disk) wire.DiskHealth {
	listed, err := logSense(d, pageList)
	if err != nil {
		return refusedDisk(err)
	}
	log := scsiLog{d, listed}

	var e evidence
	needed := func(page byte, code uint16) []byte {
		p, err := log.parameter(page, code)
		if err != nil {
			e.doubt(fmt.Sprintf("cannot read log page 0x%02x (%v)", page, err))
		}
		return p
	}
	e.scsiException(needed(pageExceptions, 0))
	if !disk.Rotational {
		if p := needed(pageSolidState, 1); len(p) >= 4 {
			e.wear(int(p[3]))
		}
	}
	if log.selfTestFailed() {
		e.fault(selfTestFailed)
	}
	const uncorrected = 6
	reads, writes, verifies := needed(pageReadErrors, uncorrected), needed(pageWriteErrors, uncorrected), needed(pageVerifyErrors, uncorrected)
	if len(reads)+len(writes)+len(verifies) > 0 {
		e.mediaErrors(bigEndian(reads) + bigEndian(writes) + bigEndian(verifies))
	}
	defects, err := diskcmd.GrownDefects(d)
	switch {
	case err == nil:
		e.replacedSectors(defects, !disk.Rotational)
	case disk.Rotational: // flash need not keep such a list
		e.doubt("cannot read the grown defect list (" + err.Error() + ")")
	}
	e.Celsius, e.PowerOnHours = log.celsius(), log.hours(disk.Vendor)
	return e.health()
}

// scsiException reads the sense code that the disk would raise.
func (e *evidence) scsiException(p []byte) {
	const warning, prediction = 0x0b, 0x5d
	if len(p) < 2 {
		e.doubt("the disk does not report a failure prediction status")
		return
	}
	code := fmt.Sprintf("(sense %02x/%02x)", p[0], p[1])
	switch {
	case p[0] == 0:
	case p[0] == prediction:
		e.fault("it predicts its own failure " + code)
	case p[0] == warning && p[1] == 1:
		e.fault("its temperature is outside its limits")
	case p[0] == warning:
		e.fault("it reports a warning " + code)
	default:
		e.doubt("the disk reports an unknown status " + code)
	}
}

// scsiLog reads only the pages that a disk lists: some firmware takes the others badly.
type scsiLog struct {
	disk   diskcmd.SCSI
	listed []byte
}

// page is nil if the disk does not have it.
func (l scsiLog) page(page byte) ([]byte, error) {
	if !slices.Contains(l.listed, page) {
		return nil, nil
	}
	return logSense(l.disk, page)
}

// parameter is nil if the disk does not have it.
func (l scsiLog) parameter(page byte, code uint16) ([]byte, error) {
	body, err := l.page(page)
	return logParameter(body, code), err
}

func (l scsiLog) celsius() *int {
	p, _ := l.parameter(pageTemperature, 0) // no grade depends on it
	if len(p) < 2 {
		return nil
	}
	return plausible(int(p[1]))
}

func (l scsiLog) hours(vendor string) *uint64 {
	minutes, _ := l.parameter(pageBackground, 0) // no grade depends on it
	if len(minutes) < 4 && (vendor == "SEAGATE" || vendor == "HITACHI") {
		minutes, _ = l.parameter(pageFactory, 0)
	}
	if len(minutes) < 4 {
		return nil
	}
	return new(bigEndian(minutes[:4]) / 60)
}

// logSense returns the start of a log page without its header. All that is read here lies there.
func logSense(d diskcmd.SCSI, page byte) ([]byte, error) {
	const opcode, cumulative = 0x4d, 0x40
	data := make([]byte, 252)
	n, err := d.Send(diskcmd.SCSICommand{CDB: []byte{opcode, 0, cumulative | page, 0, 0, 0, 0, 0, byte(len(data)), 0}, In: data})
	if err != nil {
		return nil, err
	}
	if n < 4 || data[0]&0x3f != page {
		return nil, fmt.Errorf("unexpected response for log page 0x%02x", page)
	}
	return data[4:min(n, 4+int(binary.BigEndian.Uint16(data[2:])))], nil
}

// logParameter returns the value of one parameter of a log page, or nil.
func logParameter(body []byte, code uint16) []byte {
	for len(body) >= 4 {
		end := 4 + int(body[3])
		if end > len(body) {
			break
		}
		if binary.BigEndian.Uint16(body) == code {
			return body[4:end]
		}
		body = body[end:]
	}
	return nil
}

// bigEndian reads a counter of any length.
func bigEndian(counter []byte) uint64 {
	var n uint64
	for _, b := range counter {
		n = n<<8 | uint64(b)
	}
	return n
}
