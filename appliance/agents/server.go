package agents

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/roster"
)

// Limits on what an agent may send, in bytes.
const (
	maxReport = 256 << 10
	maxSmall  = 64 << 10
)

// Cluster is what the agents' decisions are committed to.
type Cluster interface {
	Propose(ctx context.Context, body fleet.Body) (any, error)
	View(func(*fleet.State))
	Progress(taskID string, generation uint64, p wire.Progress)
	Latest(taskID string) (wire.Progress, bool)
	// Verify returns once this node has applied everything committed before the call.
	Verify(ctx context.Context) error
	// Status reports whether a majority is known to be reachable.
	Status() roster.Status
	// Defer stores a command on disk and proposes it once a majority is reachable again. DeferredFor
	// returns an install result that is stored this way.
	Defer(body fleet.Body) error
	DeferredFor(taskID string) (fleet.FinishInstall, bool)
}

// Scheduler decides where an agent fetches its chunks.
type Scheduler interface {
	Next(ctx context.Context, baseURL string, from netip.Addr, req wire.NextRequest) (wire.NextResponse, error)
	// Forget drops what is remembered of a task's attempt.
	Forget(taskID string)
}

// Config of a Server.
type Config struct {
	Cluster   Cluster
	Scheduler Scheduler
	Region    string
	NodeID    string
	// RelayScheduler is for relayed agents, and names no source but this node. It may be nil if there are none.
	RelayScheduler Scheduler
	// Nodes returns the base URLs of the fallback nodes, best first, for a machine that reached this node
	// at the given URL. Nil means none.
	Nodes func(own string) []string
	// DualStack decides fleet.Machine's field of that name for an agent's address and MAC. It may be nil.
	DualStack func(ip, mac string) bool
	// IPv4URL returns this node's IPv4 base URL on the interface that has an IPv6 base URL, or "". It may be nil.
	IPv4URL func(own string) string
	// Ready says why no disk of a machine may be erased for an image or file yet. If nil, nothing waits.
	Ready func(context.Context, *fleet.Machine, fleet.Content) error
	// Sign signs grants with the cluster's grant key.
	Sign func(wire.Grant) (wire.SignedGrant, error)
	// Unseal decrypts the password of a BMC account.
	Unseal func(people.Secret) (string, error)
	// Sealer encrypts recovery keys.
	Sealer Sealer
	// ShowRecoveryKey, if set, gets a committed key before the agent does. After an error, the agent does not get it.
	ShowRecoveryKey func(machine, key string) error
	// Claim parses a claim code and checks that the cluster issued it. If nil, no session can start.
	Claim func(code string) (Claim, error)
	// SameNetwork reports whether two addresses are on the same served network. If nil, a machine must use
	// the address that its code was issued to.
	SameNetwork func(a, b netip.Addr) bool
	// Asked, if set, reports whether firmware, or an operating system, has used DHCP with a MAC since a time.
	Asked func(mac string, since time.Time) (firmware, system bool)
	// KeepsHostKey, if set, reports whether user data leaves an SSH host key from the agent in use.
	KeepsHostKey func(userData string) bool
	// CanWait, if set, reports whether a machine may leave the agent during an outage despite its open task.
	CanWait func(m *fleet.Machine, t *fleet.Task, agentIP string) bool
	// Lines, if set, receives what an agent has printed on its console.
	Lines func(machineID string, lines []string)
	// Dashboard is the address people are sent to by the machine's console.
	Dashboard string
	// ReleaseAfter is how long a machine with data on its disks and no task stays in the agent before it
	// boots from disk.
	ReleaseAfter time.Duration
	// ReleaseUnasked is the shorter time for a machine that nobody has asked for. If zero, ReleaseAfter applies.
	ReleaseUnasked time.Duration
	// PollHold is how long a long poll is held, 25 s if zero.
	PollHold time.Duration
	// BodyTime is how long the body of a request may take to arrive, 20 s if zero.
	BodyTime time.Duration
	Now      func() time.Time
	Logger   *slog.Logger
}

