package health

import (
	"cmp"
	"fmt"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// ataHealth takes the disk's own verdict, and the figures that show damage long before that changes: those
// of the standard where the disk has them, and else its maker's.
func ataHealth(d diskcmd.SCSI, rotational bool) wire.DiskHealth {
	id, err := diskcmd.IdentifyATA(d)
	if err != nil {
		return refusedDisk(err)
	}
	disk := ataDisk{model: id.Model(), flash: isFlash(id, rotational)}

	var e evidence
	switch {
	case !id.Bit(82, 0):
		e.doubt("SMART is not supported")
	case !id.Bit(85, 0):
		e.doubt("SMART is disabled")
	default:
		e.ataStatus(d)
		var selfTest byte
		disk.attributes, selfTest, err = readSMARTData(d)
		if err != nil {
			e.doubt("cannot read SMART attributes (" + err.Error() + ")")
		}
		if ataSelfTestFailed(d, id, selfTest) {
			e.fault(selfTestFailed)
		}
	}
	disk.statistics, err = readStatistics(d, id)
	if err != nil {
		e.doubt("cannot read device statistics (" + err.Error() + ")")
	}
	if len(disk.attributes) == 0 && disk.statistics.uncorrectable == nil {
		e.doubt("the disk reports no error counters")
	}

	e.Celsius, e.PowerOnHours = disk.celsius(), disk.hours()
	disk.judgeSectors(&e)
	disk.judgeErrors(&e)
	disk.judgeWear(&e)
	return e.health()
}

// isFlash prefers the disk's rotation rate to the kernel's flag, which a controller or a udev rule may have set.
func isFlash(id *diskcmd.ATAIdentity, rotational bool) bool {
	const rotationRate, solidState, lowestRPM, reserved = 217, 1, 0x401, 0xffff
	rate := id[rotationRate]
	if rate >= lowestRPM && rate != reserved {
		return false
	}
	return rate == solidState || !rotational
}

// ataStatus asks for the disk's own verdict.
func (e *evidence) ataStatus(d diskcmd.SCSI) {
	const failing = 0x2cf400
	status, err := diskcmd.SendATA(d, diskcmd.ATACommand{Command: diskcmd.ATASMART, Feature: diskcmd.SMARTStatus, LBA: diskcmd.SMARTSignature, Registers: true})
	answer := status.LBA & 0xffff00
	switch {
	case err != nil:
		e.doubt("cannot read SMART status (" + err.Error() + ")")
	case answer == failing:
		e.fault("it predicts its own failure")
	case answer != diskcmd.SMARTSignature:
		e.doubt("cannot read SMART status (invalid response)")
	}
}

// ataDisk is what an ATA disk has said about itself.
type ataDisk struct {
	model      string
	flash      bool
	attributes map[byte]attribute
	statistics statistics
}

func (d ataDisk) celsius() *int {
	return cmp.Or(plausible(int(byte(d.attributes[attrTemperature].raw))), plausible(int(byte(d.attributes[attrAirflow].raw))), d.statistics.celsius)
}

func (d ataDisk) hours() *uint64 {
	// More than 30 years are minutes or seconds, or the 894,000 hours that an Intel 520 starts with.
	const mostHours = 30 * 365 * 24
	if hours := d.statistics.hours; hours != nil && *hours <= mostHours {
		return hours
	}
	a, given := d.attributes[attrPowerOnHours]
	hours := a.raw & 0xffffff // some keep fractions of an hour above
	if !given || hours > mostHours {
		return nil
	}
	return &hours
}

// judgeSectors prefers the attributes, which count physical sectors. The statistics count logical ones.
func (d ataDisk) judgeSectors(e *evidence) {
	pending := d.reconcile(attrPending, d.count(attrPending, e), d.statistics.pending, e)
	unreadable := max(orZero(pending), orZero(d.count(attrOffline, e)))
	if unreadable > 0 {
		e.fault("it cannot read " + plain.Count(unreadable, "sector"))
	}

	replaced := d.statistics.reallocated
	if a, given := d.attributes[attrReallocated]; given {
		count := new(a.raw & 0xffff) // some keep the number of spare sectors above
		if d.flash {                 // no grade depends on it
			replaced = firstCount(count, replaced)
		} else {
			replaced = d.reconcile(attrReallocated, count, replaced, e)
		}
	}
	if replaced != nil {
		e.replacedSectors(*replaced, d.flash)
	}
	if pending != nil {
		e.BadSectors = new(orZero(replaced) + *pending)
	}
}

func (d ataDisk) judgeErrors(e *evidence) {
	standard := d.statistics.uncorrectable
	errors := d.reconcile(attrUncorrectable, d.count(attrUncorrectable, e), standard, e)
	if errors != nil {
		e.mediaErrors(*firstCount(standard, errors)) // the attribute stops at 65535
	}
}

// reconcile returns the count of an attribute, or else that of its statistic. If one shows damage and the other
// shows none, the count is unknown: SSDs count corrected errors in either. Only a hard disk's attributes are reliable
// enough to stand against a statistic of 0.
func (d ataDisk) reconcile(id byte, attribute, statistic *uint64, e *evidence) *uint64 {
	switch {
	case attribute == nil || statistic == nil:
		return cmp.Or(attribute, statistic)
	case (*attribute == 0) == (*statistic == 0):
		return attribute
	case *attribute > 0 && !d.flash:
		return attribute
	}
	e.doubt(fmt.Sprintf("inconsistent counters: SMART attribute %d is %d, but the device statistics report %d",
		id, *attribute, *statistic))
	return nil
}

func (d ataDisk) judgeWear(e *evidence) {
	if !d.flash { // Toshiba's MG03 hard disk fills in the SSD statistics page based on its age
		return
	}
	// The standard makes 255 stand for any greater wear, but the Intel 330 and 520 say so from their first day.
	const saturated = 255
	standard, makers := d.statistics.percentUsed, d.wearByMaker()
	switch {
	case standard != nil && *standard != saturated:
		e.wear(*standard)
	case makers != nil:
		e.wear(*makers)
	case standard != nil:
		e.doubt("the wear level is 255%, which some disks report regardless of actual wear")
	}
}

// firstCount returns a, unless that is nil or 0 and there is b.
func firstCount(a, b *uint64) *uint64 {
	if orZero(a) == 0 && b != nil {
		return b
	}
	return a
}

func orZero(n *uint64) uint64 {
	if n == nil {
		return 0
	}
	return *n
}
