package health

import (
	"encoding/binary"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	ataSMART      = 0xb0
	smartReadData = 0xd0
	smartStatus   = 0xda
	// In the LBA of every SMART command, and of the answer of a healthy disk.
	smartSignature = 0xc24f00
	smartFailing   = 0x2cf400
)

// The attributes whose meaning vendors agree on.
const (
	attrReallocated   = 5
	attrPowerOnHours  = 9
	attrUncorrectable = 187
	attrAirflow       = 190
	attrTemperature   = 194
	attrPending       = 197
	attrOffline       = 198 // sectors that the disk's own scan could not read
)

// ataHealth takes the disk's own verdict, and the attributes that show damage long before that changes.
func ataHealth(d diskcmd.SCSI, rotational bool) wire.DiskHealth {
	id, err := diskcmd.IdentifyATA(d)
	switch {
	case err != nil:
		return refusedDisk(err)
	case !id.Bit(82, 0):
		return unknownDisk("it has no SMART")
	case !id.Bit(85, 0):
		return unknownDisk("its SMART is switched off")
	}

	var faults []string
	doubt := ""
	status, err := diskcmd.SendATA(d, diskcmd.ATACommand{Command: ataSMART, Feature: smartStatus, LBA: smartSignature, Registers: true})
	switch answer := status.LBA & 0xffff00; {
	case err != nil:
		doubt = "its SMART status cannot be read (" + err.Error() + ")"
	case answer == smartFailing:
		faults = append(faults, "it predicts its own failure")
	case answer != smartSignature:
		doubt = "its SMART status cannot be read (the answer is neither yes nor no)"
	}

	raw := ataAttributes(d)
	h := ataFigures(raw)
	if unreadable := max(raw[attrPending], raw[attrOffline]); unreadable > 0 {
		faults = append(faults, "it cannot read "+plain.Count(unreadable, "sector"))
	}
	// Flash replaces blocks as it ages, and its own verdict says when there are too many.
	if rotational && raw[attrReallocated] > 0 {
		faults = append(faults, "it has replaced "+plain.Count(raw[attrReallocated], "bad sector"))
	}
	if raw[attrUncorrectable] > 0 {
		faults = append(faults, "it has had "+plain.Count(raw[attrUncorrectable], "media error"))
	}
	h.Grade, h.Reason = verdict(faults, doubt)
	return h
}

// ataAttributes returns the raw values by attribute, without the upper bytes, where vendors keep
// other things. It returns none if they cannot be trusted.
func ataAttributes(d diskcmd.SCSI) map[byte]uint64 {
	const first, size, count = 2, 12, 30
	data := make([]byte, 512)
	_, err := diskcmd.SendATA(d, diskcmd.ATACommand{Command: ataSMART, Feature: smartReadData, LBA: smartSignature, In: data})
	if err != nil || diskcmd.Checksum(data) != 0 {
		return nil
	}
	raw := map[byte]uint64{}
	for i := range count {
		entry := data[first+i*size:]
		value := uint64(binary.LittleEndian.Uint32(entry[5:]))
		switch id := entry[0]; id {
		case attrAirflow, attrTemperature:
			raw[id] = value & 0xff
		case attrReallocated, attrUncorrectable:
			raw[id] = value & 0xffff
		case attrPowerOnHours, attrPending, attrOffline:
			raw[id] = value & 0xffffff
		}
	}
	return raw
}

func ataFigures(raw map[byte]uint64) wire.DiskHealth {
	h := wire.DiskHealth{Celsius: plausible(int(raw[attrTemperature]))}
	if h.Celsius == nil {
		h.Celsius = plausible(int(raw[attrAirflow]))
	}
	if hours, given := raw[attrPowerOnHours]; given {
		h.PowerOnHours = &hours
	}
	if errors, given := raw[attrUncorrectable]; given {
		h.MediaErrors = &errors
	}
	reallocated, hasReallocated := raw[attrReallocated]
	pending, hasPending := raw[attrPending]
	if hasReallocated || hasPending {
		h.BadSectors = new(reallocated + pending)
	}
	return h
}
