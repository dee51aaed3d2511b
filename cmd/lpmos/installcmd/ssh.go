package installcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"
	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/tunnel"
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
	relayFlags
	cmd    *cobra.Command
	node   *cli.Node
	client *client.Client
	given  []*sshHost          // all that the command names
	hosts  map[string]*sshHost // by the id of their machine
	// unread are the machines that the review leaves out.
	unread []types.ReviewRow
	agents map[string]func() ([]byte, error) // by architecture
	batch  string                            // its id, once it is approved
	jumps  jumpHosts

	login    sync.Mutex // ssh may ask at the terminal
	printing sync.Mutex
	// printedKey is the last recovery key that was printed. printing guards it.
	printedKey string
}

// sshHost is one running system.
type sshHost struct {
	destination   destination
	machine, name string // both are empty for a host that was given alone, until it has been read
	session       *sshSession
	node          string         // that it reaches
	inventory     wire.Inventory // as its agent has read it
	err           error
	unreachable   bool // it has no route to a node
	bareRoot      bool // as in wire.TakeoverAnswer

	// With --relay:
	path         sshPath
	earlier      *types.Relay // what an earlier run has left unfinished, or nil
	stage        stage
	relayKey     string
	link         *agentLink // nil while it runs an OS
	oldHostKey   string     // a fingerprint
	oldRootDisks []wire.DiskID
	installedKey string        // the fingerprint of the host key that the agent has installed, if it is known
	newHostKey   ssh.PublicKey // nil until the new OS has answered
	moved        bool          // the new OS has answered at another address or port
	newAddress   string        // where the new OS responded, if not at the old address
	reconnecting atomic.Bool
	reportFile   string
}

func newTakeover(cmd *cobra.Command, node *cli.Node, c *client.Client, relay relayFlags) *takeover {
	t := &takeover{relayFlags: relay, cmd: cmd, node: node, client: c,
		hosts: map[string]*sshHost{}, agents: map[string]func() ([]byte, error){}}
	for _, arch := range []string{"amd64", "arm64"} {
		t.agents[arch] = sync.OnceValues(func() ([]byte, error) { return c.TakeoverAgent(cmd.Context(), arch) })
	}
	node.ShowRecoveryKey = t.printRecoveryKey
	return t
}

// begin returns the machines to review, or done if the command has resumed an earlier run instead.
func (t *takeover) begin(flags *reviewFlags, pattern string, names []string, filter string) (_ types.Selection, done bool, err error) {
	t.given, err = t.hostsFor(t.cmd.Context(), pattern, names, filter)
	if err == nil && t.relay {
		done, err = t.resume(flags)
	}
	if err != nil || done {
		return types.Selection{}, done, err
	}
	flags.restart = t.startsAgents()
	if !t.startsAgents() {
		return t.selectIdle(), false, nil
	}
	read, err := t.survey()
	return read, false, err
}

// end closes all connections, and says what the user can do next. failure is the command's error.
func (t *takeover) end(failure error) {
	for _, h := range t.given {
		h.session.close()
		h.link.close()
		// The command has ended before it got to this host, as by Ctrl-C while it looked for the agent.
		isLeftInAgent := h.earlier != nil && h.earlier.Key != "" && h.session == nil && h.err == nil
		if failure != nil && t.batch == "" && isLeftInAgent {
			t.say(h, t.outlook(t.cmd.Context(), h, h.earlier.TaskID, nil))
		}
	}
	t.jumps.close()
	t.showLogins()
	if t.relay {
		t.offerHardwareReports(failure)
	}
	if t.batch == "" && slices.ContainsFunc(t.given, func(h *sshHost) bool { return h.unreachable }) {
		t.node.OfferWithFlag(t.cmd, "to relay the install through this computer, so that the server needs no route to the node", "--relay")
	}
}

func (t *takeover) say(h *sshHost, text string) {
	t.printing.Lock()
	defer t.printing.Unlock()
	if t.relay && cli.IsTerminal(t.cmd.ErrOrStderr()) {
		_, _ = fmt.Fprint(t.cmd.ErrOrStderr(), cli.ClearLine) // the status line
	}
	cli.Row(t.cmd.ErrOrStderr(), time.Now().Format(time.TimeOnly)+"  "+cmp.Or(h.name, h.destination.String())+": "+text)
}

// hostsFor fills in the destination for each machine that is meant.
func (t *takeover) hostsFor(ctx context.Context, pattern string, names []string, filter string) (hosts []*sshHost, err error) {
	given, err := parseDestination(pattern)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	isPattern := strings.Contains(pattern, "{address}") || strings.Contains(pattern, "{name}")
	if !isPattern && filter == "" && !cli.AreSeveral(ctx, t.client, names) {
		name := strings.Join(names, "")
		id, err := cli.WholeMachineID(ctx, t.client, name)
		return []*sshHost{{destination: given, machine: id, name: name}}, err
	}
	machines, err := t.machinesFor(ctx, names, filter)
	if len(machines) > 1 && !isPattern {
		return nil, &cli.UsageError{Err: errors.New("for multiple machines, --ssh must contain {address} or {name}, as in --ssh root@{address}")}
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
			h.err = errors.New("the machine's IP address is unknown; set it with lpmos machine set " + m.Name + " --address ADDRESS")
		}
		hosts = append(hosts, h)
	}
	return hosts, err
}