// Server answers agents.
type Server struct {
	cfg      Config
	log      *slog.Logger
	waiters  waiters
	contacts contacts
	waiting  waitingAgents
	changes  changeBudget
	checking chan struct{} // one per running leader check

	recordings recordingRequests
	dashboard  atomic.Pointer[string] // replaces Config.Dashboard
}

// New makes a Server. Notify has to be called with the events of the feed.
func New(cfg Config) *Server {
	if cfg.PollHold == 0 {
		cfg.PollHold = 25 * time.Second
	}
	cfg.ReleaseUnasked = cmp.Or(cfg.ReleaseUnasked, cfg.ReleaseAfter)
	if cfg.BodyTime == 0 {
		cfg.BodyTime = 20 * time.Second
	}
	return &Server{cfg: cfg, log: cfg.Logger, checking: make(chan struct{}, maxChecking),
		waiters:    waiters{held: map[string]chan struct{}{}},
		waiting:    waitingAgents{byMAC: map[string]*waitingAgent{}},
		recordings: recordingRequests{open: map[string]*recordingRequest{}},
		contacts:   contacts{here: map[string]time.Time{}, others: map[string]time.Time{}}}
}

// SetDashboard changes the address that people are sent to.
func (s *Server) SetDashboard(url string) { s.dashboard.Store(&url) }

func (s *Server) dashboardURL() string { return *cmp.Or(s.dashboard.Load(), &s.cfg.Dashboard) }

// Handler serves /api/v1/agent/ and /up/ on the provisioning side.
func (s *Server) Handler() http.Handler {
	agents := http.NewServeMux()
	agents.HandleFunc("POST /api/v1/agent/report", s.report)
	agents.HandleFunc("GET /api/v1/agent/approval/{mac}", s.approval)
	agents.HandleFunc("POST /api/v1/agent/status", s.status)
	agents.HandleFunc("POST /api/v1/agent/progress", s.progress)
	agents.HandleFunc("POST /api/v1/agent/next", s.next)
	agents.HandleFunc("POST /api/v1/agent/log", s.console)
	agents.HandleFunc("POST /api/v1/agent/bmc-account", s.bmcAccount)
	agents.HandleFunc("POST /api/v1/agent/readings", s.readings)
	agents.HandleFunc("POST /api/v1/agent/check", s.checkResult)
	agents.HandleFunc("POST "+wire.RecordingPath, s.recording)
	agents.HandleFunc("POST "+wire.RecoveryKeyPath, s.recoveryKey)
	agents.HandleFunc(CheckBytesRoute, s.checkBytes)
	mux := http.NewServeMux()
	mux.Handle("/api/v1/agent/", OverTLS(Alive(s.signed(agents))))
	mux.HandleFunc("POST /up/{token}", s.up)
	mux.HandleFunc("POST /up/{token}"+wire.StartedSuffix, s.started)
	mux.HandleFunc("POST /up/{token}"+wire.StorageSuffix, s.storage)
	mux.HandleFunc("POST /up/{token}"+wire.BootSuffix, s.boot)
	return mux
}

// LastContact returns when a machine's agent last contacted any node, as far as is known; zero if it
// never did.
func (s *Server) LastContact(machineID string) time.Time { return s.contacts.last(machineID) }

// Contacts returns, for peers, the machines whose agents have contacted this node since the given
// time, and when they last did.
func (s *Server) Contacts(since time.Time) map[string]time.Time { return s.contacts.since(since) }

// Touched notes that a machine's agent has contacted a peer. Older times are ignored.
func (s *Server) Touched(machineID string, at time.Time) { s.contacts.touchAtPeer(machineID, at) }

// Notify wakes the long polls that the events concern. It is cheap, and extra events do no harm.
func (s *Server) Notify(events []fleet.Event) {
	for _, e := range events {
		if e.MachineID != "" && e.Type != fleet.EventProgress {
			s.waiters.wake(e.MachineID)
		}
	}
}

