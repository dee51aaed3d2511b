package diskcmd

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// The opcodes of READ DEFECT DATA.
const (
	SCSIReadDefects10 = 0x37
	SCSIReadDefects12 = 0xb7
)

// The bits that say which defects are asked for or given, and in which format (SBC-3, READ DEFECT DATA).
const (
	defectsPrimary = 0x10 // those that it left the factory with
	defectsGrown   = 0x08
	defectsFormat  = 0x07

	formatShortBlock     = 0
	formatBytesFromIndex = 4
	formatOfVendor       = 6
)

// GrownDefects returns how many blocks a disk has replaced since it was made. It reads only the list's header.
func GrownDefects(d SCSI) (uint64, error) {
	const wanted = defectsGrown | formatBytesFromIndex
	header, err := defectHeader(d, []byte{SCSIReadDefects12, wanted, 0, 0, 0, 0, 0, 0, 0, 8, 0, 0}, 8)
	if err == nil {
		return countDefects(header[1], binary.BigEndian.Uint32(header[4:]))
	}
	if !IsIllegalRequest(err) {
		return 0, err
	}
	header, err = defectHeader(d, []byte{SCSIReadDefects10, 0, wanted, 0, 0, 0, 0, 0, 4, 0}, 4)
	if err != nil {
		return 0, err
	}
	return countDefects(header[1], uint32(binary.BigEndian.Uint16(header[2:])))
}

// IsIllegalRequest reports whether a disk has answered that it does not know a command, or one of its fields.
func IsIllegalRequest(err error) bool {
	var answer *SCSIError
	return errors.As(err, &answer) && !answer.Lost() && answer.Sense.Key == KeyIllegalRequest
}

func defectHeader(d SCSI, cdb []byte, size int) ([]byte, error) {
	header := make([]byte, size)
	n, err := d.Send(SCSICommand{CDB: cdb, In: header})
	// A disk that prefers another format gives the list in that, with a recovered error.
	var answer *SCSIError
	recovered := errors.As(err, &answer) && !answer.Lost() && answer.Sense.Key == KeyRecovered
	if err != nil && !recovered {
		return nil, err
	}
	if n < size {
		return nil, errors.New("truncated response")
	}
	return header, nil
}

func countDefects(flags byte, listBytes uint32) (uint64, error) {
	format := flags & defectsFormat
	switch {
	case flags&(defectsPrimary|defectsGrown) != defectsGrown:
		return 0, errors.New("the disk returned the wrong defect list")
	case listBytes == 0:
		return 0, nil
	case format == formatShortBlock && listBytes%4 == 0:
		return uint64(listBytes / 4), nil
	case format < formatOfVendor && listBytes%8 == 0:
		return uint64(listBytes / 8), nil
	}
	return 0, fmt.Errorf("cannot count the entries in a %d-byte defect list with format %d", listBytes, format)
}
