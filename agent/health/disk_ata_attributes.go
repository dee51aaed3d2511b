package health

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/diskcmd"
)

// No standard defines SMART attributes. This file has what is known of them, mostly from the drive
// database of smartmontools.

const (
	attrReallocated   = 5
	attrPowerOnHours  = 9
	attrUncorrectable = 187
	attrAirflow       = 190
	attrTemperature   = 194
	attrPending       = 197
	attrOffline       = 198 // sectors that the disk's own scan could not read
)

type attribute struct {
	value byte   // the disk's own mark, which starts at 100 or more and falls
	raw   uint64 // 48 bits
}

// readSMARTData returns the attributes and the status of the last self-test.
func readSMARTData(d diskcmd.SCSI) (map[byte]attribute, byte, error) {
	const selfTestStatusAt = 363
	const first, size, count = 2, 12, 30
	data := make([]byte, 512)
	_, err := diskcmd.SendATA(d, diskcmd.ATACommand{Command: diskcmd.ATASMART, Feature: diskcmd.SMARTReadData, LBA: diskcmd.SMARTSignature, In: data})
	if err != nil {
		return nil, 0, err
	}
	if diskcmd.Checksum(data) != 0 {
		return nil, 0, errors.New("checksum mismatch")
	}
	attributes := map[byte]attribute{}
	for i := range count {
		entry := data[first+i*size:]
		if entry[0] != 0 {
			attributes[entry[0]] = attribute{value: entry[3], raw: binary.LittleEndian.Uint64(entry[5:]) & (1<<48 - 1)}
		}
	}
	return attributes, data[selfTestStatusAt] >> 4, nil
}

// flashMaker is a maker of SSDs whose attributes mean the same in all its models.
type flashMaker struct {
	name      string // a part of the model
	life      byte   // the attribute whose value is the percentage of endurance that is left
	leastLife byte   // where that value stops
	// pendingIsECC says that attribute 197 counts blocks that are being corrected, and not lost sectors.
	pendingIsECC bool
}

var flashMakers = []flashMaker{
	{name: "INTEL", life: 233, leastLife: 1},
	{name: "SAMSUNG", life: 177},
	{name: "MICRON", life: 202, pendingIsECC: true},
	{name: "CRUCIAL", life: 202, pendingIsECC: true},
	{name: "MX500", life: 202, pendingIsECC: true}, // a Crucial, which does not say so
}

func (d ataDisk) modelHas(part string) bool { return strings.Contains(strings.ToUpper(d.model), part) }

// maker is nil for a hard disk, and for the SSD of any other maker.
func (d ataDisk) maker() *flashMaker {
	for i, maker := range flashMakers {
		if d.flash && d.modelHas(maker.name) {
			return &flashMakers[i]
		}
	}
	return nil
}

// wearByMaker returns the percentage of endurance that is used, or nil.
func (d ataDisk) wearByMaker() *int {
	maker := d.maker()
	if maker == nil {
		return nil
	}
	life, given := d.attributes[maker.life]
	switch {
	case !given || life.value < maker.leastLife || life.value > 100:
		return nil
	case life.value == 1: // most stay there, however much more is written
		return new(100)
	}
	return new(100 - int(life.value))
}

// count returns what attribute 187, 197 or 198 has counted, or nil if the disk keeps no such count. A raw
// value that may or may not be one is a doubt.
func (d ataDisk) count(id byte, e *evidence) *uint64 {
	a, given := d.attributes[id]
	switch {
	case !given || d.isHarmless(id, a):
		return nil
	case a.raw == 0 || d.isCount(id, a):
		return &a.raw
	}
	e.doubt(unclearAttribute(id, a.raw))
	return nil
}

// isHarmless recognises the raw values that are known to say nothing about damage.
func (d ataDisk) isHarmless(id byte, a attribute) bool {
	switch {
	case d.flash && a.value > 100 && a.value <= 120:
		return true // SandForce marks a rate of errors from 120 down, and puts the sectors read into the raw value
	case id == attrOffline && d.modelHas("OCZ"):
		return true // it counts what was read
	case id == attrPending && d.modelHas("MX500"):
		return a.raw <= 1 // it flips between 0 and 1 while the disk is written
	}
	return false
}

// isCount reports whether a raw value certainly counts errors or lost sectors.
func (d ataDisk) isCount(id byte, a attribute) bool {
	// Some disks, such as Fujitsu's, pack several numbers into one raw value.
	isSmall := a.raw <= 0xffff
	if !d.flash {
		isMarkedDown := a.value < 100 && a.raw <= 0xffffff
		return isSmall || isMarkedDown
	}
	maker := d.maker()
	switch id {
	case attrPending:
		return isSmall && maker != nil && !maker.pendingIsECC
	case attrOffline:
		return isSmall && maker != nil
	}
	return isSmall
}

func unclearAttribute(id byte, raw uint64) string {
	return fmt.Sprintf("SMART attribute %d is %d, but may not be an error counter on this model", id, raw)
}
