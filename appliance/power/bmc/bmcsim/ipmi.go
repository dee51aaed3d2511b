package bmcsim

import (
	"context"
	"encoding/hex"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	ipmi "github.com/bougou/go-ipmi/pkg/bmc"
	"github.com/bougou/go-ipmi/pkg/hal/mock"
	"github.com/bougou/go-ipmi/pkg/handlers"
	"github.com/bougou/go-ipmi/pkg/protocol"
	"github.com/bougou/go-ipmi/pkg/server"
	"github.com/bougou/go-ipmi/pkg/types"
)

func newIPMI(config Config) *ipmi.BMC {
	var guid [16]byte
	uuid, _ := hex.DecodeString(strings.ReplaceAll(config.UUID, "-", ""))
	copy(guid[:], uuid)
	// SMBIOS's byte order
	slices.Reverse(guid[:4])
	slices.Reverse(guid[4:6])
	slices.Reverse(guid[6:8])

	board := mock.New()
	board.SetConsole(serialPort{config.Host})
	b := ipmi.New(ipmi.DeviceInfo{DeviceID: 32, IPMIVersion: 0x02}, guid, board)
	const paramConsoleRole, paramConsoleRetries = 2, 4
	b.SOL.Config().SetParam(paramConsoleRole, []byte{byte(ipmi.PrivilegeLevelOperator)})
	b.SOL.Config().SetParam(paramConsoleRetries, []byte{7, 50}) // 500 ms apart, so that a busy host loses no output
	return b
}

// configureIPMI applies the faults that are settings of go-ipmi's server.
func (b *BMC) configureIPMI() {
	suites := []types.CipherSuiteID{types.CipherSuiteID3, types.CipherSuiteID17}
	if b.has("suite-3-only") {
		suites = suites[:1]
	} else if b.has("suite-17-only") {
		suites = suites[1:]
	}
	b.ipmi.SetCipherSuites(suites)
	if b.has("has-kg") {
		ipmi.WithKG([]byte("a key of twenty byte"))(b.ipmi)
	}
	b.configureIPMIUser()
}

func (b *BMC) configureIPMIUser() {
	access := ipmi.UserChannelAccess{MaxPrivilege: ipmi.PrivilegeLevelAdministrator, Enabled: true}
	if b.has("operator") {
		access.MaxPrivilege = ipmi.PrivilegeLevelOperator
	}
	const firstUser, lanChannel = 2, 1
	b.ipmi.Users.Upsert(firstUser, func(u *ipmi.User) error {
		u.Name, u.Enabled = b.config.User, !b.account.mustChange && !b.account.lacksIPMI
		u.SetPassword([]byte(b.password()))
		u.ChannelAccess[lanChannel] = access
		return nil
	})
}

// ServeIPMI answers on conn until the context ends, and closes it.
func (b *BMC) ServeIPMI(ctx context.Context, conn net.PacketConn) error {
	if addr, ok := conn.LocalAddr().(*net.UDPAddr); ok {
		b.mu.Lock()
		b.ipmiPort = addr.Port
		b.mu.Unlock()
	}

	commands := handlers.NewRegistry()
	commands.Use(b.sessionFaults)
	handlers.RegisterAllHandlers(commands)
	handle := func(command types.Command, minLength int, run func([]byte) ([]byte, types.CompletionCode)) {
		commands.RegisterFunc(command, func(_ context.Context, _ *handlers.HandlerContext, request []byte) ([]byte, types.CompletionCode, error) {
			if len(request) < minLength {
				return nil, types.CodeRequestDataLengthInvalid, nil
			}
			b.delay(ctx)
			b.mu.Lock()
			defer b.mu.Unlock()
			response, code := run(request)
			return response, code, nil
		})
	}
	handle(types.CommandGetSystemGUID, 0, func([]byte) ([]byte, types.CompletionCode) { return b.ipmi.GUID[:], types.CodeOK })
	handle(types.CommandGetChassisStatus, 0, b.chassisStatus)
	handle(types.CommandChassisControl, 1, b.chassisControl)
	handle(types.CommandChassisIdentify, 0, b.chassisIdentify)
	handle(types.CommandSetSystemBootOptions, 2, b.setBootOptions)
	handle(types.CommandGetSystemBootOptions, 1, b.getBootOptions)
	b.serveFRU(commands)

	s := server.NewServer(b.ipmi, faultyConn{conn, b, new(sync.Map)}, server.WithHandlerRegistry(commands))
	defer s.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := s.Serve(ctx); ctx.Err() == nil {
		return err
	}
	return nil
}

