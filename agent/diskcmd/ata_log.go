package diskcmd

// ATAReadLogExt is the command READ LOG EXT.
const ATAReadLogExt = 0x2f

// The command SMART, and those of its features that only read.
const (
	ATASMART      = 0xb0
	SMARTReadData = 0xd0
	SMARTReadLog  = 0xd5
	SMARTStatus   = 0xda
)

// SMARTSignature is in the LBA of every SMART command, and of the status of a healthy disk.
const SMARTSignature = 0xc24f00

// ReadLogExt returns one page of a General Purpose log.
func ReadLogExt(d SCSI, log, page byte) ([]byte, error) {
	data := make([]byte, 512)
	_, err := SendATA(d, ATACommand{Command: ATAReadLogExt, Extended: true, LBA: uint64(page)<<8 | uint64(log), In: data})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// ReadSMARTLog returns one page of a SMART log. The command always starts at the first, so it reads all before it too.
func ReadSMARTLog(d SCSI, log, page byte) ([]byte, error) {
	start := 512 * int(page)
	data := make([]byte, start+512)
	_, err := SendATA(d, ATACommand{Command: ATASMART, Feature: SMARTReadLog, LBA: SMARTSignature | uint64(log), In: data})
	if err != nil {
		return nil, err
	}
	return data[start:], nil
}
