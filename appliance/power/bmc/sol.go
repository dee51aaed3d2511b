package bmc

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/app"
	payload "github.com/bougou/go-ipmi/pkg/command/transport"
	"github.com/bougou/go-ipmi/pkg/protocol"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/lpmos/lpmos/agent/plain"
)

// From sections 15.9 and 24.1 of the IPMI 2.0 specification.
const (
	solHeader       = 4
	solSequences    = 15 // 1 to 15; a packet with 0 only acknowledges
	solDeactivating = 0x10

	codeAlreadyActive = 0x80
	codeDisabled      = 0x81
)

// console is a serial-over-LAN stream. go-ipmi's own ends when the BMC drops a character,
// polls ten times a second, and splits an arrow key into three packets.
type console struct {
	session  *ipmiSession
	patience patience
	socket   net.Conn
	maxKeys  int // per packet

	open  context.Context // its cause says why the console ended
	end   context.CancelCauseFunc
	ended chan struct{} // closed after the logout

	received solReceiver
	lastAck  time.Time
	output   chan []byte
	unread   []byte
	acks     chan types.SOLPayloadPacket

	sending sync.Mutex // keeps packets in the order of their session sequence numbers
	typing  sync.Mutex
	keySeq  uint8
}

// OpenConsole connects to the machine's serial port over IPMI, in a session of its own. Redfish has no
// console, so a Redfish BMC is asked for its IPMI port. The context bounds only the login. check
// is given the first session, to see whose BMC it is before a key can reach the machine.
func OpenConsole(ctx context.Context, t Target, check func(Driver) error) (io.ReadWriteCloser, error) {
	return openConsole(ctx, t, usualPatience(), check)
}

func openConsole(ctx context.Context, t Target, p patience, check func(Driver) error) (io.ReadWriteCloser, error) {
	if !t.method().Can.Console {
		return nil, errUnable("open a console")
	}
	err := t.check()
	overRedfish := t.Protocol == Redfish || (t.Protocol == "" && t.Pin != "")
	var system resource
	if err == nil && overRedfish {
		t.Port, system, err = ipmiPort(ctx, t, p, check)
	}
	if err != nil {
		return nil, err
	}
	d, err := openIPMI(ctx, t, p)
	if err != nil {
		return nil, err
	}
	if overRedfish {
		err = checkSameMachine(system, d.identity)
	} else {
		err = check(d)
	}
	if err != nil {
		_ = d.Close()
		return nil, err
	}

	var active payload.ActivatePayloadResponse
	request := &payload.ActivatePayloadRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1, EnableEncryption: true, EnableAuthentication: true}
	err = d.send(ctx, request, &active)
	if code, _ := completionCode(err); code == codeAlreadyActive && endStaleConsole(ctx, d, t) {
		err = d.send(ctx, request, &active)
	}
	if err != nil {
		d.Close()
		switch code, _ := completionCode(err); code {
		case codeAlreadyActive:
			return nil, &Error{Kind: KindBusy, Text: "the BMC console is in use by another session", Hint: "Close the other session, or run ipmitool sol deactivate. Abandoned sessions expire after a minute."}
		case codeDisabled:
			return nil, &Error{Kind: KindRefused, Text: "Serial over LAN is disabled on the BMC", Hint: hintConsole, Lasting: true}
		}
		return nil, explainIPMI(ctx, "open the console", err)
	}

	c := &console{
		session:  d.session,
		patience: p,
		socket:   d.session.socket.Conn,
		maxKeys:  min(max(int(active.InboundPayloadSize)-solHeader, 1), 128),
		ended:    make(chan struct{}),
		output:   make(chan []byte, 1024),
		acks:     make(chan types.SOLPayloadPacket, 64),
	}
	// go-ipmi leaves the deadline of its last request on the socket. This fails only on a closed one, which receive reports.
	_ = c.socket.SetWriteDeadline(time.Time{})
	c.open, c.end = context.WithCancelCause(context.Background())
	go c.run()
	return c, nil
}

// endStaleConsole asks the BMC which session has the console, and reports whether it has taken it from a stale one.
func endStaleConsole(ctx context.Context, d *ipmiDriver, t Target) bool {
	var holder payload.GetPayloadInstanceInfoResponse
	ask := &payload.GetPayloadInstanceInfoRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1}
	if t.IsStale == nil || d.send(ctx, ask, &holder) != nil || !t.IsStale(t.addrPort(IPMI), holder.SessionID) {
		return false
	}
	end := &payload.DeactivatePayloadRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1}
	return d.send(ctx, end, &payload.DeactivatePayloadResponse{}) == nil
}

// SessionOf returns the BMC's ID of the IPMI session in which a packet is sent to it, or 0.
func SessionOf(packet []byte) uint32 {
	id, _, _, _, _, _ := protocol.ParseRMCPPlusHeader(packet)
	return id
}

func (c *console) run() {
	c.end(c.receive())
	close(c.output)
	c.session.logout()
	close(c.ended)
}

