package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
)

// labRun runs a rack and prints one line per event, with the seconds since its start.
type labRun struct {
	out         io.Writer
	images      []labImage
	autoApprove bool
	untilUp     bool
	demo        bool

	rack       *lab.Rack
	operator   *operator
	machines   []lab.MachineState
	asked      map[string]bool // machines that have a task
	registered map[string]bool // machines whose BMC the node knows

	mu      sync.Mutex
	printed map[string]string    // task or machine → its last line
	tasks   map[string]api.Task  // MAC → its newest task
	powered map[string]time.Time // machine's name → when it was powered on
	reports map[string]time.Time // MAC → when its agent first reported
	logins  map[string]lab.Match // machine's name → its login prompt
}

type labImage struct{ name, file string }

// errUp ends the run when all machines are up.
var errUp = errors.New("every machine is up")

func (s *labRun) run(ctx context.Context, o lab.Options) error {
	s.printed, s.tasks, s.asked = map[string]string{}, map[string]api.Task{}, map[string]bool{}
	s.powered, s.reports, s.logins = map[string]time.Time{}, map[string]time.Time{}, map[string]lab.Match{}
	s.registered = map[string]bool{}
	o.StartOff = true
	rackCtx, stop := context.WithCancel(ctx)
	defer stop()
	rack, err := lab.Start(rackCtx, o)
	if err != nil {
		return err
	}
	s.rack, s.operator = rack, &operator{rack: rack.Client(), limit: askLimit}
	err = s.drive(ctx)
	stop()
	if gone := rack.Wait(); gone != nil {
		return gone
	}
	if errors.Is(err, errUp) {
		if s.untilUp {
			s.figures()
		}
		return nil
	}
	if (s.untilUp || s.demo) && err == nil {
		return errors.New("stopped before every machine was up")
	}
	return err
}

// drive prepares the cluster, powers the machines on and follows their progress.
func (s *labRun) drive(ctx context.Context) error {
	at, err := s.operator.choose(ctx)
	if err != nil {
		return err
	}
	node := client.AtTheNode(at.DataDir())
	for _, i := range s.images {
		s.say(at.Name, "importing image %s from %s", i.name, i.file)
		img, err := (&importing{order: api.ImageOrder{Name: i.name}}).run(ctx, node, i.file)
		if err != nil {
			return fmt.Errorf("import image %s: %w", i.name, err)
		}
		s.say(at.Name, "image %s is ready: %s, stored %s", img.Name, size(img.SizeBytes), size(img.StoredBytes))
	}
	if s.autoApprove {
		if err := dropSecondApproval(ctx, node); err != nil {
			return err
		}
	}
	if err := s.operator.addBMCNetwork(ctx); err != nil {
		return err
	}
	state, err := s.rack.Client().State(ctx)
	if err != nil {
		return err
	}
	s.machines = state.Machines
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { // a failed rack ends the run
		gone := make(chan error, 1)
		go func() { gone <- s.rack.Wait() }()
		select {
		case err := <-gone:
			return err
		case <-ctx.Done():
			return nil
		}
	})
	group.Go(func() error {
		return followAt(ctx, &ring{named: node, reach: s.reach}, func(u client.Update) error { return s.update(ctx, u) })
	})
	for _, m := range s.machines {
		s.mu.Lock()
		s.powered[m.Name] = time.Now()
		s.mu.Unlock()
		if err := s.rack.Client().PowerOn(ctx, m.Name); err != nil {
			return errors.Join(err, group.Wait())
		}
		if s.untilUp {
			group.Go(func() error { return s.awaitLogin(ctx, m) })
		}
	}
	if err := s.invite(ctx, state.Nodes); err != nil {
		return errors.Join(err, group.Wait())
	}
	if s.demo {
		group.Go(func() error { return labDemo{s, node}.play(ctx) })
	}
	return group.Wait()
}