func (t *takeover) machinesFor(ctx context.Context, names []string, filter string) ([]types.Machine, error) {
	machines, err := confirm.NamedOrMatching(t.cmd, t.client, names, filter)
	if err != nil {
		return nil, err
	}
	var group errgroup.Group
	group.SetLimit(hostsAtOnce)
	for i, m := range machines {
		if m.Installed != nil { // a list leaves out the login
			group.Go(func() (err error) {
				machines[i], err = t.client.Machine(ctx, m.ID)
				return err
			})
		}
	}
	return machines, group.Wait()
}

// survey has the node record every host, and returns the machines of those that can be taken over.
func (t *takeover) survey() (read types.Selection, err error) {
	ctx := t.cmd.Context()
	hosts := t.given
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
	t.say(h, "collecting hardware and network details")
	answer, line, err := t.look(ctx, h)
	h.unreachable = answer.Unreachable
	h.bareRoot = answer.BareRoot
	if err != nil {
		return err
	}
	survey := types.Survey{Machine: h.machine, Answer: []byte(line)}
	if t.relay {
		survey.Relay = h.path.relayName()
		if err := t.cancelEarlier(ctx, h, answer.Inventory); err != nil {
			return err
		}
	}
	m, err := t.client.Survey(ctx, survey)
	if err != nil {
		return err
	}
	h.machine, h.name, h.node = m.ID, m.Name, answer.Node
	for _, note := range answer.Notes {
		t.say(h, "note: "+note)
	}
	return nil
}

// look has the agent do all but start.
func (t *takeover) look(ctx context.Context, h *sshHost) (answer wire.TakeoverAnswer, line string, err error) {
	begin := t.client.BeginTakeover
	if t.relay {
		begin = t.client.BeginRelayedTakeover
	}
	step, err := begin(ctx)
	if err != nil && !t.relay { // a node without a boot port can still relay
		_, relayErr := t.client.BeginRelayedTakeover(ctx)
		answer.Unreachable = relayErr == nil
	}
	if err == nil {
		err = t.connect(ctx, h)
	}
	if err != nil {
		return answer, "", err
	}
	var pathCheck errgroup.Group
	if t.relay {
		pathCheck.Go(func() error { return t.checkPath(ctx, h) })
	}
	answer, line, err = h.session.ask(step.Request)
	h.inventory = answer.Inventory
	if storage := h.inventory.HostStorage(); storage != nil {
		h.oldRootDisks = storage.RootDisks
	}
	if pathCheck.Wait() != nil && err == nil {
		err = t.checkPath(ctx, h) // the upload may have starved the first try
	}
	return answer, line, err
}

func (t *takeover) connect(ctx context.Context, h *sshHost) error {
	if h.session.isOpen() {
		return nil
	}
	t.login.Lock()
	session, arch, err := dialSSH(ctx, h.destination, remoteScript)
	t.login.Unlock()
	if err != nil {
		return err
	}
	h.session = session
	agent, err := t.agents[arch]()
	if err != nil {
		return err
	}
	session.sendFile = func(request []byte, name string) error {
		var req wire.TakeoverRequest
		if err := json.Unmarshal(request, &req); err != nil {
			return err
		}
		if strings.HasSuffix(name, "/kernel") {
			t.say(h, "uploading the boot image")
		}
		return tunnel.SendFile(ctx, session.in, t.nodeDialer(""), req, name)
	}
	_, err = session.run(agent, wire.TakeoverGreeting)
	return err
}

// amend has a review say how its machines are started.
func (t *takeover) amend(review *types.Review) {
	for i := range review.Machines {
		row := &review.Machines[i]
		if !t.startsAgents() {
			row.Start = &types.Start{How: types.StartByHand, Text: "already running the agent; keep this command running until the install completes"}
			continue
		}
		if row.PlanHash == "" {
			next := "use --restart"
			if t.relay {
				next = "run the command again, from a rescue system if this repeats"
			}
			row.Problem = cmp.Or(row.Problem, "the disks cannot be approved while the OS is running; "+next)
		}
		row.Start = &types.Start{How: types.StartByHand, Text: types.StartOverSSHText}
		if t.relay {
			row.Start.Text = types.StartOverRelay
		}
	}
	review.Machines = append(review.Machines, t.unread...)
	if len(review.ImageWaits) > 0 {
		review.ImageWaits = append(review.ImageWaits, "With --ssh, the running OS is shut down immediately, and the agent "+
			"then waits for the image. To avoid this downtime, run the command after the image is copied.")
	}
}
