package erase

import (
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/wire"
)

// ACS-3's numbers, as hdparm has them.
const (
	ataSanitize = 0xb4

	ataFeatureStatus    = 0x00
	ataFeatureCrypto    = 0x11
	ataFeatureBlock     = 0x12
	ataFeatureOverwrite = 0x14

	// Each command needs its key in the place of an address.
	ataKeyCrypto    = 0x43727970   // "Cryp"
	ataKeyBlock     = 0x426b4572   // "BkEr"
	ataKeyOverwrite = 0x4f57 << 32 // "OW", and the pattern 0

	// In the count of a status.
	ataDone    = 1 << 15
	ataRunning = 1 << 14
	ataFrozen  = 1 << 13

	ataWordTrusted  = 48
	ataWordSanitize = 59
	ataWordSecurity = 128
)

type ata struct {
	port diskcmd.SCSI
	id   *diskcmd.ATAIdentity
}

// OpenATA asks a SATA disk what it offers. It changes nothing.
func OpenATA(port diskcmd.SCSI) (*Drive, error) {
	id, err := diskcmd.IdentifyATA(port)
	if err != nil {
		return nil, err
	}
	a := ata{port, id}
	d := &Drive{protocol: a, port: port}
	d.Offer.TCG = id.Bit(ataWordTrusted, 14) && id.Bit(ataWordTrusted, 0) && diskcmd.SCSILockedByTCG(port)
	d.Offer.Locked = d.Offer.TCG || (id.Bit(ataWordSecurity, 0) && id.Bit(ataWordSecurity, 2))
	if !id.Bit(ataWordSanitize, 12) {
		return d, nil
	}
	registers, err := a.send(ataFeatureStatus, 0, 0)
	status, err := ataStatus(registers, err)
	if err != nil {
		return d, nil // a sanitize that cannot be followed is not offered
	}
	d.Offer.Frozen = registers.Count&ataFrozen != 0
	d.Sanitizing, d.StatusAborted = status.state == sanitizeRunning, status.state == sanitizeFailed
	d.offerIf(id.Bit(ataWordSanitize, 14), wire.CommandSanitizeOverwrite)
	d.offerIf(id.Bit(ataWordSanitize, 15), wire.CommandSanitizeBlock)
	d.offerIf(id.Bit(ataWordSanitize, 13), wire.CommandSanitizeCrypto)
	return d, nil
}

// HiddenSectors asks an ATA disk for its real size. Other disks hide none in that way.
func (d *Drive) HiddenSectors() diskcmd.HiddenSectors {
	a, isATA := d.protocol.(ata)
	if !isATA {
		return diskcmd.HiddenSectors{}
	}
	return diskcmd.AskHiddenSectors(a.port, a.id)
}

func (a ata) send(feature, count uint16, key uint64) (diskcmd.ATAResult, error) {
	const byAddress = 0x40
	return diskcmd.SendATA(a.port, diskcmd.ATACommand{
		Command: ataSanitize, Feature: feature, Count: count, LBA: key, Device: byAddress, Extended: true, Registers: true,
	})
}

func (a ata) start(c wire.EraseCommand) (err error) {
	const onePass = 1 // 0 would mean sixteen
	switch c {
	case wire.CommandSanitizeBlock:
		_, err = a.send(ataFeatureBlock, 0, ataKeyBlock)
	case wire.CommandSanitizeOverwrite:
		_, err = a.send(ataFeatureOverwrite, onePass, ataKeyOverwrite)
	case wire.CommandSanitizeCrypto:
		_, err = a.send(ataFeatureCrypto, 0, ataKeyCrypto)
	default:
		err = fmt.Errorf("ATA disks do not support %q", c)
	}
	if isAborted(err) { // the bit that says "frozen" is lost in the fixed format of sense data
		return fmt.Errorf("%w (possibly frozen or blocked)", err)
	}
	return err
}

func (a ata) status() (sanitizeStatus, error) { return ataStatus(a.send(ataFeatureStatus, 0, 0)) }

// ataStatus reads the answer to SANITIZE STATUS EXT, which a disk aborts after a sanitize has failed.
func ataStatus(r diskcmd.ATAResult, err error) (sanitizeStatus, error) {
	if isAborted(err) {
		return sanitizeStatus{state: sanitizeFailed, raw: err.Error()}, nil
	}
	if err != nil {
		return sanitizeStatus{}, err
	}
	const notRunning = 0xffff
	progress := uint16(r.LBA)
	s := sanitizeStatus{raw: fmt.Sprintf("ATA count 0x%04x, progress 0x%04x", r.Count, progress)}
	// Some controllers drop the half of the count that has the state. The progress tells enough.
	switch {
	case r.Count&ataRunning != 0, r.Partial && progress != notRunning:
		s.state, s.part = sanitizeRunning, partOf(progress)
	case r.Count&ataDone != 0, r.Partial:
		s.state = sanitizeDone
	}
	return s, nil
}

// isAborted reports whether the disk itself has refused. Linux passes that on with or without registers.
func isAborted(err error) bool {
	var withRegisters *diskcmd.ATAError
	var without *diskcmd.SCSIError
	if errors.As(err, &without) {
		return !without.Lost() && without.Sense.Key == diskcmd.KeyAborted && without.Sense.ASC == 0
	}
	return errors.As(err, &withRegisters)
}
