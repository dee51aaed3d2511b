package power

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

const (
	jobMachine = "m1"
	jobMAC     = "52:54:00:07:00:01"
	jobSerial  = "SER-4711"
	jobUUID    = "4c4c4544-0042-3510-8054-b4c04f4e3131"
)

// jobRig is one server with a simulated BMC, and a succession of leaders that share the real rules. It runs in a
// synctest bubble with connections in memory, so the product's own timeouts apply.
type jobRig struct {
	t       *testing.T
	ctx     context.Context
	running sync.WaitGroup
	secret  trust.Secret
	pipes   *consensustest.Pipes
	bmc     *bmcsim.BMC
	server  *jobServer
	// carrier, if set, takes the place of connections to the BMC.
	carrier http.RoundTripper

	stateMu sync.RWMutex
	state   *fleet.State
	// isBootApproved says that the machine's job was still approved when LPMOS last ordered a boot.
	isBootApproved atomic.Bool

	biosReads, storageReads atomic.Int64

	mu     sync.Mutex
	leader *jobLeader
	term   uint64
	onStep func(l *jobLeader, step string)
	trace  []string
}

// inJobRig calls test once the machine waits in the agent, and its BMC is verified.
func inJobRig(t *testing.T, config func(*jobRig) bmcsim.Config, test func(*jobRig)) {
	consensustest.Bubble(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		r := &jobRig{t: t, ctx: ctx, secret: trust.NewSecret(), pipes: consensustest.NewPipes(), state: fleet.NewState()}
		defer func() {
			stop()
			r.running.Wait()
			if t.Failed() {
				t.Logf("job: %s\nwhat happened:\n%s", plain.JSON(r.job()), strings.Join(r.trace, "\n"))
			}
		}()
		r.server = &jobServer{rig: r, isOn: true}
		c := config(r)
		c.Host, c.OnPOST, c.POSTTime = r.server, r.server.notePOST, 40*time.Second
		c.User, c.Password, c.Serial, c.UUID, c.UEFI = "admin", password, jobSerial, jobUUID, true
		r.bmc = bmcsim.New(c)
		r.running.Go(func() { _ = r.bmc.ServeRedfish(ctx, r.pipes) })

		r.must(fleet.RaiseLevel{Level: fleet.Level})
		r.must(consensustest.OneWord())
		r.elect()
		r.must(fleet.PutBMCNetwork{Network: netip.MustParsePrefix("127.0.0.1/32"), User: new("admin"), Password: new(r.leader.Seal(password))})
		r.server.startAgent()
		r.running.Go(r.server.run)
		r.must(fleet.PutBMC{MachineID: jobMachine, Address: new("redfish://127.0.0.1")})
		r.until("the BMC is verified", time.Minute, func() bool { return r.machine().Power.Verified && r.machine().Power.Request == nil })
		time.Sleep(5 * time.Second) // for the first reading of the drives
		test(r)
	})
}

func (r *jobRig) log(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trace = append(r.trace, time.Now().Format("15:04:05 ")+fmt.Sprintf(format, args...))
}

func (r *jobRig) View(f func(*fleet.State)) {
	r.stateMu.RLock()
	defer r.stateMu.RUnlock()
	f(r.state)
}

func (r *jobRig) apply(body fleet.Body) (any, error) {
	r.stateMu.Lock()
	defer r.stateMu.Unlock()
	before := r.state.Machine(jobMachine)
	result, _, err := r.state.Apply(r.state.Index()+1, fleet.Command{At: time.Now(), Body: body})
	r.log("%T %.150s: %v", body, plain.JSON(body), err)
	after := r.state.Machine(jobMachine)
	_, leaves := body.(fleet.LeaveAgent)
	if leaves || (isStarting(after) && !isStarting(before)) {
		r.isBootApproved.Store(before.BMCJob.IsOpen() && before.BMCJob.Interruption == "")
	}
	return result, err
}

func isStarting(m *fleet.Machine) bool {
	return m != nil && m.Power.Request != nil && m.Power.Request.Step == fleet.PowerStart
}

func (r *jobRig) must(body fleet.Body) {
	r.t.Helper()
	_, err := r.apply(body)
	r.check(err)
}

func (r *jobRig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *jobRig) machine() (m *fleet.Machine) {
	r.View(func(s *fleet.State) { m = s.Machine(jobMachine) })
	return m
}

func (r *jobRig) job() *fleet.BMCJob { return r.machine().BMCJob }

func (r *jobRig) until(what string, limit time.Duration, holds func() bool) {
	r.t.Helper()
	for end := time.Now().Add(limit); !holds(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			r.t.Fatalf("waited %s until %s", limit, what)
		}
	}
}