func (b *BMC) sessionFaults(next handlers.Handler) handlers.Handler {
	return handlers.HandlerFunc(func(ctx context.Context, call *handlers.HandlerContext, request []byte) ([]byte, types.CompletionCode, error) {
		if s := call.Session; s != nil {
			restricted := call.Command == types.CommandSetSystemBootOptions || call.Command == types.CommandActivatePayload
			if b.has("needs-admin") && restricted && s.PrivilegeLevel < ipmi.PrivilegeLevelAdministrator {
				return nil, types.CodeInsufficientPrivilege, nil
			}
			// The first request belongs to the login. Reading the FRU takes many, and does not end it.
			if b.has("sessions-expire") && s.InboundSeq > 3 && call.Command.NetFn != types.NetFnStorageRequest {
				defer b.ipmi.Sessions.Close(s.BMCID)
			}
		}
		return next.Handle(ctx, call, request)
	})
}

// The commands below are in chapter 28 of the IPMI 2.0 specification.

func (b *BMC) chassisStatus([]byte) ([]byte, types.CompletionCode) {
	const powered, hasLight, lit = 0x01, 0x40, 0x20
	return []byte{bit(b.config.Host.IsOn(), powered), 0, hasLight | bit(b.light, lit)}, types.CodeOK
}

func (b *BMC) chassisControl(request []byte) ([]byte, types.CompletionCode) {
	action := map[byte]func() error{0: b.powerOff, 1: b.powerOn, 2: b.restart, 3: b.restart, 5: b.shutDown}[request[0]]
	switch {
	case action == nil || (request[0] == 5 && b.has("no-shutdown")):
		return nil, types.CodeRequestDataFieldInvalid
	case request[0] == 5 && b.failsShutdown():
		return nil, types.CodeUnspecifiedError
	case b.has("firmware-job") && b.config.Host.IsOn():
		return nil, types.CodeCannotProvideResponseFirmwareUpdate
	case request[0] == 1 && b.everyOther("node-busy"):
		return nil, types.CodeNodeBusy
	case action() != nil:
		return nil, types.CodeNotSupported
	}
	return nil, types.CodeOK
}

func (b *BMC) chassisIdentify(request []byte) ([]byte, types.CompletionCode) {
	if len(request) > 1 && b.has("plain-light") {
		return nil, types.CodeRequestDataLengthInvalid
	}
	b.light = len(request) == 0 || slices.Max(request) > 0
	return nil, types.CodeOK
}

const (
	paramInProgress, paramValidBitClearing, paramAcknowledge, paramBootFlags = 0, 3, 4, 5

	keepAfterTimeout                   = 0x08
	flagValid, flagPersistent, flagEFI = 0x80, 0x40, 0x20
	deviceMask, devicePXE              = 0x3c, 0x04
)

func (b *BMC) setBootOptions(request []byte) ([]byte, types.CompletionCode) {
	switch param, flags := request[0]&0x7f, request[1]; {
	case param == paramInProgress || param == paramAcknowledge:
	case param == paramValidBitClearing && !b.has("no-parameter-3"):
		b.keepValid = flags&keepAfterTimeout != 0
	case param == paramBootFlags && len(request) == 6:
		o := override{
			network:    flags&flagValid != 0 && request[2]&deviceMask == devicePXE,
			uefi:       flags&flagEFI != 0,
			persistent: flags&flagPersistent != 0,
		}
		if !b.keepValid {
			o.expires = time.Now().Add(time.Minute)
		}
		b.setOverride(o)
	default:
		return nil, types.CodeParameterNotSupported
	}
	return nil, types.CodeOK
}

