// Package netboot boots machines: it answers DHCP (as the network's server or as a proxyDHCP), serves
// boot loaders over TFTP and HTTP, and generates the script that starts the agent or boots the
// machine's own disk. BOOTING.md walks through one boot.
//
// The package knows nothing of tasks and approvals: it asks a Fleet what a
// machine should boot and tells it when the machine has taken the answer.
package netboot

import (
	"context"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// Fleet is what netboot needs from the rest of the node. The methods are called for every packet, so
// they must answer from memory and be safe for concurrent use.
type Fleet interface {
	// Decide says what the machine should boot. It must not write: a packet may not cost a log entry.
	Decide(ctx context.Context, m Machine) Decision

	// BootServed reports that the machine has fetched the script of d. It may
	// write. An error is logged and the script is served anyway.
	BootServed(ctx context.Context, m Machine, d Decision) error

	// Address is the permanent address of a known machine's card (MAC in lower case, with colons).
	Address(mac string) (netip.Addr, bool)

	// Taken reports whether addr belongs to a known machine.
	Taken(addr netip.Addr) bool
}

// Decision is the fleet's answer.
type Decision struct {
	Action      pxe.Action
	MachineID   string
	Name        string       // shown on the machine's console; may be empty
	Reason      string       // half a sentence for the console and the timeline: "no task is waiting"
	LocalDrive  int          // BIOS drive that BootLocal boots, counted from 0
	OtherDrives []int        // tried in turn if that one does not boot
	SecureBoot  bool         // the machine's agent said that Secure Boot is on
	ReportedAt  time.Time    // when its agent last reported; zero if never
	StoppedAt   time.Time    // when LPMOS last powered it off; zero if never
	BootRequest *BootRequest // for BootProfile
	Counted     bool         // the fleet counts how often the machine netboots; else netboot does

	Loader    bootloader.UEFILoader // what an operator has set for the machine, if anything
	Learned   bootloader.Learned
	Keeps2019 bool // it booted its disk through the 2019 iPXE before an upgrade, and goes on doing so
}

func (d Decision) loaderFacts() bootloader.Facts {
	return bootloader.Facts{Action: d.Action, SecureBoot: d.SecureBoot, ReportedAt: d.ReportedAt, StoppedAt: d.StoppedAt,
		Loader: d.Loader, Learned: d.Learned, Keeps2019: d.Keeps2019}
}
