package relay

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
)

// Nodes of different versions exchange these calls. Each is a POST with a request as its body.
//
//	dial    upgrades the connection. A frame with the outcome of the dial follows, and then frames of data in both
//	        directions. For UDP, each frame is one datagram.
//	lookup  resolves the host name of a machine's BMC
//	greet   sends a discovery's probe, which has no credentials
//	leases  lists the leased addresses of a BMC network
//	reach   says whether the node has a route to an address, and which of its boot ports is nearest
//

// Prefix begins the paths of the relay's calls.
const Prefix = "/x/relay/"

const (
	upgradeProtocol = "lpmos-relay/1"

	maxRequest  = 4 << 10
	maxReply    = 1 << 20
	maxFrame    = 16 << 10
	maxDatagram = 4 << 10 // IPMI needs a tenth of it

	// answerTimeout is for a node to accept a dial. It is shorter than the drivers' first timeout, so that a node
	// which does not answer is not mistaken for a silent BMC.
	answerTimeout = 6 * time.Second
	callTimeout   = 30 * time.Second
)

// Purpose says which of a node's guards applies to a dial.
type Purpose string

// The purposes.
const (
	ForBMC       Purpose = "bmc"       // an address in a BMC network
	ForWake      Purpose = "wake"      // the broadcast address of a network that the node serves
	ForDiscovery Purpose = "discovery" // a host that has answered the node's own probe
)

type request struct {
	// Index is that of the caller's state. A node that lags waits for it before it refuses anything.
	Index uint64 `json:"index"`

	Purpose   Purpose        `json:"purpose,omitempty"`
	Network   string         `json:"network,omitempty"` // tcp or udp
	To        netip.AddrPort `json:"to,omitzero"`
	Subnet    netip.Prefix   `json:"subnet,omitzero"`
	MachineID string         `json:"machine_id,omitempty"`
}

type reply struct {
	Addrs   []netip.Addr `json:"addrs,omitempty"`
	Found   bool         `json:"found,omitempty"` // a BMC, or a route
	Says    string       `json:"says,omitempty"`
	Pin     string       `json:"pin,omitempty"`
	BootURL string       `json:"boot_url,omitempty"`

	Claims   bmc.Claims `json:"claims,omitzero"`
	LeasedTo string     `json:"leased_to,omitempty"`
}

// The outcomes of a dial.
const (
	dialConnected = "connected"
	dialTimedOut  = "timeout"
	dialFailed    = "failed"
)

var dialErrors = map[string]error{
	"refused":             syscall.ECONNREFUSED,
	"host unreachable":    syscall.EHOSTUNREACH,
	"network unreachable": syscall.ENETUNREACH,
}

func outcomeOf(err error) string {
	if err == nil {
		return dialConnected
	}
	for outcome, known := range dialErrors {
		if errors.Is(err, known) {
			return outcome
		}
	}
	failure, isNetError := errors.AsType[net.Error](err)
	if isNetError && failure.Timeout() {
		return dialTimedOut
	}
	return dialFailed
}

// errorOf undoes outcomeOf, so that drivers word a relayed failure like a direct one.
func errorOf(outcome string) error {
	switch {
	case outcome == dialConnected:
		return nil
	case outcome == dialTimedOut:
		return os.ErrDeadlineExceeded
	case dialErrors[outcome] != nil:
		return dialErrors[outcome]
	}
	return errors.New("the connection failed")
}

var errFrameTooLarge = errors.New("a relayed frame is too large")

// writeFrame sends the length in two bytes, and then the data.
func writeFrame(w io.Writer, data []byte) error {
	if len(data) > maxFrame {
		return errFrameTooLarge
	}
	frame := binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(data)), uint16(len(data)))
	_, err := w.Write(append(frame, data...))
	return err
}

func readFrame(r io.Reader) ([]byte, error) {
	var header [2]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint16(header[:])
	if length > maxFrame {
		return nil, errFrameTooLarge
	}
	data := make([]byte, length)
	_, err := io.ReadFull(r, data)
	return data, err
}