// reach connects to another node of the rack through its local socket.
func (s *labRun) reach(m api.Member) *client.Client {
	for _, n := range s.rack.Nodes() {
		if n.Name == m.Name {
			return client.AtTheNode(n.DataDir())
		}
	}
	return nil
}

// invite prints the dashboards' addresses. One sign-in link covers the whole cluster.
func (s *labRun) invite(ctx context.Context, nodes []lab.NodeState) error {
	var code api.SignInCode
	err := s.operator.ask(ctx, func(ctx context.Context, c *client.Client, _ bool) (err error) {
		code, err = c.NewLoginCode(ctx, "")
		return err
	})
	if err != nil {
		return fmt.Errorf("create a login link: %w", err)
	}
	fmt.Fprintf(s.out, "\n          open %s\n", client.LoginLink(nodes[0].URL, code.Code))
	for _, n := range nodes[1:] {
		fmt.Fprintf(s.out, "          then also %s\n", n.URL)
	}
	fmt.Fprintf(s.out, "          (the link works once; LPMOS_DATA_DIR=%s lpmos login-link prints another. Ctrl-C stops the rack)\n\n", nodes[0].DataDir())
	return nil
}

// update prints a change and, with --auto-approve, acts on it.
func (s *labRun) update(ctx context.Context, u client.Update) error {
	if u.Snapshot != nil {
		return s.catchUp(ctx, u.Snapshot)
	}
	f := u.Frame
	switch f.Type {
	case "hardware":
		if f.Machine == nil {
			return nil
		}
		s.reported(f.Machine)
		s.sayOnce(f.MachineID, s.machineName(firstMAC(f.Machine)), "reported: "+hardware(f.Machine.Summary))
		return s.machine(ctx, f.Machine)
	case "machine":
		if f.Machine != nil {
			return s.machine(ctx, f.Machine)
		}
	case "task_created", "status", "progress":
		if f.Task != nil {
			s.task(*f.Task)
		}
	case api.FrameProgressBatch:
		for _, it := range f.Items {
			s.progress(it.TaskID, it.Progress)
		}
	case api.FrameSighting:
		if f.Kind != "dhcp" && f.Kind != "router" && f.Step != "asked" { // those are shown on the machine's page
			s.say(s.machineName(f.MAC), "%s", f.Text)
		}
	}
	if f.Task != nil {
		return s.checkFailed(f.Task)
	}
	return nil
}

// catchUp processes a snapshot, since changes during a disconnect are not sent again.
func (s *labRun) catchUp(ctx context.Context, snap *api.Snapshot) error {
	for _, t := range snap.Tasks {
		s.task(t)
		if err := s.checkFailed(&t); err != nil {
			return err
		}
	}
	for _, m := range snap.Machines {
		s.reported(&m)
		if err := s.machine(ctx, &m); err != nil {
			return err
		}
	}
	return nil
}

// checkFailed ends the run if a task failed that had to succeed.
func (s *labRun) checkFailed(t *api.Task) error {
	if t.Status == wire.StatusFailed && (s.untilUp || s.demo) {
		return fmt.Errorf("task %s failed: %s", t.ID, t.Error.Message)
	}
	return nil
}

// reported records when a machine's agent first reported.
func (s *labRun) reported(m *api.Machine) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if mac := firstMAC(m); s.reports[mac].IsZero() {
		s.reports[mac] = m.ReportedAt
	}
}

func (s *labRun) task(t api.Task) {
	s.mu.Lock()
	s.tasks[t.TargetMAC] = t
	s.mu.Unlock()
	if t.Status == wire.StatusInstalling {
		s.progress(t.ID, t.Progress)
		return
	}
	s.sayOnce(t.ID, s.machineName(t.TargetMAC), t.PhaseText)
}

