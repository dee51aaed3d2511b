package recording

import (
	"errors"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/inventory"
)

// ErrNotAQuestion is the answer to a command that is not known to leave a disk as it is.
var ErrNotAQuestion = errors.New("command blocked: only read-only commands are allowed")

// ReadOnly returns a port that passes on only the commands that are listed below. None of them changes a disk
// or reads a sector. The kernel is no help here: it lets root erase a disk that was opened for reading.
func ReadOnly(p inventory.Port) inventory.Port { return readOnly{p} }

type readOnly struct{ port inventory.Port }

func (r readOnly) Admin(c diskcmd.NVMeCommand) (uint32, error) {
	if !isNVMeQuestion(c) {
		return 0, ErrNotAQuestion
	}
	return r.port.Admin(c)
}

func (r readOnly) Send(c diskcmd.SCSICommand) (int, error) {
	if !isSCSIQuestion(c) {
		return 0, ErrNotAQuestion
	}
	return r.port.Send(c)
}

func (r readOnly) Close() error { return closePort(r.port) }

func isNVMeQuestion(c diskcmd.NVMeCommand) bool {
	const healthLog, selfTestLog, sanitizeLog = 0x02, 0x06, 0x81
	switch c.Opcode {
	case diskcmd.NVMeIdentify:
		return true
	case diskcmd.NVMeGetLogPage: // reading some other logs clears them, or makes a new one
		return byte(c.CDW10) == healthLog || byte(c.CDW10) == selfTestLog || byte(c.CDW10) == sanitizeLog
	case diskcmd.NVMeSecurityReceive: // TCG's Level 0 Discovery, and no session's answer
		return c.CDW10 == 0x01000100
	}
	return false
}

func isSCSIQuestion(c diskcmd.SCSICommand) bool {
	if len(c.Out) > 0 || len(c.CDB) < 6 {
		return false
	}
	action := c.CDB[1] & 0x1f
	switch c.CDB[0] {
	case 0x00, 0x03, 0x12: // TEST UNIT READY, REQUEST SENSE, INQUIRY
		return true
	case 0x1a, 0x5a, 0x25, 0x37, 0xb7: // MODE SENSE, READ CAPACITY (10), READ DEFECT DATA
		return true
	case 0x4d: // LOG SENSE, unless it saves the parameters
		return c.CDB[1] == 0
	case 0x9e: // READ CAPACITY (16)
		return action == 0x10
	case diskcmd.SCSISecurityProtocolIn: // TCG's Level 0 Discovery
		return c.CDB[1] == 1 && c.CDB[2] == 0 && c.CDB[3] == 1
	case 0xa3: // REPORT SUPPORTED OPERATION CODES
		return action == 0x0c
	case diskcmd.ATAPassThrough:
		const nonData, pioIn = 3, 4 // other protocols write, or reset the disk
		ata, ok := diskcmd.ParseATACommand(c)
		return ok && (action>>1 == nonData || action>>1 == pioIn) && isATAQuestion(ata)
	}
	return false
}

func isATAQuestion(c diskcmd.ATACommand) bool {
	const directory, statistics, selfTests, identity = 0x00, 0x04, 0x06, 0x30
	log := byte(c.LBA)
	isKnownLog := log == directory || log == statistics || log == selfTests || log == identity
	switch c.Command {
	case diskcmd.ATAIdentify, 0x27, 0xf8: // READ NATIVE MAX ADDRESS, with and without EXT
		return true
	case 0x2f: // READ LOG EXT; a feature would reset the statistics
		return isKnownLog && c.Feature == 0
	case 0x78: // GET NATIVE MAX ADDRESS EXT
		return c.Feature == 0
	case 0xb0: // SMART: READ DATA, READ THRESHOLDS, RETURN STATUS, READ LOG
		return c.Feature == 0xd0 || c.Feature == 0xd1 || c.Feature == 0xda || c.Feature == 0xd5 && isKnownLog
	case 0xb1: // DEVICE CONFIGURATION IDENTIFY
		return c.Feature == 0xc2
	case 0xb4: // SANITIZE STATUS EXT; a count would clear a failure
		return c.Feature == 0 && c.Count == 0
	}
	return false
}