// awaitEnd waits until the job has ended, and any power change after it.
func (r *jobRig) awaitEnd() *fleet.BMCJob {
	r.t.Helper()
	r.until("the job ends", 3*time.Hour, func() bool { return !r.job().IsOpen() && r.machine().Power.Request == nil })
	return r.job()
}

// atEachStep calls f before and after each command and each request that moves a job on.
func (r *jobRig) atEachStep(f func(l *jobLeader, step string)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.onStep = f
}

// jobLeader is a node during and after its term. A deposed node can still reach the log and the BMC.
type jobLeader struct {
	*Controller
	rig    *jobRig
	id     string
	isDead atomic.Bool
	stop   context.CancelFunc
}

var errNodeDied = errors.New("the node has died")

// elect deposes the leader.
func (r *jobRig) elect() {
	l := r.newNode()
	ctx, stop := context.WithCancel(r.ctx)
	l.stop = stop
	r.mu.Lock()
	r.term++
	term := r.term
	l.id = fmt.Sprint("n", term)
	r.leader = l
	r.mu.Unlock()
	if _, err := r.apply(fleet.NoteLeader{NodeID: l.id, Term: term}); err != nil {
		r.t.Error(err)
	}
	r.running.Go(func() { _ = l.Run(ctx) })
}

// newNode returns a node that does not lead, as one that serves the API.
func (r *jobRig) newNode() *jobLeader {
	l := &jobLeader{rig: r, id: "follower", stop: func() {}}
	l.Controller = Simulated(Config{Cluster: l, Secret: r.secret, Log: slog.New(slog.DiscardHandler),
		Contact: r.server.lastContact, Asked: r.server.asked}, l.open, time.Second)
	// Only the pauses are longer, because every session costs a TLS handshake.
	l.waits.job, l.waits.poll, l.waits.status = time.Minute, 10*time.Minute, 5*time.Second
	return l
}

// kill stops a node at once: nothing that it still does reaches the log or the BMC.
func (l *jobLeader) kill() {
	l.isDead.Store(true)
	l.stop()
}

func (l *jobLeader) ID() string                { return l.id }
func (l *jobLeader) Leads() bool               { return !l.isDead.Load() }
func (l *jobLeader) Now() time.Time            { return time.Now() }
func (l *jobLeader) View(f func(*fleet.State)) { l.rig.View(f) }

func (l *jobLeader) step(name string) {
	l.rig.mu.Lock()
	onStep := l.rig.onStep
	l.rig.mu.Unlock()
	if onStep != nil && !l.isDead.Load() {
		onStep(l, name)
	}
}

func (l *jobLeader) Propose(ctx context.Context, body fleet.Body) (any, error) {
	name := ""
	switch b := body.(type) {
	case fleet.NoteBIOSChange:
		name = "the job's command"
	case fleet.NoteBMCJob:
		name = fmt.Sprintf("the note from %s to %s", b.From, b.To)
	case fleet.NotePower:
		if b.Step != 0 {
			name = "the note of " + b.Step.String()
		}
	}
	if name != "" {
		l.step("before " + name)
		defer l.step("after " + name)
	}
	if l.isDead.Load() {
		return nil, errNodeDied
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return l.rig.apply(body)
}

func (l *jobLeader) open(ctx context.Context, t bmc.Target) (bmc.Driver, error) {
	t.Dial = func(context.Context, string, string) (net.Conn, error) {
		if l.isDead.Load() {
			return nil, errNodeDied
		}
		conn, err := l.rig.pipes.Dial()
		return nodeConn{conn, l}, err
	}
	t.InProcess = l.rig.carrier
	d, err := bmc.Open(ctx, t)
	if err != nil {
		return nil, err
	}
	return steppingDriver{d, d.(bmc.VolumeEditor), d.(bmc.BIOSEditor), l}, nil
}

type nodeConn struct {
	net.Conn
	node *jobLeader
}

func (c nodeConn) Write(p []byte) (int, error) {
	if c.node.isDead.Load() {
		return 0, errNodeDied
	}
	return c.Conn.Write(p)
}

// steppingDriver is the Redfish driver, with a step around each request that changes something.
type steppingDriver struct {
	bmc.Driver
	bmc.VolumeEditor
	bmc.BIOSEditor
	node *jobLeader
}

func (d steppingDriver) around(name string) (after func()) {
	d.node.step("before " + name)
	d.node.rig.log("%s makes %s", d.node.id, name)
	return func() { d.node.step("after " + name) }
}

func (d steppingDriver) Power(ctx context.Context, action bmc.Action) error {
	defer d.around(fmt.Sprint("the power action ", action))()
	return d.Driver.Power(ctx, action)
}

func (d steppingDriver) SendVolumeChange(ctx context.Context, request bmc.VolumeRequest) (string, error) {
	defer d.around("the request")()
	return d.VolumeEditor.SendVolumeChange(ctx, request)
}

func (d steppingDriver) DeleteVolumeJob(ctx context.Context, uri string) error {
	defer d.around("the deletion of the BMC's job")()
	return d.VolumeEditor.DeleteVolumeJob(ctx, uri)
}

func (d steppingDriver) Storage(ctx context.Context) (hwraid.Storage, error) {
	d.node.rig.storageReads.Add(1)
	return d.VolumeEditor.Storage(ctx)
}

func (d steppingDriver) BIOS(ctx context.Context) (bmc.BIOS, error) {
	d.node.rig.biosReads.Add(1)
	return d.BIOSEditor.BIOS(ctx)
}

// jobServer is a machine that tries the network first at every boot, and whose OS obeys the power button.
type jobServer struct {
	rig *jobRig

	mu          sync.Mutex
	isOn        bool
	boots       int
	postTime    time.Duration
	postEnds    time.Time // zero after the POST
	session     string    // of the running agent
	rebootAt    time.Time // of an agent that was told to leave
	contact     time.Time
	netbootedAt time.Time
}

func (s *jobServer) notePOST(_ bool, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.postTime = delay
}

func (s *jobServer) IsOn() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isOn
}

