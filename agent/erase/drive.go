package erase

import (
	"io"

	"github.com/lpmos/lpmos/agent/wire"
)

// Drive is a disk as something that can erase itself.
type Drive struct {
	// Offer is what it said when it was opened.
	Offer wire.EraseOffer
	// Sanitizing says that a sanitize was running then.
	Sanitizing bool
	// StatusAborted says that an ATA disk's last sanitize has failed, or that its controller blocks them all.
	// Only in the first case does it refuse reads too.
	StatusAborted bool

	protocol
	port any // the commands go there
}

// protocol is NVMe, ATA or SCSI.
type protocol interface {
	// start issues a command of the offer. A format returns when it is done, and a sanitize at once.
	start(wire.EraseCommand) error
	// status asks about the running or the last sanitize.
	status() (sanitizeStatus, error)
}

type sanitizeState int

const (
	sanitizeNever sanitizeState = iota
	sanitizeRunning
	sanitizeDone // perhaps years ago
	sanitizeFailed
)

type sanitizeStatus struct {
	state sanitizeState
	part  float64 // from 0 to 1, while it runs
	raw   string
}

// partOf converts a progress as all three protocols count it.
func partOf(progress uint16) float64 { return float64(progress) / (1 << 16) }

// Close closes what the drive was opened on, if that can be closed.
func (d *Drive) Close() error {
	if closer, ok := d.port.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}

func isSanitize(c wire.EraseCommand) bool { return c.Method() == wire.ErasePurge }

// NeedsDrive reports whether a Disk with this command needs its Drive.
func NeedsDrive(c wire.EraseCommand) bool { return c.IsDisksOwn() }

// Knows reports whether this agent can carry out the command.
func Knows(c wire.EraseCommand) bool {
	return c == wire.CommandSignatures || c == wire.CommandOverwrite || NeedsDrive(c)
}

func (d *Drive) offerIf(offered bool, c wire.EraseCommand) {
	if offered {
		d.Offer.Commands = append(d.Offer.Commands, c)
	}
}