func (s *Server) report(w http.ResponseWriter, r *http.Request) {
	var req wire.ReportRequest
	if !s.read(w, r, maxReport, &req) {
		return
	}
	mac, err := net.ParseMAC(req.MAC)
	if err != nil || len(mac) != 6 {
		problem(w, http.StatusBadRequest, "mac: %.40q is not a MAC address", req.MAC)
		return
	}
	if n := len(req.BootID); n < 8 || n > 64 {
		problem(w, http.StatusBadRequest, "boot_id: must be 8 to 64 characters long")
		return
	}
	bootMAC := "" // from the kernel command line; ignored if invalid
	if b, err := net.ParseMAC(req.BootMAC); err == nil && len(b) == 6 {
		bootMAC = b.String()
	}
	clean(&req)
	ip := addressOf(r, req.IP)
	renew, claim, err := s.admit(r, req, bootMAC)
	refuse := func(err error) {
		if notReady(err) {
			report := unrecorded{session: sessionOf(r), mac: mac.String(), ip: ip, claim: claim, inventory: req.Inventory}
			err = cmp.Or(s.keepWaiting(report), err)
		}
		if renew && errors.Is(err, errNotAccepted) { // it reboots
			_ = s.cfg.Cluster.Defer(fleet.LeaveAgent{SessionHash: sessionOf(r)}) // or else the agent counts as lost
		}
		s.refuseReport(w, r, claim, err)
	}
	if err != nil {
		refuse(err)
		return
	}
	res, err := s.cfg.Cluster.Propose(r.Context(), fleet.ReportMachine{
		NewID: "m-" + strings.ToLower(ulid.Make().String()), RegionID: s.cfg.Region, NodeID: s.cfg.NodeID,
		BootID: req.BootID, SessionHash: sessionOf(r), MAC: mac.String(), BootMAC: bootMAC, IP: ip, Inventory: req.Inventory,
		Claim: claim.ID, ClaimMAC: claim.MAC, ClaimExpires: claim.Expires, Renew: renew, ClockOff: req.ClockOff, AgentVersion: req.Version,
		Ticket: claim.Ticket, TicketOf: claim.TicketOf, DualStack: s.cfg.DualStack != nil && s.cfg.DualStack(ip, mac.String()),
	})
	if err != nil {
		refuse(err)
		return
	}
	m := res.(*fleet.Machine)
	s.waiting.forget(cmp.Or(claim.MAC, mac.String()))
	s.contacts.touch(m.ID, s.cfg.Now())
	s.log.Info("machine reported", "machine", m.Name, "mac", mac.String(), "ip", ip, "disks", len(req.Inventory.Disks))
	resp := wire.ReportResponse{MachineID: m.ID, Nodes: s.nodes(r)}
	if req.Inventory.Uplink != nil {
		resp.Time = s.cfg.Now().Unix()
	}
	answer(w, resp)
}

// addressOf returns the request's source address, which the machine then keeps; the address that it
// reports might be another machine's. On loopback the reported one is used, because only simulated
// machines on this host connect that way.
func addressOf(r *http.Request, said string) string {
	if m := relayedFor(r); m != nil {
		return m.AgentIP // from its survey
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	ip := from.Addr().Unmap()
	if ip.IsLoopback() {
		return said
	}
	return ip.String()
}

// refuseReport tells an agent whether to retry or to restart its machine.
func (s *Server) refuseReport(w http.ResponseWriter, r *http.Request, c Claim, err error) {
	if !s.notAccepted(sessionOf(r), c, err) {
		s.refused(w, r, "report", wire.PairingCode(sessionOf(r)), err)
		return
	}
	s.log.Warn("agent session rejected", "from", r.RemoteAddr, "pairing_code", wire.PairingCode(sessionOf(r)), "reason", err)
	problem(w, http.StatusUnauthorized, "%v", err)
}

// console accepts an agent's console lines. They count as contact.
func (s *Server) console(w http.ResponseWriter, r *http.Request) {
	var req wire.LogRequest
	if !s.read(w, r, maxReport, &req) {
		return
	}
	var m *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { m = st.MachineBySession(sessionOf(r)) })
	if m == nil {
		problem(w, http.StatusUnauthorized, "unknown agent session; send the inventory report again")
		return
	}
	s.contacts.touch(m.ID, s.cfg.Now())
	if s.cfg.Lines != nil {
		s.cfg.Lines(m.ID, req.Lines)
	}
	w.WriteHeader(http.StatusNoContent)
}