func (b *BMC) getBootOptions(request []byte) ([]byte, types.CompletionCode) {
	if request[0] != paramBootFlags {
		return nil, types.CodeParameterNotSupported
	}
	o := b.override
	flags := bit(o.network, flagValid) | bit(o.persistent, flagPersistent) | bit(o.uefi, flagEFI)
	return []byte{1, paramBootFlags, flags, bit(o.network, devicePXE), 0, 0, 0}, types.CodeOK
}

func bit(set bool, value byte) byte {
	if set {
		return value
	}
	return 0
}

// faultyConn has the faults that strike before go-ipmi's server sees a packet.
type faultyConn struct {
	net.PacketConn
	bmc        *BMC
	firstRoles *sync.Map // by client: the role in its request to open a session
}

func (c faultyConn) ReadFrom(packet []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(packet)
		listens := !c.bmc.has("silent") && !c.bmc.ipmiOff.Load()
		if err != nil || (listens && c.admit(packet[:n], from)) {
			return n, from, err
		}
	}
}

// admit counts logins, and refuses them when there is no free session.
func (c faultyConn) admit(packet []byte, from net.Addr) bool {
	_, _, kind, _, payload, ok := protocol.ParseRMCPPlusHeader(packet)
	if !ok || types.AuthType(packet[4]) != types.AuthTypeRMCPPlus || len(payload) < 8 {
		return true
	}
	switch types.PayloadType(kind) {
	case types.PayloadTypeRAKPMessage1:
		c.bmc.logins.Add(1)
		const atRole = 24
		if c.bmc.has("keys-by-first-role") && len(payload) > atRole {
			first, _ := c.firstRoles.LoadAndDelete(from.String())
			if first != payload[atRole]&0x0f {
				packet[len(packet)-len(payload)+8]++ // the client's random number, which goes into the keys like the role
			}
		}
	case types.PayloadTypeRmcpOpenSessionRequest:
		const atAlgorithm = 12
		if c.bmc.has("ignores-suite-17") && len(payload) > atAlgorithm && types.AuthAlg(payload[atAlgorithm]) == types.AuthAlg_HMAC_SHA256 {
			return false
		}
		if c.bmc.has("keys-by-first-role") {
			c.firstRoles.Store(from.String(), payload[1]&0x0f)
		}
		// The server has its own upper limit.
		if c.bmc.sessionsFull(min(c.bmc.ipmi.Sessions.Count(), 1)) {
			refusal := append([]byte{payload[0], byte(types.RmcpStatusCodeNoResToCreateSess), 0, 0}, payload[4:8]...)
			c.WriteTo(protocol.BuildRMCPPlusPacket(byte(types.PayloadTypeRmcpOpenSessionResponse), 0, 0, 0, refusal), from)
			return false
		}
	}
	return true
}

func (c faultyConn) WriteTo(packet []byte, to net.Addr) (int, error) {
	if c.bmc.has("silent") {
		return len(packet), nil
	}
	if id, seq, kind, flags, payload, _ := protocol.ParseRMCPPlusHeader(packet); c.bmc.has("damaged-packets") && flags&types.PayloadFlagEncrypted != 0 {
		c.PacketConn.WriteTo(protocol.BuildRMCPPlusPacket(kind, flags, id, seq, payload[:max(len(payload)-1, 0)]), to)
	}
	if c.bmc.has("doubles-packets") {
		c.PacketConn.WriteTo(packet, to)
	}
	return c.PacketConn.WriteTo(packet, to)
}
