package recordingtest

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/erase/erasetest"
)

// Disk is a fake disk that also tells who it is, and how it is.
type Disk struct {
	*erasetest.Disk
	Model, Serial string
	WWN           string // in hex
	Sectors       uint64
	Rotational    bool
	NoSanitize    bool

	Attributes    [][3]uint64 // SMART: id, value and raw value
	Garbled       bool        // their checksum is wrong
	PercentUsed   uint64
	Uncorrectable uint64
	GrownDefects  int
}

func (d *Disk) ready() *Disk {
	switch {
	case d.Disk != nil:
	case d.Sectors == 0:
		d.Disk = erasetest.New()
	default:
		d.Disk = erasetest.New(1 << 20)
	}
	return d
}

var le = binary.LittleEndian

// Admin makes it an NVMe device.
func (d *Disk) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	if c.Opcode == diskcmd.NVMeGetLogPage && byte(c.CDW10) == 0x02 {
		copy(c.Data, []byte{0, 0x36, 0x01, 100, 10, byte(d.PercentUsed)})
		le.PutUint64(c.Data[128:], 9000)
		return 0, nil
	}
	result, err := d.Disk.Admin(c)
	if c.Opcode == diskcmd.NVMeIdentify && c.CDW10 == diskcmd.CNSController {
		copy(c.Data[4:], fmt.Sprintf("%-20s%-40s", d.Serial, d.Model))
		copy(c.Data[768:], "nqn.2020-01.com.example:nvme:"+d.Serial)
		if d.NoSanitize {
			c.Data[328] = 0
		}
	}
	return result, err
}

// Send makes it a SCSI disk, and an ATA disk for the commands that are passed through.
func (d *Disk) Send(c diskcmd.SCSICommand) (int, error) {
	if ata, ok := diskcmd.ParseATACommand(c); ok {
		return d.sendATA(ata, c)
	}
	switch page := c.CDB[2] & 0x3f; {
	case c.CDB[0] == 0xa3 && d.NoSanitize:
		return 0, &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: diskcmd.Sense{Key: diskcmd.KeyIllegalRequest, ASC: 0x24}}
	case c.CDB[0] == 0x37:
		return copy(c.In, binary.BigEndian.AppendUint16([]byte{0, c.CDB[2]}, uint16(8*d.GrownDefects))), nil
	case c.CDB[0] == 0xb7:
		return copy(c.In, binary.BigEndian.AppendUint32([]byte{0, c.CDB[1], 0, 0}, uint32(8*d.GrownDefects))), nil
	case c.CDB[0] == 0x4d:
		noErrors := []byte{0, 6, 2, 4, 0, 0, 0, 0}
		body := map[byte][]byte{0: {0, 2, 3, 0x2f}, 2: noErrors, 3: noErrors, 0x2f: {0, 0, 3, 4, 0, 0, 31, 0}}[page]
		return copy(c.In, append([]byte{page, 0, 0, byte(len(body))}, body...)), nil
	}
	return d.Disk.Send(c)
}

func (d *Disk) sendATA(ata diskcmd.ATACommand, c diskcmd.SCSICommand) (int, error) {
	registers := func(lba uint64) error {
		return &diskcmd.SCSIError{Status: diskcmd.StatusCheckCondition, Sense: diskcmd.Sense{Key: 1, ASCQ: 0x1d, ATA: &diskcmd.ATAResult{Status: 0x50, LBA: lba}}}
	}
	switch {
	case ata.Command == diskcmd.ATAIdentify:
		_, _ = d.Disk.Send(c)
		d.identify(c.In)
	case ata.Command == 0x27:
		return 0, registers(d.Sectors + d.Hidden.HPA - 1)
	case ata.Command == 0xb1:
		le.PutUint64(c.In[6:], d.Sectors+d.Hidden.HPA+d.Hidden.DCO-1)
	case ata.Command == diskcmd.ATASMART && ata.Feature == diskcmd.SMARTStatus:
		return 0, registers(diskcmd.SMARTSignature)
	case ata.Command == diskcmd.ATASMART && ata.Feature == diskcmd.SMARTReadData:
		d.attributes(c.In)
	case ata.Command == 0x2f:
		d.log(byte(ata.LBA), byte(ata.LBA>>8), c.In)
	default:
		return d.Disk.Send(c)
	}
	return len(c.In), nil
}

func (d *Disk) identify(data []byte) {
	wwn, _ := hex.DecodeString(d.WWN)
	for word, text := range map[int]string{10: fmt.Sprintf("%20s", d.Serial), 27: fmt.Sprintf("%-40s", d.Model), 108: string(wwn)} {
		for i := range len(text) {
			data[2*word+i^1] = text[i]
		}
	}
	data[2*82] |= 1 // it has SMART
	data[2*85] |= 1 // which is on
	le.PutUint16(data[2*84:], 0x4020)
	le.PutUint64(data[2*100:], d.Sectors)
	if d.NoSanitize {
		le.PutUint16(data[2*59:], 0)
	}
	data[510] = 0xa5
	data[511] = -diskcmd.Checksum(data)
}

func (d *Disk) attributes(data []byte) {
	for i, a := range append([][3]uint64{{9, 90, 12000}}, d.Attributes...) {
		entry := data[2+12*i:]
		entry[0], entry[3] = byte(a[0]), byte(a[1])
		copy(entry[5:11], le.AppendUint64(nil, a[2]))
	}
	data[511] = -diskcmd.Checksum(data)
	if d.Garbled {
		data[511]++
	}
}

// log is the directory, or a page of the device statistics.
func (d *Disk) log(log, page byte, data []byte) {
	const valid = 0xc0 << 56
	data[0], data[2] = 1, page
	switch {
	case log == 0:
		data[2*4] = 8
	case page == 0:
		copy(data[8:], []byte{3, 0, 4, 7})
	case page == 4:
		le.PutUint64(data[8:], valid|d.Uncorrectable)
	case page == 7 && !d.Rotational:
		le.PutUint64(data[8:], valid|d.PercentUsed)
	}
}