// receive handles the BMC's packets until the console ends.
func (c *console) receive() error {
	buffer := make([]byte, 4096)
	heard := time.Now()
	for c.open.Err() == nil {
		c.socket.SetReadDeadline(time.Now().Add(c.patience.contact / 2))
		n, err := c.socket.Read(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) && time.Since(heard) < c.patience.answer {
			c.send(&app.GetDeviceIDRequest{}) // keeps the session, and shows that the BMC is alive
			continue
		}
		if err != nil {
			return errNoIPMI()
		}
		heard = time.Now()

		var packet types.SOLPayloadResponse
		if !c.session.socket.holds(buffer[:n], types.PayloadTypeSOL) || c.session.ParseRmcpResponse(c.open, buffer[:n], types.Command{}, &packet) != nil {
			continue
		}
		if packet.AckedSequenceNumber != 0 && len(c.acks) < cap(c.acks) {
			c.acks <- packet.SOLPayloadPacket
		}
		// While the reader is behind, nothing is acknowledged, and the BMC sends it again.
		if packet.SequenceNumber != 0 && len(c.output) < cap(c.output) {
			c.accept(packet.SequenceNumber, packet.CharacterData)
		}
		if packet.ControlByte&solDeactivating != 0 {
			return &Error{Kind: KindBusy, Text: "the BMC closed the console", Hint: "Another session may have taken over. Open the console again."}
		}
	}
	return nil
}

// accept passes output on and acknowledges it. A repeat right after an acknowledgement has crossed it
// and gets none: with a BMC that answers every packet, the repeats would multiply.
func (c *console) accept(seq uint8, data []byte) {
	if fresh := c.received.fresh(seq, data); len(fresh) > 0 {
		c.output <- fresh
	} else if len(data) > 0 && time.Since(c.lastAck) < 20*time.Millisecond {
		return
	}
	c.lastAck = time.Now()
	c.sendSOL(types.SOLPayloadPacket{AckedSequenceNumber: seq, AcceptedCharacterCount: uint8(len(data))})
}

// solReceiver removes repeats from the BMC's output.
type solReceiver struct {
	seq    uint8
	length int
}

// fresh returns the characters that are new. A repeated packet may have grown.
func (r *solReceiver) fresh(seq uint8, data []byte) []byte {
	if seq%solSequences+1 == r.seq { // a repeat that was overtaken
		return nil
	}
	if seq != r.seq {
		r.seq, r.length = seq, 0
	}
	data = data[min(r.length, len(data)):]
	r.length += len(data)
	return data
}

// send does not wait for an answer. A failure is treated like a lost packet.
func (c *console) send(request types.Request) {
	c.sending.Lock()
	defer c.sending.Unlock()
	if packet, err := c.session.BuildRmcpRequest(c.open, request); err == nil {
		c.socket.Write(packet.Pack())
	}
}

func (c *console) sendSOL(packet types.SOLPayloadPacket) {
	c.send(&types.SOLPayloadRequest{SOLPayloadPacket: packet})
}

func (c *console) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		var ok bool
		if c.unread, ok = <-c.output; !ok {
			return 0, context.Cause(c.open)
		}
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Write types keys. As on a serial cable, those that the machine does not take (it is off, say) are lost.
func (c *console) Write(keys []byte) (int, error) {
	c.typing.Lock()
	defer c.typing.Unlock()
	for sent, refusals := 0, 0; sent < len(keys) && refusals < 5; {
		n, err := c.sendKeys(keys[sent:min(sent+c.maxKeys, len(keys))])
		if err != nil {
			return sent, err
		}
		if n > 0 {
			sent, refusals = sent+n, 0
		} else {
			refusals++
			_ = plain.Sleep(c.open, 50*time.Millisecond) // lets the serial port drain
		}
	}
	return len(keys), nil
}

// sendKeys repeats one packet until the BMC says how much of it was taken.
func (c *console) sendKeys(keys []byte) (int, error) {
	for len(c.acks) > 0 {
		<-c.acks
	}
	c.keySeq = c.keySeq%solSequences + 1
	again, giveUp := time.After(0), time.After(c.patience.answer)
	for {
		select {
		case <-again:
			c.sendSOL(types.SOLPayloadPacket{SequenceNumber: c.keySeq, CharacterData: keys})
			again = time.After(500 * time.Millisecond)
		case ack := <-c.acks:
			if ack.AckedSequenceNumber != c.keySeq {
				continue
			}
			if !ack.NACK && ack.AcceptedCharacterCount == 0 { // taken, but not counted
				return len(keys), nil
			}
			return min(int(ack.AcceptedCharacterCount), len(keys)), nil
		case <-giveUp:
			return 0, errNoIPMI()
		case <-c.open.Done():
			return 0, context.Cause(c.open)
		}
	}
}

func (c *console) Close() error {
	if c.open.Err() == nil { // otherwise the console may be somebody else's by now
		c.end(net.ErrClosed)
		// The answer wakes receive.
		c.send(&payload.DeactivatePayloadRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1})
	}
	<-c.ended
	return nil
}
