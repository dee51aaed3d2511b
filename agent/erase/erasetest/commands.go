package erasetest

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/lpmos/lpmos/agent/diskcmd"
)

// Every namespace has LBA format 17 with metadata in the sector, and protection of type 1 at its start.
// A format has to repeat that.
const (
	flbas      = 0x31
	dps        = 0x09
	sameFormat = 0x1131
)

// Admin makes the disk an NVMe device.
func (d *Disk) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	const invalidField, inProgress = diskcmd.NVMeStatus(0x4002), diskcmd.NVMeStatus(0x1d)
	const internalError, accessDenied = diskcmd.NVMeStatus(0x6), diskcmd.NVMeStatus(0x4286)
	action := map[uint32]string{2: "block", 0x13: "overwrite", 4: "crypto"}[c.CDW10]
	switch {
	case c.Opcode == 0x06:
		d.identifyNVMe(c)
	case c.Opcode == 0x02 && c.CDW10 == 127<<16|0x81:
		binary.LittleEndian.PutUint16(c.Data, d.step())
		if d.isSilent() {
			return 0, internalError
		}
		c.Data[2] = map[State]byte{Done: 1, Running: 2, Failed: 3}[d.State]
	case d.State == Running:
		return 0, inProgress
	case c.Opcode == 0x82 && c.CDW10 == 0x01000100 && d.TCG:
		copy(c.Data, lockedDiscovery())
	case d.Refusing || d.TCG:
		return 0, accessDenied
	case c.Opcode == 0x84 && c.Namespace == 0 && action != "":
		d.begin(action)
	case c.Opcode == 0x80 && c.CDW10&^0xe00 == sameFormat && !d.Failing:
		d.format(c.Namespace, c.CDW10>>9&7)
	default:
		return 0, invalidField
	}
	return 0, nil
}

func (d *Disk) format(namespace, erase uint32) {
	d.issued = append(d.issued, fmt.Sprintf("format %x", namespace))
	for i, n := range d.Namespaces {
		taken := d.FormatsAll || namespace == 0xffffffff || namespace == uint32(i+1)
		if taken && erase != 0 {
			n.erase(erase == 2)
		}
	}
}

func (d *Disk) identifyNVMe(c diskcmd.NVMeCommand) {
	le := binary.LittleEndian
	switch c.CDW10 {
	case 0x01:
		copy(c.Data[4:], "FAKE1               Fake NVMe   ")
		c.Data[256], c.Data[328], c.Data[516], c.Data[524] = 0x0a, 0x07, 32, 0x04
		le.PutUint64(c.Data[296:], d.Hidden.Unallocated)
		if d.TCG {
			c.Data[256] |= 0x01
		}
		if d.FormatsAll {
			c.Data[524] |= 0x03
		}
	case 0x00, 0x11:
		le.PutUint64(c.Data, uint64(len(d.Namespaces[c.Namespace-1].bytes)/512))
		c.Data[26], c.Data[29], c.Data[128+4*17+2] = flbas, dps, 9
	case 0x02, 0x10:
		list := c.Data[:0]
		for i, n := range d.Namespaces {
			if c.CDW10 == 0x10 || !n.Detached {
				list = le.AppendUint32(list, uint32(i+1))
			}
		}
	}
}

// lockedDiscovery is a Level 0 Discovery with the features TPer and Locking.
func lockedDiscovery() []byte {
	data := make([]byte, 80)
	data[3], data[7] = 76, 1
	copy(data[48:], []byte{0, 1, 0x10, 12, 0x11})
	copy(data[64:], []byte{0, 2, 0x10, 12, 0x0f})
	return data
}

func sense(key, asc, ascq byte) error {
	return &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: diskcmd.Sense{Key: key, ASC: asc, ASCQ: ascq}}
}

