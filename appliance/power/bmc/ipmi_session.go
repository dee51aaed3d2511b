package bmc

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/protocol"
	"github.com/bougou/go-ipmi/pkg/rmcpplus"
	"github.com/bougou/go-ipmi/pkg/types"
)

// goodbye is how long the end of a session is waited for. The BMC drops an idle one anyway.
const goodbye = 2 * time.Second

// ipmiSession is one RMCP+ session on a socket of its own.
type ipmiSession struct {
	*client.Client
	socket *ipmiSocket
}

// login opens a session with cipher suite 17, or else 3. It does not ask for the BMC's suites: the answer is
// often missing or wrong.
func login(ctx context.Context, t Target, p patience, role types.PrivilegeLevel) (*ipmiSession, error) {
	try := func(suite types.CipherSuiteID, wait time.Duration) (*ipmiSession, error) {
		s, err := loginWith(ctx, t, p, suite, role, wait)
		return s, explainIPMI(ctx, "open a session", err)
	}
	s, first := try(types.CipherSuiteID17, p.contact) // some BMCs ignore a suite that they lack
	silent := errors.Is(first, errSilentLogin)
	refused := KindOf(first) == KindRefused && !errors.Is(first, errHasKg)
	if !silent && !refused {
		return s, first
	}
	s, err := try(types.CipherSuiteID3, p.answer)
	if silent && KindOf(err) == KindRefused && !errors.Is(err, errHasKg) { // it may only be slow
		return try(types.CipherSuiteID17, p.answer)
	}
	return s, err
}

var (
	errSilentLogin = &Error{Kind: KindUnreachable, Text: "the BMC did not respond to the IPMI login",
		Hint: "Check that the BMC supports IPMI 2.0 with cipher suite 17 or 3. Restarting the BMC often helps."}
	errHasKg = &Error{Kind: KindRefused, Text: "the BMC accepted the password but also requires an IPMI encryption key (Kg), which is not supported",
		Hint: "Set the key to all zeros in the BMC settings, or use Redfish.", Lasting: true}
	errOtherKey = &Error{Kind: KindRefused, Text: "the BMC accepted the password but derived a different session key",
		Hint: "If the BMC has an IPMI encryption key (Kg), set the key to all zeros. Otherwise, use Redfish."}
)

// loginWith does the steps of go-ipmi's Connect itself, and waits so long for each. Connect tries a refused
// password with each cipher suite, hides why it failed, and starts a keepalive that would read a console's packets.
func loginWith(ctx context.Context, t Target, p patience, suite types.CipherSuiteID, role types.PrivilegeLevel, wait time.Duration) (*ipmiSession, error) {
	addr := t.addrPort(IPMI)
	c, err := client.NewClient(addr.Addr().String(), int(addr.Port()), t.User, t.Password)
	if err != nil {
		return nil, err
	}
	conn, err := t.Dial.dial(ctx, "udp", addr)
	if err != nil {
		return nil, errNoIPMI()
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	capabilities, ok := askCapabilities(conn, p.contact)
	if !ok {
		_ = conn.Close()
		return nil, errNoIPMI()
	}

	s := &ipmiSession{Client: c, socket: &ipmiSocket{Conn: conn, client: c, role: role}}
	s.WithUDPProxy(s.socket).WithCipherSuiteID(suite).WithMaxPrivilegeLevel(role)
	eachTry := min(p.contact, wait/2)
	s.WithTimeout(eachTry).WithRetry(int(wait/eachTry) - 1)
	if err := s.handshake(ctx, suite); err != nil {
		_ = conn.Close()
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return nil, errSilentLogin
		case errors.Is(err, errOtherKey) && announcesKg(capabilities): // alone, the announcement is not reliable
			return nil, errHasKg
		}
		return nil, err
	}
	s.WithTimeout(p.contact).WithRetry(int(p.answer / p.contact))
	if _, err := s.SetSessionPrivilegeLevel(ctx, role); err != nil {
		s.logout()
		return nil, err
	}
	return s, nil
}

// announcesKg reads the answer to askCapabilities, by table 22-15 of the IPMI 2.0 specification.
func announcesKg(packet []byte) bool {
	const atCode, atStatus, kgIsSet = 20, 23, 0x20
	return len(packet) > atStatus && packet[atCode] == 0 && packet[atStatus]&kgIsSet != 0
}

// askCapabilities sends the request that begins every IPMI conversation, and waits for any answer.
func askCapabilities(conn net.Conn, wait time.Duration) (answer []byte, ok bool) {
	request := []byte{
		0x06, 0x00, 0xff, 0x07, // RMCP
		0, 0, 0, 0, 0, 0, 0, 0, 0, 9, // IPMI 1.5, no session, 9 bytes
		0x20, 0x18, 0xc8, 0x81, 0x00, 0x38, 0x8e, 0x04, 0xb5, // Get Channel Authentication Capabilities
	}
	const tries = 4
	for range tries {
		_ = conn.SetReadDeadline(time.Now().Add(wait / tries))
		if _, err := conn.Write(request); err != nil {
			return nil, false
		}
		answer = make([]byte, 512)
		if n, err := conn.Read(answer); !errors.Is(err, os.ErrDeadlineExceeded) {
			return answer[:n], err == nil
		}
	}
	return nil, false
}