func (s *jobServer) bootCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.boots
}

func (s *jobServer) PowerOn(bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isOn = true
	s.boots++
	s.postEnds = time.Now().Add(s.postTime + 5*time.Second)
	s.rig.log("the machine boots")
	return nil
}

func (s *jobServer) PowerOff() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isOn, s.session, s.postEnds, s.rebootAt = false, "", time.Time{}, time.Time{}
	s.rig.log("the machine is off")
	return nil
}

func (s *jobServer) PressButton() error                  { return s.PowerOff() }
func (s *jobServer) Serial() (io.ReadWriteCloser, error) { return nil, errors.ErrUnsupported }

func (s *jobServer) lastContact(string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.contact
}

func (s *jobServer) asked(_ string, since time.Time) (firmware, system bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.netbootedAt.After(since), false
}

// startAgent and the next methods need s.mu once run has begun.
func (s *jobServer) startAgent() {
	s.session, s.contact = fmt.Sprint("boot-", s.boots), time.Now()
	_, err := s.rig.apply(fleet.ReportMachine{NewID: jobMachine, BootID: s.session, SessionHash: s.session, MAC: jobMAC,
		Inventory: wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: jobMAC}},
			System: wire.System{Serial: jobSerial, UUID: jobUUID}, Firmware: wire.Firmware{Mode: "uefi"},
			Disks: []wire.Disk{{Name: "nvme0n1", Serial: "OS", SizeBytes: 1e11, Contents: wire.Contents{Table: "gpt"}}}}})
	if err != nil {
		s.rig.t.Error(err)
	}
}

func (s *jobServer) leaveAgent() {
	if _, err := s.rig.apply(fleet.LeaveAgent{SessionHash: s.session}); err != nil {
		s.rig.t.Error(err)
	}
	s.session = ""
}

func (s *jobServer) tick() (reboots bool) {
	isDue := func(at time.Time) bool { return !at.IsZero() && !time.Now().Before(at) }
	switch {
	case isDue(s.postEnds):
		s.postEnds, s.netbootedAt = time.Time{}, time.Now()
		var boot fleet.BootDecision
		s.rig.View(func(st *fleet.State) { boot = st.BootAt(jobMAC, time.Now()) })
		if boot.Action == fleet.BootAgent {
			s.startAgent()
		}
	case s.session != "" && s.rig.machine().LeavesForRAID():
		s.leaveAgent()
		s.rebootAt = time.Now().Add(20 * time.Second)
	case s.session != "":
		s.contact = time.Now()
	}
	return isDue(s.rebootAt)
}

func (s *jobServer) run() {
	for plain.Sleep(s.rig.ctx, 1300*time.Millisecond) == nil {
		s.mu.Lock()
		reboots := s.tick()
		s.mu.Unlock()
		if reboots {
			s.reset("ForceRestart")
		}
	}
}

// bootOS replaces the agent with the machine's own OS.
func (s *jobServer) bootOS() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaveAgent()
	s.contact = time.Time{}
}

// reset is a power change that LPMOS does not make. The simulator runs a POST only for one that it is told of.
func (s *jobServer) reset(resetType string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(context.Context, string, string) (net.Conn, error) { return s.rig.pipes.Dial() }}}
	request, _ := http.NewRequest(http.MethodPost, "https://127.0.0.1/redfish/v1/Systems/1/Actions/ComputerSystem.Reset",
		strings.NewReader(`{"ResetType":"`+resetType+`"}`))
	request.SetBasicAuth("admin", password)
	response, err := client.Do(request)
	if err == nil { // otherwise the test has ended
		_ = response.Body.Close()
	}
}
