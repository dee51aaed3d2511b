package diskcmd

import "encoding/binary"

// The commands that ask an ATA disk for its real size. The first two are those of the host protected area
// (ATA8-ACS), which ACS-3 replaces with the third. With another feature, the last two would change the size.
const (
	ataReadNativeMax    = 0xf8
	ataReadNativeMaxExt = 0x27
	ataAccessibleMax    = 0x78
	ataConfiguration    = 0xb1

	ataFeatureGetNativeMax          = 0x00
	ataFeatureConfigurationIdentify = 0xc2
)

// HiddenSectors counts the logical sectors of an ATA disk that no read or write can address.
type HiddenSectors struct {
	HPA uint64 // between its accessible and its native size
	DCO uint64 // between that and the size that it was made with
	// Unknown says that it can hide further ones, and did not tell whether it does.
	Unknown bool
}

// AskHiddenSectors asks a disk about each way of hiding sectors that it has. It changes nothing.
func AskHiddenSectors(d SCSI, id *ATAIdentity) HiddenSectors {
	accessible := id.sectors()
	native, hasNative := nativeSectors(d, id)
	if !hasNative || native < accessible {
		native, hasNative = accessible, false
	}
	hidden := HiddenSectors{HPA: native - accessible, Unknown: !hasNative}
	if hasOverlay := id.Bit(83, 11); !hasOverlay {
		return hidden
	}
	// The size from the factory bounds both kinds, so it also makes up for a native size that is missing.
	made := factorySectors(d)
	hidden.Unknown = made < native
	switch {
	case hidden.Unknown:
	case hasNative:
		hidden.DCO = made - native
	default:
		hidden.HPA = made - accessible
	}
	return hidden
}

func (id *ATAIdentity) has48Bits() bool { return id.Bit(83, 10) }

// sectors is how many can be addressed.
func (id *ATAIdentity) sectors() uint64 {
	if id.has48Bits() {
		return uint64(id[100]) | uint64(id[101])<<16 | uint64(id[102])<<32
	}
	return uint64(id[60]) | uint64(id[61])<<16
}

func nativeSectors(d SCSI, id *ATAIdentity) (sectors uint64, known bool) {
	const byAddress = 0x40
	c := ATACommand{Device: byAddress, Extended: true, Registers: true}
	switch hasHPA := id.Bit(82, 10); {
	case id.Bit(119, 8):
		c.Command, c.Feature = ataAccessibleMax, ataFeatureGetNativeMax
	case hasHPA && id.has48Bits():
		c.Command = ataReadNativeMaxExt
	case hasHPA:
		c.Command, c.Extended = ataReadNativeMax, false
	default:
		return id.sectors(), true
	}
	r, err := SendATA(d, c)
	if err != nil {
		return 0, false
	}
	if !c.Extended {
		return (r.LBA | uint64(r.Device&0x0f)<<24) + 1, true
	}
	return r.LBA + 1, !r.Partial
}

// factorySectors is 0 if the disk does not tell, as after a firmware has frozen its overlay.
func factorySectors(d SCSI) uint64 {
	data := make([]byte, 512)
	_, err := SendATA(d, ATACommand{Command: ataConfiguration, Feature: ataFeatureConfigurationIdentify, In: data})
	last := binary.LittleEndian.Uint64(data[6:]) // words 3 to 6
	isGarbled := data[510] == 0xa5 && Checksum(data) != 0
	if err != nil || isGarbled || last == 0 || last >= 1<<48 {
		return 0
	}
	return last + 1
}