func (s *ipmiSession) handshake(ctx context.Context, suite types.CipherSuiteID) error {
	opened, err := s.OpenSession(ctx)
	if opened != nil && namesOtherAlgorithms(opened, suite) { // go-ipmi's own error for this has no type
		return types.NewRmcpStatusError(types.RmcpStatusCodeNoCipherSuiteMatch)
	}
	if err != nil {
		return err
	}
	if _, err := s.RAKPMessage1(ctx); err != nil {
		if errors.Is(err, client.ErrRAKPAuthentication) {
			s.abandon(ctx, opened.ManagedSystemSessionID)
		}
		return err
	}
	_, err = s.RAKPMessage3(ctx)
	if errors.Is(err, client.ErrRAKPAuthentication) { // the step before has shown that the password is right
		s.abandon(ctx, opened.ManagedSystemSessionID)
		return errOtherKey
	}
	return err
}

func namesOtherAlgorithms(opened *rmcpplus.OpenSessionResponse, suite types.CipherSuiteID) bool {
	if opened.RmcpStatusCode != types.RmcpStatusCodeNoErrors {
		return false
	}
	auth, integrity, crypt, _ := types.GetCipherSuiteAlgorithms(suite)
	return types.AuthAlg(opened.AuthAlg) != auth || types.IntegrityAlg(opened.IntegrityAlg) != integrity || types.CryptAlg(opened.CryptAlg) != crypt
}

// abandon frees a half-open session, which would take up one of the BMC's few for a minute.
func (s *ipmiSession) abandon(ctx context.Context, id uint32) {
	giveUp := &rmcpplus.RAKPMessage3{RmcpStatusCode: types.RmcpStatusCodeInvalidIntegrityCheckValue, ManagedSystemSessionID: id}
	_ = s.WithTimeout(goodbye).WithRetry(0).Exchange(ctx, giveUp, &rmcpplus.RAKPMessage4{})
}

func (s *ipmiSession) logout() {
	ctx, cancel := context.WithTimeout(context.Background(), goodbye)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = s.socket.Close() })
	_ = s.Close(ctx)
}

// ipmiSocket lets through only packets of the type that answers the last request.
// go-ipmi would take a late or doubled answer for that of the next step of the login.
type ipmiSocket struct {
	net.Conn
	client  *client.Client
	role    types.PrivilegeLevel
	awaited types.PayloadType
}

// Dial hands the socket to go-ipmi.
func (s *ipmiSocket) Dial(_, _ string) (net.Conn, error) { return s, nil }

func (s *ipmiSocket) Write(packet []byte) (int, error) {
	s.awaited, _ = payloadType(packet)
	if s.awaited == types.PayloadTypeRmcpOpenSessionRequest {
		// go-ipmi asks for "the highest role" here and names the role only in the next step. Some BMCs
		// compute the keys with this one, and the password then seems wrong.
		const atRole = 17
		packet = slices.Clone(packet)
		packet[atRole] = byte(s.role)
	}
	if s.awaited != types.PayloadTypeIPMI {
		s.awaited++ // the messages of the login are numbered in order
	}
	return s.Conn.Write(packet)
}

func (s *ipmiSocket) Read(packet []byte) (int, error) {
	for {
		n, err := s.Conn.Read(packet)
		if err != nil || s.holds(packet[:n], s.awaited) {
			return n, err
		}
	}
}

// holds reports whether a packet has a payload of this type that is safe to hand to go-ipmi.
// If a damaged one made it panic, that would end the node.
func (s *ipmiSocket) holds(packet []byte, want types.PayloadType) (safe bool) {
	if kind, ok := payloadType(packet); !ok || kind != want {
		return false
	}
	defer func() { safe = recover() == nil }()
	_ = s.client.ParseRmcpResponse(context.Background(), slices.Clip(packet), types.Command{}, &client.CommandRawResponse{})
	return true
}

// payloadType returns the type of a well-formed RMCP+ packet.
func payloadType(packet []byte) (types.PayloadType, bool) {
	if len(packet) < 16 || packet[3] != 0x07 || types.AuthType(packet[4]) != types.AuthTypeRMCPPlus {
		return 0, false
	}
	_, _, kind, _, _, ok := protocol.ParseRMCPPlusHeader(packet)
	return types.PayloadType(kind), ok
}

func errNoIPMI() error {
	return &Error{Kind: KindUnreachable, Text: "the BMC is not responding over IPMI", Hint: hintUnreachable + " IPMI over LAN must be enabled on the BMC."}
}
