package relay

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// maxConns is above the leader's own limits for sessions, consoles and searches together.
	maxConns = 2048
	// idleTimeout is far above the longest silence of a session. An open console sends a packet every 4 s.
	idleTimeout = 2 * time.Minute
	dialTimeout = 10 * time.Second
	// probesPerSecond is that of a node's own scans.
	probesPerSecond = 40
)

// server is the state of a node's service to the others.
type server struct {
	router  *Router
	slots   chan struct{} // one per call in progress
	pace    *rate.Limiter // of probes
	greeted greetedHosts

	running context.Context
	close   context.CancelFunc
}

func newServer(r *Router) *server {
	s := &server{router: r, slots: make(chan struct{}, maxConns), pace: rate.NewLimiter(probesPerSecond, probesPerSecond)}
	s.running, s.close = context.WithCancel(context.Background())
	return s
}

var errUnknownCall = errors.New("unknown relay request")

// ServeHTTP answers the calls below Prefix. Only members of the cluster may be let through to it.
func (r *Router) ServeHTTP(w http.ResponseWriter, call *http.Request) {
	s := r.server
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	default:
		http.Error(w, "too many open relay connections", http.StatusTooManyRequests)
		return
	}
	req, err := parseRequest(call.Body)
	if err != nil || call.Method != http.MethodPost {
		http.Error(w, "the request is malformed", http.StatusBadRequest)
		return
	}
	name := strings.TrimPrefix(call.URL.Path, Prefix)
	err = s.admit(call.Context(), name, req)
	if errors.Is(err, errUnknownCall) {
		http.NotFound(w, call)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	if name == "dial" && r.cfg.LinkIsDown(req.To.Addr()) {
		http.Error(w, "its network link is down", http.StatusBadGateway)
		return
	}
	if name == "dial" {
		s.relay(w, req)
		return
	}
	answer, err := r.answer(call.Context(), name, req)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if name == "greet" && answer.Found {
		s.greeted.add(req.To)
	}
	_ = json.NewEncoder(w).Encode(answer) // the caller has gone
}

func parseRequest(body io.Reader) (req request, err error) {
	data, err := io.ReadAll(io.LimitReader(body, maxRequest))
	if err != nil {
		return req, err
	}
	err = json.Unmarshal(data, &req)
	return req, err
}

// answer serves every call but dial, for this node too.
func (r *Router) answer(ctx context.Context, name string, req request) (reply, error) {
	switch name {
	case "lookup":
		return r.lookUpBMC(ctx, req.MachineID), nil
	case "greet":
		return r.greet(ctx, req), nil
	case "leases":
		return r.leasesIn(req.Subnet), nil
	case "reach":
		return r.reach(ctx, req.To), nil
	}
	return reply{}, errUnknownCall
}

// lookUpBMC takes the name from this node's own state, so it resolves nothing else.
func (r *Router) lookUpBMC(ctx context.Context, machineID string) reply {
	var m *fleet.Machine
	r.state.View(func(s *fleet.State) { m = s.Machine(machineID) })
	if m == nil {
		return reply{}
	}
	address, err := bmc.ParseStoredAddress(m.BMC)
	if err != nil {
		return reply{}
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	addrs, _ := r.cfg.Lookup(ctx, "ip", address.Host) // none after an error
	return reply{Addrs: addrs}
}

func (r *Router) greet(ctx context.Context, req request) reply {
	greet := bmc.GreetRedfish
	if req.Network == "udp" {
		greet = bmc.GreetIPMI
	}
	greeting, found := greet(ctx, r.cfg.Dial, req.To)
	answer := reply{Found: found, Says: greeting.Says, Pin: greeting.Pin, Claims: greeting.Claims}
	if found && r.cfg.LeaseHolder != nil {
		answer.LeasedTo = r.cfg.LeaseHolder(req.To.Addr())
	}
	return answer
}

func (r *Router) leasesIn(network netip.Prefix) (answer reply) {
	const maxLeases = 16 << 10 // fits maxReply
	if r.cfg.Leased == nil {
		return answer
	}
	for _, addr := range r.cfg.Leased() {
		if network.Contains(addr) && len(answer.Addrs) < maxLeases {
			answer.Addrs = append(answer.Addrs, addr)
		}
	}
	return answer
}

func (r *Router) reach(ctx context.Context, to netip.AddrPort) (answer reply) {
	conn, err := r.cfg.Dial(ctx, "udp", to.String()) // only asks the routing table
	if err == nil {
		_ = conn.Close()
		answer.Found = true
	}
	if r.cfg.BootURL != nil {
		answer.BootURL = r.cfg.BootURL(to.Addr())
	}
	return answer
}

// relay accepts a dial before it connects, so that the caller can tell a silent device from a silent node.
func (s *server) relay(w http.ResponseWriter, req request) {
	peer, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "the connection cannot be upgraded", http.StatusInternalServerError)
		return
	}
	ctx, hangUp := context.WithCancel(s.running)
	defer hangUp()
	context.AfterFunc(ctx, func() { _ = peer.Close() })
	idle := time.AfterFunc(idleTimeout, hangUp)
	defer idle.Stop()
	_ = peer.SetDeadline(time.Time{}) // a failure shows in the next write
	_, err = io.WriteString(peer, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+upgradeProtocol+"\r\n\r\n")
	if err != nil {
		return
	}

	// Reading begins at once, which ends the dial if the caller gives up.
	dialing, stopDialing := context.WithTimeout(ctx, dialTimeout)
	defer stopDialing()
	frames := make(chan []byte)
	go func() {
		defer stopDialing()
		readFrames(ctx, buffered, frames)
	}()
	device, err := s.router.cfg.Dial(dialing, req.Network, req.To.String())
	if err == nil {
		context.AfterFunc(ctx, func() { _ = device.Close() })
	}
	if writeFrame(peer, []byte(outcomeOf(err))) != nil || err != nil {
		return
	}

	active := func() { idle.Reset(idleTimeout) }
	var back sync.WaitGroup
	back.Go(func() {
		defer hangUp()
		copyToPeer(peer, device, req.Network, active)
	})
	session := ipmiSession{bmc: req.To}
	for data := range frames {
		active()
		if id := bmc.SessionOf(data); req.Network == "udp" && session.id == 0 && id != 0 {
			session.id = id // a socket carries one session
			s.router.relayed.Store(session, true)
		}
		if _, err := device.Write(data); err != nil {
			break
		}
	}
	time.AfterFunc(time.Minute, func() { s.router.relayed.Delete(session) }) // by then the BMC has dropped it
	hangUp()
	back.Wait()
}

type ipmiSession struct {
	bmc netip.AddrPort
	id  uint32
}

// HasRelayed reports whether this node has recently relayed an IPMI session for another node.
func (r *Router) HasRelayed(to netip.AddrPort, session uint32) bool {
	_, found := r.relayed.Load(ipmiSession{to, session})
	return found
}

func readFrames(ctx context.Context, from io.Reader, frames chan<- []byte) {
	defer close(frames)
	for {
		data, err := readFrame(from)
		if err != nil {
			return
		}
		select {
		case frames <- data:
		case <-ctx.Done():
			return
		}
	}
}

// copyToPeer also ends when a UDP port is closed. The driver then fails at once, as it does on a direct socket.
func copyToPeer(peer io.Writer, device net.Conn, network string, active func()) {
	size := maxFrame
	if network == "udp" {
		size = maxDatagram
	}
	buffer := make([]byte, size)
	for {
		n, err := device.Read(buffer)
		if n > 0 && writeFrame(peer, buffer[:n]) != nil {
			return
		}
		if err != nil {
			return
		}
		active()
	}
}
