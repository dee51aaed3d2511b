package power

import (
	"cmp"
	"context"
	"errors"
	"net/netip"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// job is one request or poll, with its session at the BMC.
type job struct {
	*Controller
	m     *fleet.Machine // as of the last step
	leads uint64         // the term; 0 for a console
	// A machine takes a place before it is shut down, and a turn before it is powered on. Both are given
	// out at one rate, so none that was shut down waits long, however many are to start.
	places, turns <-chan struct{}
	hasPlace      bool

	addr    netip.Addr
	network *fleet.BMCNetwork
	via     attempt         // the last that has worked, or else the one whose error is reported
	route   *fleet.BMCRoute // once the BMC has answered
	driver  bmc.Driver
	queue   chan struct{}
	reading fleet.PowerReading
	status  bmc.Status // from which the reading was made

	seen       *fleet.BMCIdentity // at the last reading
	cards      []string           // as the BMC has listed them in this session
	askedCards bool

	bootEntries *fleet.NetbootEntries // nil if unknown

	iso          string // the URL of the boot ISO in the drive, if known
	watch        jobWatch
	cleanedDrive driveState // when the drive was last found without the machine's ISO

	storage storageSchedule
}

// errOvertaken means that the request or the leadership has changed. There is nothing to report.
var errOvertaken = errors.New("the power request was superseded")

// connect waits until the BMC is free, logs in and reads the state.
func (j *job) connect(ctx context.Context) error {
	j.reading.State = ""
	t, err := j.target(ctx)
	if err != nil {
		return err
	}
	return j.tryNodes(ctx, t, func(t bmc.Target) error { return j.connectTo(ctx, t) })
}

func (j *job) connectTo(ctx context.Context, t bmc.Target) error {
	stored, _ := j.queues.LoadOrStore(j.queueKey(t), make(chan struct{}, 1))
	queue := stored.(chan struct{})
	if err := j.awaitQueue(ctx, queue); err != nil {
		return err
	}
	select {
	case j.sessions <- struct{}{}:
	case <-ctx.Done():
		<-queue
		return ctx.Err()
	}
	driver, err := j.logIn(ctx, t)
	if err != nil {
		<-j.sessions
		<-queue
		return err
	}
	j.driver, j.queue = driver, queue
	j.cards, j.askedCards = nil, false
	return j.read(ctx)
}

func (j *job) awaitQueue(ctx context.Context, queue chan struct{}) error {
	if j.leads != 0 && j.m.Power.Request != nil {
		j.waitingRequests.Store(j, queue)
		defer j.waitingRequests.Delete(j)
	}
	select {
	case queue <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// logIn makes room for a request at a BMC that has no free session, and finds Redfish again where IPMI has gone.
func (j *job) logIn(ctx context.Context, t bmc.Target) (bmc.Driver, error) {
	driver, err := j.open(ctx, t)
	serves := j.leads != 0 && j.m.Power.Request != nil
	switch {
	case bmc.KindOf(err) == bmc.KindBusy && j.Crowded != nil && serves:
		j.Crowded(j.m.ID)
		if bmc.RetryAfter(err) == 0 && plain.Sleep(ctx, j.waits.status) == nil {
			return j.open(ctx, t)
		}
	case bmc.KindOf(err) == bmc.KindUnreachable && j.fellBackToIPMI():
		t.Protocol = bmc.Redfish
		driver, redfishErr := j.open(ctx, t)
		if bmc.KindOf(redfishErr) != bmc.KindUnreachable {
			return driver, redfishErr
		}
	}
	return driver, err
}

// fellBackToIPMI reports whether IPMI is used only because Redfish did not answer once.
func (j *job) fellBackToIPMI() bool {
	a, err := bmc.ParseStoredAddress(j.m.BMC)
	return err == nil && a.Protocol == "" && j.m.Power.Protocol == bmc.IPMI
}

// queueKey says with whom a job takes turns. One receiver of webhooks serves many machines at once.
func (j *job) queueKey(t bmc.Target) any {
	if j.method().Sessions {
		return siteAddr{j.via.site, netip.AddrPortFrom(t.Addr, uint16(t.Port))}
	}
	return j.m.ID
}

func (j *job) disconnect() {
	if j.driver != nil {
		j.driver.Close()
		j.driver = nil
		<-j.sessions
		<-j.queue
	}
}

// read asks the BMC for the state, which is unknown after an error.
func (j *job) read(ctx context.Context) error {
	reading, err := j.identify(ctx, j.driver)
	if err != nil {
		j.reading.State = ""
		return err
	}
	j.reading = reading
	return nil
}

func (j *job) method() bmc.Method { return bmc.MethodOf(j.m.BMC) }

func (j *job) isOn() bool { return j.reading.State == fleet.PowerOn }

func (j *job) poll(ctx context.Context) { j.followSwap(ctx, j.look(ctx)) } // look records the error

// look reads and records the state outside a request.
func (j *job) look(ctx context.Context) error {
	defer j.disconnect()
	err := j.connect(ctx)
	switch failure := j.via.nodeFailure(); {
	case err != nil && failure != nil && failure.NoLink: // that is the node's problem, and no news of the BMC
		j.missedPolls.Store(j.m.ID, true)
	case ctx.Err() == nil && bmc.KindOf(err) != bmc.KindBusy: // a console may hold its only session
		j.record(ctx, err)
	}
	if err == nil && j.leads != 0 {
		j.recordFirmwareVersions(ctx)
		j.cleanDrive(ctx)
		j.pollStorage(ctx)
	}
	return err
}

// record writes a reading to the log, but only if it is news.
func (j *job) record(ctx context.Context, err error) {
	p, problem := j.m.Power, j.problemOf(err)
	was, is := cmp.Or(p.Problem, &fleet.PowerProblem{}), cmp.Or(problem, &fleet.PowerProblem{})
	urgent := problem.Is(fleet.ProblemPassword) || problem.Is(fleet.ProblemIdentity)
	news := (was.Kind != is.Kind || was.Seen != is.Seen) && (p.Failed() == nil || urgent)
	if problem == nil && (p.AwaitsReading() || j.learnedMore() || j.newRoute() != nil || j.followsGap()) {
		news = true
	}
	outdated := false // the network's password may have been corrected meanwhile
	j.Cluster.View(func(s *fleet.State) { outdated = s.BMCNetworkOf(j.addr) != j.network })
	if !outdated && (news || j.reading.State != p.State || p.Pin == "" && j.reading.Pin != "") {
		_ = j.note(ctx, fleet.NotePower{Problem: problem}) // the next poll tries again
	}
}

func (j *job) problemOf(err error) *fleet.PowerProblem {
	if err == nil {
		return nil
	}
	if old := j.m.Power.Problem; old.Is(fleet.ProblemPassword) { // it was not tried again
		return &fleet.PowerProblem{Kind: old.Kind, Text: old.Text, Hint: old.Hint, Network: old.Network}
	}
	e, ok := errors.AsType[*bmc.Error](j.nameNode(err))
	if !ok { // its text may hold the address
		e = &bmc.Error{Kind: bmc.KindUnreachable, Text: "the connection to the BMC failed", Hint: "Try again."}
	}
	problem := &fleet.PowerProblem{Kind: string(e.Kind), Text: e.Text, Hint: e.Hint, Seen: e.Pin}
	if j.network != nil {
		problem.Network = j.network.Network.String()
	}
	if e.Kind == fleet.ProblemIdentity {
		problem.Identity = j.seen
	}
	return problem
}

func (j *job) note(ctx context.Context, n fleet.NotePower) error {
	n.MachineID, n.Seq, n.Term, n.Reading = j.m.ID, j.m.Power.Seq, j.leads, j.reading
	n.Identity = j.newIdentity()
	n.Route = j.newRoute()
	n.Unwatched = n.Reading.State == fleet.PowerOff && j.wasUnwatched()
	result, err := j.Cluster.Propose(ctx, n)
	if err != nil {
		return errOvertaken
	}
	if n.Reading.State != "" {
		j.missedPolls.Delete(j.m.ID)
	}
	if n.Problem != nil {
		j.Log.Warn("power control failed", "machine", j.m.Name, "reason", n.Problem.Text)
	}
	j.m = result.(*fleet.Machine)
	return nil
}

// step returns nil once the log allows this node to take the step.
func (j *job) step(ctx context.Context, step fleet.PowerStep) error {
	return j.noteStep(ctx, fleet.NotePower{Step: step})
}

func (j *job) noteStep(ctx context.Context, n fleet.NotePower) error {
	seq := j.m.Power.Seq
	if j.yields() || j.note(ctx, n) != nil || j.m.Power.Seq != seq || j.term() != j.leads {
		return errOvertaken
	}
	return nil
}