// Send makes the disk a SCSI disk, and an ATA disk for the commands that are passed through.
func (d *Disk) Send(c diskcmd.SCSICommand) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if ata, ok := diskcmd.ParseATACommand(c); ok {
		return len(c.In), d.sendATA(ata)
	}
	switch cdb := string(c.CDB); {
	case c.CDB[0] == 0xa3 && cdb[1:5] == "\x0c\x02\x48\x00":
		return copy(c.In, []byte{0, 3, 0, 10}), nil
	case c.CDB[0] == 0x5a && c.CDB[1] == 0x10:
		answer := binary.BigEndian.AppendUint64([]byte{0, 22, 0, 0, 1, 0, 0, 16}, uint64(len(d.Namespaces[0].bytes)/512))
		return copy(c.In, append(answer, 0, 0, 0, 0, 0, 0, 2, 0)), nil
	case c.CDB[0] == 0x12 && cdb[1:3] == "\x01\xb1" && d.WriteAfter:
		return copy(c.In, []byte{0, 0xb1, 0, 60, 0, 0, 0, 0xf0}), nil
	case c.CDB[0] == 0xa2 && cdb[1:4] == "\x01\x00\x01" && d.TCG:
		return copy(c.In, lockedDiscovery()), nil
	case c.CDB[0] == 0x03 && d.isSilent():
		d.step()
		return 0, &diskcmd.SCSIError{Host: 0x03}
	case c.CDB[0] == 0x03:
		return copy(c.In, d.requestSense()), nil
	case d.State == Running:
		return 0, sense(2, 0x04, 0x1b)
	case c.CDB[0] == 0x00 && d.State == Failed:
		return 0, sense(3, 0x31, 0x03)
	case c.CDB[0] == 0x00:
	case d.Refusing || d.TCG:
		return 0, sense(5, 0x24, 0)
	case cdb == "\x48\x81\x00\x00\x00\x00\x00\x00\x08\x00" && bytes.Equal(c.Out, []byte{1, 0, 0, 4, 0, 0, 0, 0}):
		d.begin("overwrite")
	case cdb == "\x48\x82\x00\x00\x00\x00\x00\x00\x00\x00":
		d.begin("block")
	case cdb == "\x48\x83\x00\x00\x00\x00\x00\x00\x00\x00":
		d.begin("crypto")
	default:
		return 0, sense(5, 0x24, 0)
	}
	return 0, nil
}

func (d *Disk) requestSense() []byte {
	progress := d.step()
	if d.State != Running {
		return []byte{0x70, 0, 0, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	}
	return []byte{0x70, 0, 2, 0, 0, 0, 0, 10, 0, 0, 0, 0, 0x04, 0x1b, 0, 0x80, byte(progress >> 8), byte(progress)}
}

func (d *Disk) sendATA(c diskcmd.ATACommand) error {
	aborted := sense(0x0b, 0, 0)
	if c.Command == 0xec {
		d.identifyATA(c.In)
		return nil
	}
	native := d.sectors() + d.Hidden.HPA
	switch {
	case c.Command == 0x27 && c.Extended && !d.Secretive:
		return d.withRegisters(diskcmd.ATAResult{Status: 0x50, LBA: native - 1})
	case c.Command == 0xb1 && c.Feature == 0xc2 && !d.Secretive:
		binary.LittleEndian.PutUint64(c.In[6:], native+d.Hidden.DCO-1)
		return nil
	case c.Command != 0xb4 || !c.Extended || d.Blocked:
		return aborted
	}
	action := map[[3]uint64]string{
		{0x11, 0, 0x43727970}: "crypto", {0x12, 0, 0x426b4572}: "block", {0x14, 1, 0x4f5700000000}: "overwrite",
	}[[3]uint64{uint64(c.Feature), uint64(c.Count), c.LBA}]
	registers := diskcmd.ATAResult{Status: 0x50}
	switch {
	case c.Feature == 0:
		registers.LBA = uint64(d.step())
		if d.isSilent() {
			return &diskcmd.SCSIError{Host: 0x03}
		}
	case action == "" || d.Refusing || d.TCG || d.Frozen || d.Locked || d.State == Running:
		return aborted
	default:
		d.begin(action)
	}
	if d.State == Failed {
		return aborted
	}
	registers.Count = map[State]uint16{Done: 0x8000, Running: 0x4000}[d.State]
	if d.Frozen {
		registers.Count |= 0x2000
	}
	return d.withRegisters(registers)
}

func (d *Disk) sectors() uint64 { return uint64(len(d.Namespaces[0].bytes) / 512) }

func (d *Disk) identifyATA(data []byte) {
	word := func(number int, value uint16) { binary.LittleEndian.PutUint16(data[2*number:], value) }
	copy(data[54:], "aFekA AT")
	word(59, 0xf000)
	word(83, 0x4400)
	word(128, 0x01)
	binary.LittleEndian.PutUint64(data[2*100:], d.sectors())
	if d.Hidden.HPA > 0 || d.Hidden.DCO > 0 || d.Secretive {
		word(82, 0x0400)
		word(83, 0x4c00)
	}
	if d.Locked {
		word(128, 0x07)
	}
	if d.TCG {
		word(48, 0x4001)
	}
}

func (d *Disk) withRegisters(registers diskcmd.ATAResult) error {
	if d.FixedSense {
		registers.Partial = registers.Count>>8 != 0 || registers.LBA>>24 != 0
		registers.Count, registers.LBA = registers.Count&0xff, registers.LBA&0xffffff
	}
	return &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: diskcmd.Sense{Key: 1, ASCQ: 0x1d, ATA: &registers}}
}
