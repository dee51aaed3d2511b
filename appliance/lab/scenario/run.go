package scenario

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

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Options say what is to happen on the rack.
type Options struct {
	Out         io.Writer
	Images      []Image // to import; the first is the one to install
	AutoApprove bool    // install every machine that reports
	UntilUp     bool    // end when every machine has booted from its own disk
	Demo        bool    // install machines that are off, reinstall them while they run, and end
	Next        string  // what a person should do once the rack runs, if anything
	Commands    Commands
}

// Image is a file to import, and the name that it gets.
type Image struct{ Name, File string }

// Commands are the parts of the command line that a run uses, so that it acts and speaks as they do.
type Commands interface {
	// Import sends an image to a node.
	Import(ctx context.Context, node *client.Client, image Image) (types.Image, error)
	// Follow passes every update to f. If the node fails, it continues at one that reach returns.
	Follow(ctx context.Context, node *client.Client, reach func(types.Member) *client.Client, f func(client.Update) error) error
	// Hardware describes a machine in one line.
	Hardware(types.Summary) string
}

// run runs a rack and prints one line per event, with the seconds since its start.
type run struct {
	Options

	rack       *lab.Rack
	operator   *Operator
	machines   []lab.MachineState
	asked      map[string]bool // machines that have a task
	registered map[string]bool // machines whose BMC the node knows

	mu      sync.Mutex
	printed map[string]string     // task or machine → its last line
	tasks   map[string]types.Task // MAC → its newest task
	powered map[string]time.Time  // machine's name → when it was powered on
	reports map[string]time.Time  // MAC → when its agent first reported
	logins  map[string]lab.Match  // machine's name → its login prompt
}

// errUp ends the run when all machines are up.
var errUp = errors.New("every machine is up")

// Run builds a rack and runs it until ctx ends or the scenario is over. With UntilUp, it returns how
// long the machines took.
func Run(ctx context.Context, o lab.Options, scenario Options) ([]Timing, error) {
	s := &run{Options: scenario}
	s.printed, s.tasks, s.asked = map[string]string{}, map[string]types.Task{}, map[string]bool{}
	s.powered, s.reports, s.logins = map[string]time.Time{}, map[string]time.Time{}, map[string]lab.Match{}
	s.registered = map[string]bool{}
	o.StartOff = true
	rackCtx, stop := context.WithCancel(ctx)
	defer stop()
	rack, err := lab.Start(rackCtx, o)
	if err != nil {
		return nil, err
	}
	s.rack, s.operator = rack, &Operator{rack: rack.Client(), limit: askLimit}
	err = s.drive(ctx)
	stop()
	if gone := rack.Wait(); gone != nil {
		return nil, gone
	}
	if errors.Is(err, errUp) {
		if s.UntilUp {
			return s.timings(), nil
		}
		return nil, nil
	}
	if (s.UntilUp || s.Demo) && err == nil {
		return nil, errors.New("stopped before all machines had booted")
	}
	return nil, err
}

// drive prepares the cluster, powers the machines on and follows their progress.
func (s *run) drive(ctx context.Context) error {
	at, err := s.operator.choose(ctx)
	if err != nil {
		return err
	}
	node := client.AtTheNode(at.DataDir())
	for _, i := range s.Images {
		s.say(at.Name, "importing image %s from %s", i.Name, i.File)
		img, err := s.Commands.Import(ctx, node, i)
		if err != nil {
			return fmt.Errorf("cannot import image %s: %w", i.Name, err)
		}
		s.say(at.Name, "image %s is ready: %s, stored %s", img.Name, plain.Bytes(img.SizeBytes), plain.Bytes(img.StoredBytes))
	}
	if s.AutoApprove {
		if err := DropSecondApproval(ctx, node); err != nil {
			return err
		}
	}
	for _, site := range lab.SitesOf(s.rack.Nodes()) {
		if err := s.operator.AddBMCNetwork(ctx, site); err != nil {
			return err
		}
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
		return s.Commands.Follow(ctx, node, s.reach, func(u client.Update) error { return s.update(ctx, u) })
	})
	for _, m := range s.machines {
		s.mu.Lock()
		s.powered[m.Name] = time.Now()
		s.mu.Unlock()
		if err := s.rack.Client().PowerOn(ctx, m.Name); err != nil {
			return errors.Join(err, group.Wait())
		}
		if s.UntilUp {
			group.Go(func() error { return s.awaitLogin(ctx, m) })
		}
	}
	if err := s.invite(ctx, state.Nodes); err != nil {
		return errors.Join(err, group.Wait())
	}
	if s.Demo {
		group.Go(func() error { return demo{s, node}.play(ctx) })
	}
	return group.Wait()
}

// reach connects to another node of the rack through its local socket.
func (s *run) reach(m types.Member) *client.Client {
	for _, n := range s.rack.Nodes() {
		if n.Name == m.Name {
			return client.AtTheNode(n.DataDir())
		}
	}
	return nil
}

