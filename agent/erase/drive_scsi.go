package erase

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/wire"
)

// The numbers of SPC-4 and SBC-3, as sg3_utils has them.
const (
	scsiSanitize  = 0x48
	scsiImmediate = 0x80

	scsiActionOverwrite = 1
	scsiActionBlock     = 2
	scsiActionCrypto    = 3
)

type scsi struct{ port diskcmd.SCSI }

// OpenSCSI asks a SCSI or SAS disk what it offers. It changes nothing.
func OpenSCSI(port diskcmd.SCSI) *Drive {
	s := scsi{port}
	d := &Drive{protocol: s, port: port}
	d.offerIf(s.supports(scsiActionOverwrite), wire.CommandSanitizeOverwrite)
	d.offerIf(s.supports(scsiActionBlock), wire.CommandSanitizeBlock)
	d.offerIf(s.supports(scsiActionCrypto), wire.CommandSanitizeCrypto)
	d.Offer.TCG = diskcmd.SCSILockedByTCG(port)
	d.Offer.Locked = d.Offer.TCG
	if len(d.Offer.Commands) > 0 {
		d.Offer.WriteAfter = s.writeAfter()
		status, err := s.status()
		d.Sanitizing = err == nil && status.state == sanitizeRunning
	}
	return d
}

// send repeats a command that the disk has not looked at because it had news to tell, as of a reset.
func (s scsi) send(c diskcmd.SCSICommand) (n int, err error) {
	for range 4 {
		n, err = s.port.Send(c)
		if senseOf(err).Key != diskcmd.KeyUnitAttention {
			break
		}
	}
	return n, err
}

func senseOf(err error) diskcmd.Sense {
	var refused *diskcmd.SCSIError
	if errors.As(err, &refused) {
		return refused.Sense
	}
	return diskcmd.Sense{}
}

// supports asks about one kind of sanitize with REPORT SUPPORTED OPERATION CODES.
func (s scsi) supports(action byte) bool {
	const oneWithAction, asInTheStandard = 2, 3
	answer := make([]byte, 32)
	n, err := s.send(diskcmd.SCSICommand{CDB: []byte{0xa3, 0x0c, oneWithAction, scsiSanitize, 0, action, 0, 0, 0, byte(len(answer)), 0, 0}, In: answer})
	return err == nil && n >= 2 && answer[1]&7 == asInTheStandard
}

// writeAfter returns the erase commands after which blocks must be written before they can be read. It checks WABEREQ and
// WACEREQ in the Block Device Characteristics VPD page, where 2 or more means that reads fail.
func (s scsi) writeAfter() (commands []wire.EraseCommand) {
	const inquiry, vital, characteristics = 0x12, 1, 0xb1
	page := make([]byte, 64)
	n, err := s.send(diskcmd.SCSICommand{CDB: []byte{inquiry, vital, characteristics, 0, byte(len(page)), 0}, In: page})
	if err != nil || n < 8 || page[1] != characteristics {
		return nil
	}
	if page[7]>>6 >= 2 {
		commands = append(commands, wire.CommandSanitizeBlock)
	}
	if page[7]>>4&3 >= 2 {
		commands = append(commands, wire.CommandSanitizeCrypto)
	}
	return commands
}

func (s scsi) start(c wire.EraseCommand) error {
	var action byte
	var parameters []byte
	switch c {
	case wire.CommandSanitizeBlock:
		action = scsiActionBlock
	case wire.CommandSanitizeCrypto:
		action = scsiActionCrypto
	case wire.CommandSanitizeOverwrite:
		action = scsiActionOverwrite
		parameters = []byte{1, 0, 0, 4, 0, 0, 0, 0} // one pass with a pattern of four zeros
	default:
		return fmt.Errorf("SCSI disks do not support %q", c)
	}
	cdb := []byte{scsiSanitize, scsiImmediate | action, 0, 0, 0, 0, 0, 0, byte(len(parameters)), 0}
	_, err := s.send(diskcmd.SCSICommand{CDB: cdb, Out: parameters})
	return err
}

// status cannot tell a sanitize that is done from none: SCSI keeps no record of it.
func (s scsi) status() (sanitizeStatus, error) {
	sense, err := diskcmd.RequestSense(s.port)
	if err != nil {
		return sanitizeStatus{}, err
	}
	if !isSanitizing(sense) && !hasFailedSanitize(sense) {
		// Not every disk tells of a failure unless it is asked for something: TEST UNIT READY.
		_, err = s.send(diskcmd.SCSICommand{CDB: make([]byte, 6)})
		sense = senseOf(err)
	}
	status := sanitizeStatus{raw: "SCSI " + sense.String()}
	switch {
	case isSanitizing(sense):
		status.state, status.part = sanitizeRunning, partOf(sense.Progress)
	case hasFailedSanitize(sense):
		status.state = sanitizeFailed
	case err != nil:
		return sanitizeStatus{}, err
	default:
		status.state = sanitizeDone
	}
	return status, nil
}

func isSanitizing(s diskcmd.Sense) bool      { return s.ASC == 0x04 && s.ASCQ == 0x1b }
func hasFailedSanitize(s diskcmd.Sense) bool { return s.ASC == 0x31 && s.ASCQ == 0x03 }

// Capacity asks for the size of a SCSI disk by MODE SENSE. During a sanitize a disk refuses READ CAPACITY,
// so a kernel that starts then gives it the size 0. It returns zeros if the disk does not tell.
func (d *Drive) Capacity() (sizeBytes uint64, sector int) {
	port, ok := d.port.(diskcmd.SCSI)
	if !ok {
		return 0, 0
	}
	const longDescriptors, controlPage = 0x10, 0x0a
	answer := make([]byte, 64)
	n, err := scsi{port}.send(diskcmd.SCSICommand{CDB: []byte{0x5a, longDescriptors, controlPage, 0, 0, 0, 0, 0, byte(len(answer)), 0}, In: answer})
	if err != nil {
		return 0, 0
	}
	be := binary.BigEndian
	isLong, length := answer[4]&1 != 0, min(int(be.Uint16(answer[6:])), n-8)
	var blocks uint64
	switch {
	case isLong && length >= 16:
		blocks, sector = be.Uint64(answer[8:]), int(be.Uint32(answer[20:]))
	case !isLong && length >= 8 && be.Uint32(answer[8:]) != 1<<32-1:
		blocks, sector = uint64(be.Uint32(answer[8:])), int(be.Uint32(answer[12:])&0xffffff)
	}
	if (sector != 512 && sector != 4096) || blocks > 1<<48 {
		return 0, 0
	}
	return blocks * uint64(sector), sector
}