// progress prints each new stage and every ten percent of an install.
func (s *labRun) progress(taskID string, p *wire.Progress) {
	if p == nil {
		return
	}
	who := ""
	s.mu.Lock()
	for mac, t := range s.tasks {
		if t.ID == taskID {
			who = s.machineName(mac)
		}
	}
	s.mu.Unlock()
	s.sayOnce(taskID, who, fmt.Sprintf("%s, %d %%", p.Stage, int(p.Percentage)/10*10))
}

// machine registers the BMC of a machine that has reported, and prints what the node does with it.
func (s *labRun) machine(ctx context.Context, m *api.Machine) error {
	mac := firstMAC(m)
	if ours := s.hostname(mac) != ""; ours && !m.ReportedAt.IsZero() && !s.registered[m.ID] {
		s.registered[m.ID] = true
		if err := s.operator.registerBMC(ctx, mac); err != nil {
			s.say("rack", "%v", err) // the user may have removed the BMC network
		}
	}
	if text := cmp.Or(m.Power.Doing, m.Power.Problem); text != "" {
		s.sayOnce("power of "+m.ID, s.machineName(mac), m.Power.Driver+": "+text)
	}
	return s.install(ctx, m)
}

// install creates and approves an install of the first image on a waiting machine. The rack's disks
// hold nobody's data.
func (s *labRun) install(ctx context.Context, m *api.Machine) error {
	if !s.autoApprove || m.Phase != api.PhaseDiscovered || len(m.IDs.MACs) == 0 {
		return nil
	}
	if s.asked[m.ID] {
		return nil
	}
	mac := firstMAC(m)
	osType, osVersion, _ := strings.Cut(s.images[0].name, "-")
	req := api.TaskRequest{MachineID: m.ID, OSType: osType, OSVersion: osVersion,
		NetworkConfig: &fleet.NetworkConfig{Hostname: s.hostname(mac)}}
	var p api.Preview
	err := s.operator.ask(ctx, func(ctx context.Context, c *client.Client, _ bool) (err error) {
		p, err = c.Plan(ctx, req)
		return err
	})
	if err != nil {
		return err
	}
	if p.Plan == nil {
		return fmt.Errorf("no plan for %s: %s", s.machineName(mac), p.Problem)
	}
	s.say(s.machineName(mac), "auto-approving: erase %s (%s), install %s", p.Plan.Erase, size(p.Plan.Erase.SizeBytes), p.Plan.Image.Name)
	req.Approve = &api.TaskApproval{PlanHash: p.PlanHash, ConfirmSerial: p.Confirm, Notes: "approved by the virtual rack"}
	err = s.operator.ask(ctx, func(ctx context.Context, c *client.Client, again bool) error {
		t, err := c.CreateTask(ctx, req)
		if refusedAgain(err, again) {
			return nil // the task arrives through the feed
		}
		if err == nil {
			s.task(t)
		}
		return err
	})
	if err != nil {
		return err
	}
	s.asked[m.ID] = true
	return nil
}

// hostname of a machine of this rack: its name and its firmware.
func (s *labRun) hostname(mac string) string {
	for _, m := range s.machines {
		if m.MAC == mac {
			return m.Name + "-" + m.Firmware
		}
	}
	return ""
}

// machineName is what the rack calls a machine.
func (s *labRun) machineName(mac string) string {
	for _, m := range s.machines {
		if m.MAC == mac {
			return m.Name
		}
	}
	return mac
}

// say prints a line the way the rack prints its own.
func (s *labRun) say(who, format string, args ...any) {
	fmt.Fprintf(s.out, "%8.1fs  %-5s %s\n", time.Since(s.rack.Started()).Seconds(), who, fmt.Sprintf(format, args...))
}

// sayOnce prints a line about a thing unless it repeats the previous one.
func (s *labRun) sayOnce(thing, who, text string) {
	s.mu.Lock()
	again := s.printed[thing] == text
	s.printed[thing] = text
	s.mu.Unlock()
	if !again {
		s.say(who, "%s", text)
	}
}
