package diskcmd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// ATACommand is a command that reads whole sectors or has no data.
type ATACommand struct {
	Command  byte
	Feature  uint16
	Count    uint16 // set from In, if there is data
	LBA      uint64
	Device   byte
	Extended bool   // a 48-bit command
	In       []byte // filled by the disk; a multiple of 512 bytes
	// Registers asks for the ATAResult (CK_COND).
	Registers bool
	Timeout   time.Duration // 0: DefaultTimeout
}

// ATAResult holds a disk's registers after a command.
type ATAResult struct {
	Status, Error, Device byte
	Count                 uint16
	LBA                   uint64
	// Partial says that the upper half of Count or LBA is not zero and is missing here: the fixed
	// format of sense data has no room for it.
	Partial bool
}

// ATAError is a disk's refusal of an ATA command.
type ATAError struct{ Registers ATAResult }

func (e *ATAError) Error() string {
	return fmt.Sprintf("ATA status 0x%02x, error 0x%02x", e.Registers.Status, e.Registers.Error)
}

// ErrNoRegisters means that a command was not refused, but its result is not known. RAID controllers
// and USB bridges do that.
var ErrNoRegisters = errors.New("the controller does not return the disk's ATA registers")

// ATAPassThrough is the opcode of the SCSI command that carries an ATA command.
const ATAPassThrough = 0x85

// SendATA sends an ATA command inside a SCSI command. A refusal is an *ATAError if the registers came
// with it, and a *SCSIError if not.
func SendATA(d SCSI, c ATACommand) (ATAResult, error) {
	const failed = 0x21 // the status bits ERR and DF
	_, err := d.Send(SCSICommand{CDB: c.cdb(), In: c.In, Timeout: c.Timeout})
	var answer *SCSIError
	switch {
	case err == nil && c.Registers:
		return ATAResult{}, ErrNoRegisters
	case err == nil:
		return ATAResult{}, nil
	case !errors.As(err, &answer) || answer.Lost() || answer.Sense.ATA == nil:
		return ATAResult{}, err
	}
	registers := *answer.Sense.ATA
	if registers.Status&failed != 0 {
		return registers, &ATAError{Registers: registers}
	}
	if answer.Sense.Key > KeyRecovered {
		return registers, err
	}
	return registers, nil
}

// cdb is the command as ATA PASS-THROUGH (16).
func (c ATACommand) cdb() []byte {
	const (
		nonData, pioIn = 3 << 1, 4 << 1
		checkCondition = 0x20
		sectorsIn      = 0x0e // from the disk, in sectors, as many as the count says
	)
	protocol, flags := byte(nonData), byte(0)
	if len(c.In) > 0 {
		protocol, flags = pioIn, sectorsIn
		c.Count = uint16(len(c.In) / 512)
	}
	if c.Extended {
		protocol |= 1
	}
	if c.Registers {
		flags |= checkCondition
	}
	return []byte{
		ATAPassThrough, protocol, flags,
		byte(c.Feature >> 8), byte(c.Feature), byte(c.Count >> 8), byte(c.Count),
		byte(c.LBA >> 24), byte(c.LBA), byte(c.LBA >> 32), byte(c.LBA >> 8), byte(c.LBA >> 40), byte(c.LBA >> 16),
		c.Device, c.Command, 0,
	}
}

// ParseATACommand returns the ATA command that SendATA has put into c, for fake disks.
func ParseATACommand(c SCSICommand) (ATACommand, bool) {
	b := c.CDB
	if len(b) != 16 || b[0] != ATAPassThrough {
		return ATACommand{}, false
	}
	return ATACommand{
		Command: b[14], Device: b[13], Extended: b[1]&1 != 0, Registers: b[2]&0x20 != 0, In: c.In, Timeout: c.Timeout,
		Feature: binary.BigEndian.Uint16(b[3:]), Count: binary.BigEndian.Uint16(b[5:]),
		LBA: uint64(b[8]) | uint64(b[10])<<8 | uint64(b[12])<<16 | uint64(b[7])<<24 | uint64(b[9])<<32 | uint64(b[11])<<40,
	}, true
}

// ATAIdentify is the command IDENTIFY DEVICE.
const ATAIdentify = 0xec

// ATAIdentity is the 256 words in which an ATA disk describes itself.
type ATAIdentity [256]uint16

// IdentifyATA fails if the disk is no ATA disk, or if its controller passes no ATA commands on.
func IdentifyATA(d SCSI) (*ATAIdentity, error) {
	data := make([]byte, 512)
	if _, err := SendATA(d, ATACommand{Command: ATAIdentify, In: data}); err != nil {
		return nil, err
	}
	var id ATAIdentity
	for i := range id {
		id[i] = binary.LittleEndian.Uint16(data[2*i:])
	}
	// Some bridges answer "good" to whatever they do not know.
	if id.Model() == "" {
		return nil, errors.New("empty IDENTIFY DEVICE response")
	}
	if hasChecksum := data[510] == 0xa5; hasChecksum && Checksum(data) != 0 {
		return nil, errors.New("checksum mismatch in the IDENTIFY DEVICE response")
	}
	return &id, nil
}

// Checksum is 0 for a sound sector of ATA data that ends in a checksum.
func Checksum(sector []byte) byte {
	var sum byte
	for _, b := range sector {
		sum += b
	}
	return sum
}

// Bit reports whether a bit of a word is set. A disk fills a word that it does not support with ones; that counts as no bits.
func (id *ATAIdentity) Bit(word, bit int) bool { return id[word] != 0xffff && id[word]>>bit&1 != 0 }

// Serial is the disk's serial number. It is untrusted.
func (id *ATAIdentity) Serial() string { return id.text(10, 20) }

// Model is the disk's model. It is untrusted.
func (id *ATAIdentity) Model() string { return id.text(27, 47) }

func (id *ATAIdentity) text(from, to int) string {
	var text []byte
	for _, word := range id[from:to] {
		text = binary.BigEndian.AppendUint16(text, word)
	}
	return unpadded(text)
}
