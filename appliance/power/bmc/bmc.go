// Package bmc switches machines on and off and opens their consoles: by the drivers that Methods lists.
//
// It talks to the one address that it is given. Whether that address may be dialled, and whether the
// machine may be switched, is the caller's decision.
package bmc

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"
)

// Dialer connects to an IP address and port over "tcp" or "udp". A nil Dialer connects from this host.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

func (d Dialer) dial(ctx context.Context, network string, to netip.AddrPort) (net.Conn, error) {
	if d == nil {
		return new(net.Dialer).DialContext(ctx, network, to.String())
	}
	return d(ctx, network, to.String())
}

// Target is a BMC and the account to use there.
type Target struct {
	Protocol string // of a Method, or "" to try Redfish and then IPMI
	Addr     netip.Addr
	Port     int // 0 means the Method's
	// Broadcasts take the place of Addr for a Method without a host.
	Broadcasts []netip.Addr
	// Dial opens every connection to the target.
	Dial Dialer
	// InProcess, if set, carries Redfish requests to a simulated BMC in place of TLS connections.
	InProcess http.RoundTripper
	// IsStale, if set, reports whether an IPMI session may lose the console to a new one.
	IsStale func(bmc netip.AddrPort, session uint32) bool

	User, Password string
	// OtherPassword is the account's previous or next password. It is only kept out of messages.
	OtherPassword string

	// Pin is Status.Pin from an earlier contact. Without one, any certificate is accepted.
	Pin string

	// System is the path of the machine's ComputerSystem, if its address names one.
	System string
	// Otherwise these choose the machine if the BMC manages several.
	UUID, Serial string
	MACs         []string

	// A webhook's receiver is told these too. Host is the name that Addr was resolved from.
	Host, Path             string
	MachineID, MachineName string

	// SharedIDs are the machine's IDs that other machines have too. UniqueSerial says that Serial alone has identified
	// the machine at this BMC before. Both matter only if one of several systems cannot be read.
	SharedIDs    []string
	UniqueSerial bool
}

// Status is what a BMC says about its machine. What it does not say is empty.
type Status struct {
	On       bool // also while the machine is on its way up or down
	Protocol string
	Pin      string   // SHA-256 of the certificate's public key, in hex; only over TLS
	UUID     string   // compare it with fleet.SameUUID
	Serials  []string // the system's first, then any others that its firmware may give as the system's
	// SharedSerial says that another machine of this BMC has the first of them too, as the nodes of a blade do.
	SharedSerial bool
	Model        string
	Health       string // as Redfish has it: OK, Warning or Critical
	BIOSVersion  string
	manager      string // the link to the BMC's own resource

	Stopping bool   // it is on its way down
	Undone   *Error // why the last action, which the BMC had accepted, has failed after all
}

// Action is a change of power.
type Action string

// There is no action for a cycle: Off, NetbootOnce and On is the order that works with every vendor.
const (
	On      Action = "on"
	SoftOff Action = "soft-off" // asks the operating system, which may not react
	Off     Action = "off"
)

func (a Action) phrase() string {
	if a == SoftOff {
		return "shut down the machine"
	}
	return "power the machine " + string(a)
}

// BootMode is how a machine's firmware is known to boot.
type BootMode string

// The known modes have the names that Redfish gives them.
const (
	ModeUnknown BootMode = ""
	ModeUEFI    BootMode = "UEFI"
	ModeBIOS    BootMode = "Legacy"
)

// Driver is a session with one machine's BMC. It is safe for concurrent use and sends one request at a time.
// Its errors are an *Error, or the context's.
type Driver interface {
	Status(ctx context.Context) (Status, error)
	// MACs lists the machine's network cards, as far as the BMC knows them. That takes several requests.
	MACs(ctx context.Context) ([]string, error)
	// Check says, without switching anything, what speaks against SoftOff or Off: a firmware or BIOS job, or KindNoShutdown.
	Check(ctx context.Context, action Action) error
	// Power returns when the BMC has accepted the action; Status shows when it is done.
	// It does nothing to a machine that is already in that state. The caller repeats it if the error MayPass.
	Power(ctx context.Context, action Action) error
	// NetbootOnce makes the next start a network boot, and reads the setting back.
	// Call it while the machine is off.
	NetbootOnce(ctx context.Context, mode BootMode) error
	// Identify switches the light that shows where the machine is.
	Identify(ctx context.Context, on bool) error
	// Close logs out. BMCs have few sessions, so it has to be called.
	Close() error
}

// patience says how long a BMC is waited for.
type patience struct {
	contact time.Duration // for the first sign of life, per protocol
	answer  time.Duration // for each answer of a BMC that is alive
	pause   time.Duration // before a request is repeated
}

func usualPatience() patience {
	return patience{contact: 8 * time.Second, answer: 45 * time.Second, pause: 2 * time.Second}
}

// Open logs in. The context bounds only the login.
func Open(ctx context.Context, t Target) (Driver, error) {
	return open(ctx, t, usualPatience())
}

func open(ctx context.Context, t Target, p patience) (Driver, error) {
	if err := t.check(); err != nil {
		return nil, err
	}
	return t.method().open(ctx, t, p)
}

// openUnnamed tries Redfish, and then IPMI.
func openUnnamed(ctx context.Context, t Target, p patience) (Driver, error) {
	redfish, noRedfish := openRedfish(ctx, t, p)
	if noRedfish == nil {
		return redfish, nil
	}
	// With a pin there is no falling back: whoever took over the address could avoid the check that way.
	if t.Pin != "" || KindOf(noRedfish) != KindUnreachable {
		return nil, noRedfish
	}
	d, err := openIPMI(ctx, t, p)
	switch {
	case err == nil:
		return d, nil
	case !t.fitsIPMI(): // the account is not meant for IPMI
		return nil, noRedfish
	case KindOf(err) == KindUnreachable:
		return nil, &Error{Kind: KindUnreachable, Text: noRedfish.Error() + " or IPMI", Hint: hintUnreachable}
	}
	return nil, err
}

func (t Target) method() Method {
	if m, ok := methodFor(t.Protocol); ok {
		return m
	}
	return unnamedMethod()
}

func (t Target) check() error {
	m := t.method()
	isHost := t.Addr.IsValid() && !t.Addr.IsUnspecified() && !t.Addr.IsMulticast()
	switch {
	case (!isHost && !m.Broadcast) || t.Port < 0 || t.Port > 65535:
		return &Error{Kind: KindRefused, Text: "the BMC address is invalid", Hint: "Correct the BMC address."}
	case t.Protocol != m.Protocol:
		return &Error{Kind: KindRefused, Text: fmt.Sprintf("unknown BMC protocol %q", t.Protocol), Hint: "Correct the BMC address."}
	case t.User == "" && m.Sessions:
		return &Error{Kind: KindPassword, Text: "no BMC username is set", Hint: "Set a username and password for this BMC or its network."}
	}
	return nil
}

// port is the target's own, or else the protocol's usual one.
func (t Target) port(protocol string) uint16 {
	m, _ := methodFor(protocol)
	return cmp.Or(uint16(t.Port), m.Port)
}

func (t Target) addrPort(protocol string) netip.AddrPort {
	return netip.AddrPortFrom(t.Addr.Unmap(), t.port(protocol))
}