// invite prints the dashboards' addresses. One sign-in link covers the whole cluster.
func (s *run) invite(ctx context.Context, nodes []lab.NodeState) error {
	var code types.SignInCode
	err := s.operator.Ask(ctx, func(ctx context.Context, c *client.Client, _ bool) (err error) {
		code, err = c.NewLoginCode(ctx, "")
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot create a sign-in link: %w", err)
	}
	_, _ = fmt.Fprintf(s.Out, "\n          open %s\n", client.LoginLink(nodes[0].URL, code.Code))
	for _, n := range nodes[1:] {
		_, _ = fmt.Fprintf(s.Out, "          other node: %s\n", n.URL)
	}
	_, _ = fmt.Fprintf(s.Out, "          (one-time link; for a new one, run LPMOS_NODE= LPMOS_DATA_DIR=%s lpmos login-link. Ctrl-C stops the rack)\n\n", nodes[0].DataDir())
	if s.Next != "" {
		_, _ = fmt.Fprintf(s.Out, "          %s\n\n", s.Next)
	}
	return nil
}

// update prints a change and, with --auto-approve, acts on it.
func (s *run) update(ctx context.Context, u client.Update) error {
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
		s.sayOnce(f.MachineID, s.machineName(firstMAC(f.Machine)), "reported: "+s.Commands.Hardware(f.Machine.Summary))
		return s.machine(ctx, f.Machine)
	case "machine":
		if f.Machine != nil {
			return s.machine(ctx, f.Machine)
		}
	case "task_created", "status", "progress":
		if f.Task != nil {
			s.task(*f.Task)
		} else {
			s.progress(f.TaskID, f.Progress)
		}
	case types.FrameProgressBatch:
		for _, it := range f.Items {
			s.progress(it.TaskID, it.Progress)
		}
	case types.FrameSighting:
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
func (s *run) catchUp(ctx context.Context, snap *types.Snapshot) error {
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
func (s *run) checkFailed(t *types.Task) error {
	if t.Status == wire.StatusFailed && (s.UntilUp || s.Demo) {
		return fmt.Errorf("task %s failed: %s", t.ID, t.Error.Message)
	}
	return nil
}

// reported records when a machine's agent first reported.
func (s *run) reported(m *types.Machine) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if mac := firstMAC(m); s.reports[mac].IsZero() {
		s.reports[mac] = m.ReportedAt
	}
}

func (s *run) task(t types.Task) {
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
func (s *run) progress(taskID string, p *wire.Progress) {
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
func (s *run) machine(ctx context.Context, m *types.Machine) error {
	mac := firstMAC(m)
	if ours := s.hostname(mac) != ""; ours && !m.ReportedAt.IsZero() && !s.registered[m.ID] {
		s.registered[m.ID] = true
		if err := s.operator.RegisterBMC(ctx, mac); err != nil {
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
func (s *run) install(ctx context.Context, m *types.Machine) error {
	if !s.AutoApprove || m.Phase != types.PhaseDiscovered || len(m.IDs.MACs) == 0 {
		return nil
	}
	if s.asked[m.ID] {
		return nil
	}
	mac := firstMAC(m)
	osType, osVersion, _ := strings.Cut(s.Images[0].Name, "-")
	req := types.TaskRequest{MachineID: m.ID, OSType: osType, OSVersion: osVersion,
		NetworkConfig: &fleet.NetworkConfig{Hostname: s.hostname(mac)}}
	var p types.Preview
	err := s.operator.Ask(ctx, func(ctx context.Context, c *client.Client, _ bool) (err error) {
		p, err = s.operator.planWithLogin(ctx, c, &req)
		return err
	})
	if err != nil {
		return err
	}
	if p.Plan == nil {
		return fmt.Errorf("no plan for %s: %s", s.machineName(mac), p.Problem)
	}
	s.say(s.machineName(mac), "auto-approving: erase %s (%s), install %s", p.Plan.Erase, plain.Bytes(p.Plan.Erase.SizeBytes), p.Plan.Image.Name)
	req.Approve = &types.TaskApproval{PlanHash: p.PlanHash, ConfirmSerial: p.Confirm, Notes: "approved by the virtual rack"}
	err = s.operator.Ask(ctx, func(ctx context.Context, c *client.Client, again bool) error {
		t, err := c.CreateTask(ctx, req)
		if RefusedAgain(err, again) {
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
func (s *run) hostname(mac string) string {
	for _, m := range s.machines {
		if m.MAC == mac {
			return m.Name + "-" + m.Firmware
		}
	}
	return ""
}

// machineName is what the rack calls a machine.
func (s *run) machineName(mac string) string {
	for _, m := range s.machines {
		if m.MAC == mac {
			return m.Name
		}
	}
	return mac
}

func firstMAC(m *types.Machine) string {
	if len(m.IDs.MACs) == 0 {
		return ""
	}
	return m.IDs.MACs[0]
}

// say prints a line the way the rack prints its own.
func (s *run) say(who, format string, args ...any) {
	for _, m := range s.machines {
		if m.Name == who {
			who = m.LogName()
		}
	}
	_, _ = fmt.Fprintf(s.Out, "%8.1fs  %-11s %s\n", time.Since(s.rack.Started()).Seconds(), who, fmt.Sprintf(format, args...))
}

// sayOnce prints a line about a thing unless it repeats the previous one.
func (s *run) sayOnce(thing, who, text string) {
	s.mu.Lock()
	again := s.printed[thing] == text
	s.printed[thing] = text
	s.mu.Unlock()
	if !again {
		s.say(who, "%s", text)
	}
}
