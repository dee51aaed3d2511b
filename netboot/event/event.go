// Package event has the boot events: what each machine did on the network, and the bounded log that
// keeps them in memory. Nodes exchange events as JSON, so field names and values must not change.
package event

import (
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// Kind is the source of an event.
type Kind string

// The kinds.
const (
	KindDHCP   Kind = "dhcp"
	KindTFTP   Kind = "tftp"
	KindHTTP   Kind = "http"
	KindScript Kind = "script"
	KindRouter Kind = "router" // a router solicitation was answered
	KindAlarm  Kind = "alarm"  // it acts as a DHCP server
	KindStall  Kind = "stall"  // it stalled or resumed
)

// Step is a machine's progress from its first DISCOVER to the agent.
type Step string

// The steps.
const (
	StepDiscover  Step = "discover"  // asked for an address, and there was none for it
	StepOffer     Step = "offer"     // was offered one
	StepAck       Step = "ack"       // was leased one
	StepRefused   Step = "refused"   // was told that its address is not its own
	StepElsewhere Step = "elsewhere" // took the offer of another DHCP server
	StepBeside    Step = "beside"    // took the main DHCP server's offer (mode proxy)
	StepProxy     Step = "proxy"     // was told what to boot, and gets its address from another server
	StepProxyAck  Step = "proxy-ack" // came to port 4011 for it
	StepHello     Step = "hello"     // started a TLS handshake
	StepAsked     Step = "asked"     // asked for a file
	StepServed    Step = "served"    // has all of it
	StepStopped   Step = "stopped"   // got a part of it
	StepMissing   Step = "missing"   // asked for one that is not here
	StepScript    Step = "script"    // was told what to do
	StepNAT       Step = "nat"       // its request came from a translated address
	StepStalled   Step = "stalled"   // stopped making progress
	StepGoesOn    Step = "goes-on"   // resumed
)

// Event is one thing that a machine did on the network: a sentence for people, and fields for
// programs.
type Event struct {
	At   time.Time  `json:"at"`
	MAC  string     `json:"mac"`
	Kind Kind       `json:"kind"`
	Text string     `json:"text"` // "was offered 10.77.0.101 and the boot file snponly.efi"
	Addr netip.Addr `json:"addr,omitzero"`

	Step     Step       `json:"step,omitempty"`
	Stage    pxe.Stage  `json:"stage,omitempty"`    // of its boot, as DHCP or the script shows it
	Platform string     `json:"platform,omitempty"` // "bios" or "uefi", as it says itself
	UUID     string     `json:"uuid,omitempty"`
	Firmware string     `json:"firmware,omitempty"` // its name, if there is no loader for it
	File     string     `json:"file,omitempty"`     // that it was told to load, or asked for
	Bytes    int64      `json:"bytes,omitempty"`    // received so far
	Size     int64      `json:"size,omitempty"`     // of the file
	Block    int        `json:"block,omitempty"`    // TFTP block size
	End      End        `json:"end,omitempty"`      // why it has not got what it asked for
	Server   netip.Addr `json:"server,omitzero"`    // the other DHCP server
	Action   pxe.Action `json:"action,omitempty"`   // of a script
	Memory   int        `json:"memory,omitempty"`   // size of its first module in MB, if known
	Stall    string     `json:"stall,omitempty"`    // its id
	Hint     string     `json:"hint,omitempty"`     // what to do about a stall or a dropped request
	Stranger bool       `json:"stranger,omitempty"` // a dropped request of an unknown client; see maxStrangers
	Window   int        `json:"-"`                  // TFTP window size; not sent to peers
}

// End says why a machine has not got what it asked for.
type End string

// The ends.
const (
	EndNoAddress End = "no address" // none is left
	EndNoLoader  End = "no loader"  // none runs on its architecture
	EndHungUp    End = "hung up"    // it ended the transfer itself
	EndSilent    End = "silent"     // it stopped acknowledging
	EndUnheard   End = "unheard"    // it never acknowledged anything
	EndByNode    End = "by node"    // the node could not read or send, or ended the transfer itself

	EndWrongInterface End = "wrong interface" // its relay sent the request to an interface that does not serve it
	EndNotOverIPv6    End = "not over IPv6"   // what it is to boot needs GRUB, which has no network there
)

// NoneSuffix follows pxe.LoaderNone in Event.File. Peers match on it, so it must not change.
const NoneSuffix = ", which is none"
