package installcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// hostsAtOnce is how many hosts are read at one time. So many keep their connection over the review.
const hostsAtOnce = 8

// takeover is what --ssh adds to an install: it reads the hosts before the review, and starts the agent on each
// after the approval. Keys stay with the person's ssh.
type takeover struct {
	cmd    *cobra.Command
	client *client.Client
	hosts  map[string]*sshHost // by the id of their machine
	// unread are the machines that the review leaves out.
	unread []types.ReviewRow
	agents map[string]func() ([]byte, error) // by architecture
	batch  string                            // its id, once it is approved

	login    sync.Mutex // ssh may ask at the terminal
	printing sync.Mutex
}

// sshHost is one running system.
type sshHost struct {
	destination   destination
	machine, name string // both are empty for a host that was given alone, until it has been read
	session       *sshSession
	node          string         // that it reaches
	inventory     wire.Inventory // as its agent has read it
	err           error
}

func newTakeover(cmd *cobra.Command, c *client.Client) *takeover {
	t := &takeover{cmd: cmd, client: c, hosts: map[string]*sshHost{}, agents: map[string]func() ([]byte, error){}}
	for _, arch := range []string{"amd64", "arm64"} {
		t.agents[arch] = sync.OnceValues(func() ([]byte, error) { return c.TakeoverAgent(cmd.Context(), arch) })
	}
	return t
}

func (t *takeover) close() {
	for _, h := range t.hosts {
		h.session.close()
	}
}

func (t *takeover) say(h *sshHost, text string) {
	t.printing.Lock()
	defer t.printing.Unlock()
	cli.Row(t.cmd.ErrOrStderr(), time.Now().Format(time.TimeOnly)+"  "+cmp.Or(h.name, h.destination.String())+": "+text)
}

// hostsFor fills in the destination for each machine that is meant.
func (t *takeover) hostsFor(ctx context.Context, pattern string, names []string, filter string) (hosts []*sshHost, err error) {
	given, err := parseDestination(pattern)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	isPattern := strings.Contains(pattern, "{address}") || strings.Contains(pattern, "{name}")
	if !isPattern && filter == "" && len(names) <= 1 {
		name := strings.Join(names, "")
		id, err := cli.WholeMachineID(ctx, t.client, name)
		return []*sshHost{{destination: given, machine: id, name: name}}, err
	}
	machines, err := t.machinesFor(ctx, names, filter)
	if len(machines) > 1 && !isPattern {
		return nil, &cli.UsageError{Err: errors.New("several machines cannot be one host; write it with {address} or {name}, as in --ssh root@{address}")}
	}
	for _, m := range machines {
		address := cmp.Or(m.IP(), m.AgentIP)
		if m.Login != nil { // where its system has come up
			address = cmp.Or(m.Login.Address, address)
		}
		h := &sshHost{destination: given.forMachine(m.Name, address), machine: m.ID, name: m.Name}
		if m.Login != nil && m.Login.Port != 0 && given.port == "" && given.host == "{address}" {
			h.destination.port = strconv.Itoa(m.Login.Port)
		}
		if address == "" && strings.Contains(pattern, "{address}") {
			h.err = errors.New("its address is not known; give it one: lpmos machine set " + m.Name + " --address ADDRESS")
		}
		hosts = append(hosts, h)
	}
	return hosts, err
}

func (t *takeover) machinesFor(ctx context.Context, names []string, filter string) (machines []types.Machine, err error) {
	selection, err := cli.NamedOrSelected(ctx, t.client, names, filter)
	if err != nil {
		return nil, err
	}
	if filter != "" {
		matches, err := t.client.SelectMachines(ctx, filter)
		if err == nil && len(matches) == 0 {
			err = confirm.NoMatch(ctx, t.client, filter)
		}
		if err != nil {
			return nil, err
		}
		for _, m := range matches {
			selection.Machines = append(selection.Machines, m.ID)
		}
	}
	for _, name := range selection.Machines {
		m, err := t.client.Machine(ctx, name)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(machines, func(other types.Machine) bool { return other.ID == m.ID }) {
			machines = append(machines, m)
		}
	}
	return machines, nil
}

// survey has the node record every host, and returns the machines of those that can be taken over.
func (t *takeover) survey(pattern string, names []string, filter string) (read types.Selection, err error) {
	ctx := t.cmd.Context()
	hosts, err := t.hostsFor(ctx, pattern, names, filter)
	if err != nil {
		return read, err
	}
	var group errgroup.Group
	group.SetLimit(hostsAtOnce)
	for i, h := range hosts {
		group.Go(func() error {
			if h.err == nil {
				h.err = t.read(ctx, h)
			}
			if h.err != nil || i >= hostsAtOnce {
				h.session.close()
			}
			return h.err
		})
	}
	failure := group.Wait()
	for _, h := range hosts {
		if h.err != nil {
			t.unread = append(t.unread, types.ReviewRow{MachineID: h.machine, Name: h.name, Problem: h.err.Error()})
			continue
		}
		t.hosts[h.machine], read.Machines = h, append(read.Machines, h.machine)
	}
	if failure != nil && len(read.Machines) == 0 {
		for _, h := range hosts[1:] {
			t.say(h, h.err.Error())
		}
		return read, fmt.Errorf("nothing was changed on %s: %w", hosts[0].destination, hosts[0].err)
	}
	return read, nil
}

func (t *takeover) read(ctx context.Context, h *sshHost) error {
	t.say(h, "reading its hardware and its network")
	answer, line, err := t.look(ctx, h)
	if err != nil {
		return err
	}
	m, err := t.client.Survey(ctx, types.Survey{Machine: h.machine, Answer: []byte(line)})
	if err != nil {
		return err
	}
	h.machine, h.name, h.node = m.ID, m.Name, answer.Node
	h.inventory = answer.Inventory
	for _, note := range answer.Notes {
		t.say(h, "note: "+note)
	}
	return nil
}

// look has the agent do all but start.
func (t *takeover) look(ctx context.Context, h *sshHost) (answer wire.TakeoverAnswer, line string, err error) {
	step, err := t.client.BeginTakeover(ctx)
	if err == nil {
		err = t.connect(ctx, h)
	}
	if err != nil {
		return answer, "", err
	}
	return h.session.ask(step.Request)
}

func (t *takeover) connect(ctx context.Context, h *sshHost) error {
	if h.session.isOpen() {
		return nil
	}
	t.login.Lock()
	session, arch, err := dialSSH(ctx, h.destination)
	t.login.Unlock()
	if err != nil {
		return err
	}
	h.session = session
	agent, err := t.agents[arch]()
	if err != nil {
		return err
	}
	return session.run(agent)
}

// amend has a review say how its machines are started.
func (t *takeover) amend(review *types.Review) {
	for i := range review.Machines {
		row := &review.Machines[i]
		if row.PlanHash == "" {
			row.Problem = cmp.Or(row.Problem, "its disks cannot be approved while it runs; use --restart")
		}
		row.Start = &types.Start{How: types.StartByHand, Text: types.StartOverSSH}
	}
	review.Machines = append(review.Machines, t.unread...)
	if len(review.ImageWaits) > 0 {
		review.ImageWaits = append(review.ImageWaits, "With --ssh, the running OS is shut down at once, and the machine "+
			"waits for the image in the agent. To avoid that downtime, run this command when the copy is complete.")
	}
}
