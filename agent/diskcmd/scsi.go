package diskcmd

import (
	"encoding/binary"
	"fmt"
	"time"
)

// SCSI is a disk that takes SCSI commands, as SATA and USB disks do too.
type SCSI interface {
	// Send returns how many bytes of In the disk has filled. Any answer but a plain "good" is a
	// *SCSIError.
	Send(SCSICommand) (int, error)
}

// SCSICommand is a command with data in one direction at most.
type SCSICommand struct {
	CDB     []byte
	In      []byte        // filled by the disk
	Out     []byte        // sent to the disk
	Timeout time.Duration // 0: DefaultTimeout
}

// StatusCheckCondition is the status that comes with sense data.
const StatusCheckCondition = 0x02

// Sense keys.
const (
	KeyNoSense        = 0x0
	KeyRecovered      = 0x1
	KeyNotReady       = 0x2
	KeyMediumError    = 0x3
	KeyHardwareError  = 0x4
	KeyIllegalRequest = 0x5
	KeyUnitAttention  = 0x6
	KeyAborted        = 0xb
)

const hostTimedOut = 0x03

// SCSIError is the answer of a disk, or of the controller before it, that is not a plain "good".
type SCSIError struct {
	Status       byte
	Host, Driver uint16 // not 0: the command or its answer was lost on the way
	Sense        Sense
	RawSense     string // the bytes that Sense was parsed from
}

// Lost reports whether the answer is the controller's or the kernel's, and not the disk's.
func (e *SCSIError) Lost() bool { return e.Host != 0 || e.Driver != 0 }

func (e *SCSIError) Error() string {
	switch {
	case e.Host == hostTimedOut:
		return "command timed out"
	case e.Lost():
		return fmt.Sprintf("host status 0x%02x, driver status 0x%02x", e.Host, e.Driver)
	case e.Sense.empty():
		return fmt.Sprintf("SCSI status 0x%02x", e.Status)
	}
	return e.Sense.String()
}

// Sense is a disk's explanation of a status.
type Sense struct {
	Key, ASC, ASCQ byte
	// Progress is how far a long command has come, of 65536, if HasProgress.
	Progress    uint16
	HasProgress bool
	// ATA holds the registers after an ATA command, if they were passed on.
	ATA *ATAResult
}

func (s Sense) String() string { return fmt.Sprintf("sense %02x/%02x/%02x", s.Key, s.ASC, s.ASCQ) }

func (s Sense) empty() bool { return s == Sense{} }

// ParseSense reads sense data in the fixed or the descriptor format. Anything else is empty.
func ParseSense(data []byte) Sense {
	if len(data) < 8 {
		return Sense{}
	}
	data = data[:min(len(data), 8+int(data[7]))]
	switch data[0] & 0x7f {
	case 0x70, 0x71:
		return fixedSense(data)
	case 0x72, 0x73:
		return descriptorSense(data)
	}
	return Sense{}
}

func fixedSense(data []byte) Sense {
	s := Sense{Key: data[2] & 0x0f}
	if len(data) < 14 {
		return s
	}
	s.ASC, s.ASCQ = data[12], data[13]
	if len(data) >= 18 {
		s.readProgress(data[15:18])
	}
	// Only "ATA pass through information available" says that these fields hold registers.
	if s.ASC == 0x00 && s.ASCQ == 0x1d {
		s.ATA = &ATAResult{
			Error: data[3], Status: data[4], Device: data[5], Count: uint16(data[6]),
			LBA:     uint64(data[9]) | uint64(data[10])<<8 | uint64(data[11])<<16,
			Partial: data[8]&0x60 != 0,
		}
	}
	return s
}

func descriptorSense(data []byte) Sense {
	const keySpecific, ataReturn = 0x02, 0x09
	s := Sense{Key: data[1] & 0x0f, ASC: data[2], ASCQ: data[3]}
	for rest := data[8:]; len(rest) >= 2; {
		size := 2 + int(rest[1])
		if size > len(rest) {
			break
		}
		switch {
		case rest[0] == keySpecific && size >= 7:
			s.readProgress(rest[4:7])
		case rest[0] == ataReturn && size >= 14:
			s.ATA = ataDescriptor(rest)
		}
		rest = rest[size:]
	}
	return s
}

// readProgress reads the three bytes whose meaning depends on the key.
func (s *Sense) readProgress(field []byte) {
	isProgress := s.Key == KeyNoSense || s.Key == KeyNotReady
	if isProgress && field[0]&0x80 != 0 {
		s.Progress, s.HasProgress = binary.BigEndian.Uint16(field[1:]), true
	}
}

func ataDescriptor(d []byte) *ATAResult {
	r := &ATAResult{
		Error: d[3], Device: d[12], Status: d[13], Count: uint16(d[5]),
		LBA: uint64(d[7]) | uint64(d[9])<<8 | uint64(d[11])<<16,
	}
	if extended := d[2]&1 != 0; extended {
		r.Count |= uint16(d[4]) << 8
		r.LBA |= uint64(d[6])<<24 | uint64(d[8])<<32 | uint64(d[10])<<40
	}
	return r
}

// RequestSense asks a disk for its state, such as the progress of a sanitize.
func RequestSense(d SCSI) (Sense, error) {
	data := make([]byte, 252)
	n, err := d.Send(SCSICommand{CDB: []byte{0x03, 0, 0, 0, byte(len(data)), 0}, In: data})
	if err != nil {
		return Sense{}, err
	}
	return ParseSense(data[:n]), nil
}
