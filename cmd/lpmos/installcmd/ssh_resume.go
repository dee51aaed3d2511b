package installcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// stage is where an earlier run has left a relayed host.
type stage int

const (
	stageRunning stage = iota // it runs an OS, and gets a survey and a review
	stageIdle                 // its agent waits without a task, so it gets only a review
	stageResumed              // its install goes on as it was approved
)

// unfinished returns the host's newest relayed install that is not over, or nil.
func (t *takeover) unfinished(ctx context.Context, h *sshHost) (*types.Relay, error) {
	relays, err := t.client.Relays(ctx, h.path.relayName())
	for _, r := range relays {
		if h.machine == "" || h.machine == r.MachineID || h.machine == r.Name {
			r.Status = cmp.Or(r.Status, wire.StatusCancelled) // its task was deleted
			return &r, nil
		}
	}
	return nil, err
}

// recall asks the node what earlier runs have left unfinished. It contacts no host.
func (t *takeover) recall(ctx context.Context) (err error) {
	for _, h := range t.given {
		if h.err == nil {
			h.path, h.err = newSSHPath(h.destination, sshConfig(ctx, h.destination), &t.jumps)
		}
		if h.err != nil {
			continue
		}
		h.earlier, err = t.unfinished(ctx, h)
		if err != nil {
			return err
		}
	}
	return nil
}

// resume finishes the installs that an earlier run has begun. If there are any, the command does nothing else.
func (t *takeover) resume(flags *reviewFlags) (done bool, err error) {
	ctx := t.cmd.Context()
	if err := t.recall(ctx); err != nil {
		return false, err
	}
	if flags.dryRun {
		return t.sayWouldResume()
	}
	now := t.noteOfCommand()
	group, groupCtx := errgroup.WithContext(ctx)
	for _, h := range t.given {
		if h.earlier != nil {
			group.Go(func() error { return t.locate(groupCtx, h, now) })
		}
	}
	if err := group.Wait(); err != nil {
		return false, err
	}

	var batches []string
	for _, h := range t.given {
		if h.earlier == nil || slices.Contains(batches, h.earlier.BatchID) {
			continue
		}
		if h.stage == stageResumed || t.isBetweenTurns(ctx, h) {
			batches = append(batches, h.earlier.BatchID)
		}
	}
	if len(batches) == 0 {
		return false, nil
	}
	isUp := t.upIn(ctx, batches...)
	var others []types.BatchItem
	for _, h := range t.given {
		isQueued := h.wasNeverStarted() && slices.Contains(batches, h.earlier.BatchID)
		switch {
		case h.stage == stageResumed || isQueued:
			t.hosts[h.earlier.MachineID] = h
			if err := t.reprintRecoveryKey(ctx, h); err != nil {
				return true, err
			}
		case !isUp(h):
			others = append(others, types.BatchItem{MachineID: h.machine, Name: h.name, State: "left_out",
				Reason: "this run only resumes unfinished installs; install this machine afterward"})
		}
	}
	for _, id := range batches {
		err = cmp.Or(err, t.resumeBatch(flags, id, others))
	}
	return true, err
}

func (h *sshHost) wasNeverStarted() bool {
	return h.earlier != nil && h.earlier.Key == "" && isOpen(h.earlier.Status)
}

// isBetweenTurns reports whether h waits in a batch that has installed other hosts of this command. Starting over
// would erase those again.
func (t *takeover) isBetweenTurns(ctx context.Context, h *sshHost) bool {
	return h.wasNeverStarted() && slices.ContainsFunc(t.given, t.upIn(ctx, h.earlier.BatchID))
}

func isOpen(status wire.Status) bool {
	return !isAbandoned(status) && status != wire.StatusCompleted && status != wire.StatusInterrupted
}

// upIn returns a test of whether one of the batches has installed a host.
func (t *takeover) upIn(ctx context.Context, batches ...string) func(*sshHost) bool {
	up := map[string]bool{}
	for _, id := range batches {
		b, _ := t.client.Batch(ctx, id) // the next request reports a node that is away
		for _, item := range itemsIn(b, "up") {
			up[item.MachineID] = true
		}
	}
	return func(h *sshHost) bool { return up[h.machine] }
}

// sayWouldResume ends a dry run, which must not connect to an agent: that would let it write.
func (t *takeover) sayWouldResume() (done bool, err error) {
	var relays []types.Relay
	for _, h := range t.given {
		if h.earlier != nil && (isOpen(h.earlier.Status) || h.earlier.Written) {
			shown := *h.earlier
			shown.Key = ""
			relays = append(relays, shown)
		}
	}
	if relays == nil {
		return false, nil
	}
	t.node.OfferCommand(t.cmd)
	return true, t.node.Print(t.cmd.OutOrStdout(), map[string]any{"unfinished": relays}, func(w io.Writer) {
		for _, r := range relays {
			cli.Row(w, fmt.Sprintf("dry run: %s has an unfinished install (task %s is %s); "+
				"this would resume it or show a new review", r.Name, r.TaskID, r.Status))
		}
	})
}

func (t *takeover) resumeBatch(flags *reviewFlags, id string, leftOut []types.BatchItem) error {
	ctx := t.cmd.Context()
	b, err := t.client.Batch(ctx, id)
	if err != nil {
		return err
	}
	needsReview := func(h *sshHost) bool {
		return h.stage == stageResumed && h.earlier.BatchID == id && h.earlier.Status == wire.StatusNeedsReview
	}
	if !slices.ContainsFunc(t.given, needsReview) {
		return flags.follow(t.cmd, t.node, t.client, b, leftOut)
	}
	review, err := t.client.ReviewBatch(ctx, id, false)
	if err != nil {
		return err
	}
	flags.restart = false
	return flags.run(t.cmd, t.node, t.client, review, func(a types.BatchApproval) (types.Batch, error) {
		return t.client.ApproveBatch(ctx, id, a)
	})
}

// locate sets the stage of a host with an unfinished install, by what answers on its SSH port.
func (t *takeover) locate(ctx context.Context, h *sshHost, now runNote) (err error) {
	earlier := h.earlier
	isWritten := earlier.Status == wire.StatusCompleted
	if earlier.Key == "" && !isWritten {
		return nil // it was never shut down
	}
	note := loadNote(earlier.TaskID)
	changed := slices.Concat(note.changedFlags(now.Flags), note.changedFiles(now.Files))
	h.relayKey = earlier.Key
	h.oldHostKey = note.OldHostKey
	h.oldRootDisks = note.OldRootDisks
	task := types.Task{Status: earlier.Status}
	if earlier.TaskID != "" {
		task, err = t.client.Task(ctx, earlier.TaskID)
	}
	if err != nil {
		return err
	}
	if err := t.logInToJumpHost(ctx, h); err != nil {
		return err
	}

	if isWritten {
		m, err := t.client.Machine(ctx, earlier.MachineID)
		if err != nil {
			return err
		}
		h.installedKey = installedKey(m, earlier.TaskID)
	}

	var relay *tunnel.Relay
	switch {
	case isWritten && len(changed) > 0:
		t.say(h, "an earlier run wrote "+task.Image+" with different "+strings.Join(changed, ", ")+"; starting a new install")
		return nil
	case isWritten && h.runsOtherOS(ctx, task.Plan):
		t.say(h, "an earlier run wrote "+task.Image+", but the old OS or a rescue system is running; starting a new install")
		return nil
	case isOpen(earlier.Status) && len(changed) > 0:
		// Connecting to the agent would displace a first run that is still there.
		if h.currentHostKey(ctx) != "" {
			return nil
		}
		return t.refuseOtherSettings(task, changed)
	case earlier.TimedOut && h.installedKey == "":
		t.say(h, "an earlier run timed out waiting for the new OS. If a rescue system is running, it will be mistaken for the new OS; "+
			"to install from a rescue system, run this command again afterward")
	case !isWritten:
		t.say(h, "an earlier run did not finish; looking for the agent on "+h.path.address())
		relay, err = h.agentOrSSHD(ctx)
		if errors.Is(err, tunnel.ErrSSH) {
			t.say(h, "the server is running an OS instead of the agent; starting over with a new review")
			return nil
		}
		if err != nil {
			return err
		}
	}
	return t.rejoin(ctx, h, relay, task)
}

// rejoin relays for the agent of an earlier run. relay is nil if the OS is written.
func (t *takeover) rejoin(ctx context.Context, h *sshHost, relay *tunnel.Relay, task types.Task) error {
	h.machine = h.earlier.MachineID
	h.name = h.earlier.Name
	attached := time.Now()
	t.attach(h, relay)
	if task.Hardware != nil {
		h.inventory = *task.Hardware
	}
	if isOpen(task.Status) || task.Status == wire.StatusCompleted {
		h.stage = stageResumed
		t.say(h, "resuming the install of "+task.Image+" with the settings approved for task "+task.ID)
		return nil
	}
	// The node decides whether an idle agent stays or goes back to an untouched OS.
	if !h.earlier.Written && h.link.awaitHangUp(ctx) {
		return t.awaitOldOS(ctx, h)
	}
	h.stage = stageIdle
	t.say(h, fmt.Sprintf("the agent is idle and its last task ended (%s); starting over with a new review", task.Status))
	// The review needs the disks as they are now.
	for time.Since(attached) < catchUpTime {
		m, err := t.client.Machine(ctx, h.machine)
		if err != nil || (!m.Lost && m.ReportedAt.After(task.FinishedAt)) {
			return err
		}
		if err := pause(ctx, PowerPoll); err != nil {
			return err
		}
	}
	return nil
}

// awaitOldOS waits while the node sends an agent that has written nothing back.
func (t *takeover) awaitOldOS(ctx context.Context, h *sshHost) error {
	t.say(h, "the last task ended before writing to disk; waiting for the server to reboot into its old OS")
	h.link.update(func(s *linkState) { s.finishing = true })
	select {
	case <-h.link.done:
		h.link = nil
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(arrivalTime):
		return fmt.Errorf("%s did not reboot into its old OS; reset the server (its disks are unchanged)", h.name)
	}
}

func (t *takeover) refuseOtherSettings(task types.Task, changed []string) error {
	err := fmt.Errorf("%s has an unfinished install of %s with different %s; nothing was changed",
		task.MachineName, task.Image, strings.Join(changed, ", "))
	return &cli.Hinted{Err: &cli.ConflictError{Err: err}, Hint: "to resume, run the original command with the same files; " +
		"to use the new settings, first run " + t.lpmos("task cancel "+task.ID)}
}

// runsOtherOS reports whether an SSH server answers that is known not to be the new OS.
func (h *sshHost) runsOtherOS(ctx context.Context, plan *wire.Plan) bool {
	if h.installedKey == "" && h.survivingHostKey(plan) == "" {
		return false
	}
	current := h.currentHostKey(ctx)
	return current != "" && h.checkNewOS(current, plan) != nil
}

// currentHostKey returns a fingerprint, or "" if no sshd answers soon.
func (h *sshHost) currentHostKey(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	key, err := probe(ctx, h.path, readHostKey)
	if err != nil {
		return ""
	}
	return ssh.FingerprintSHA256(key)
}

// agentOrSSHD fails with tunnel.ErrSSH only if an sshd keeps answering, since one that is shutting down still does.
func (h *sshHost) agentOrSSHD(ctx context.Context) (*tunnel.Relay, error) {
	limited, cancel := context.WithTimeout(ctx, arrivalTime)
	defer cancel()
	answersLeft := 1
	if h.earlier.Status == wire.StatusApproved {
		answersLeft = 4
	}
	for {
		relay, err := h.findAgent(limited)
		if errors.Is(err, tunnel.ErrSSH) {
			answersLeft--
		}
		if err == nil || answersLeft == 0 {
			return relay, err
		}
		if pause(limited, sshdPause) != nil {
			return nil, cmp.Or(ctx.Err(), fmt.Errorf("no response from the agent or an SSH server on %s within %s (%v); "+
				"check your connection, then the server's console", h.path.address(), plain.Minutes(arrivalTime), err))
		}
	}
}

// cancelEarlier ends the task of an earlier run, once the survey has shown that its machine runs an OS.
func (t *takeover) cancelEarlier(ctx context.Context, h *sshHost, found wire.Inventory) error {
	if h.earlier == nil || !isOpen(h.earlier.Status) {
		return nil
	}
	m, err := t.client.Machine(ctx, h.earlier.MachineID)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(found.NICs, func(nic wire.NIC) bool { return slices.Contains(m.IDs.MACs, nic.MAC) }) {
		return nil // another machine has the address now
	}
	if _, err := t.client.CancelTask(ctx, h.earlier.TaskID); err != nil {
		return err
	}
	removeNote(h.earlier.TaskID)
	t.say(h, "canceled task "+h.earlier.TaskID+" from an earlier run")
	return nil
}

// selectIdle returns the hosts whose agents wait without a task. A batch cannot mix them with hosts that run an OS.
func (t *takeover) selectIdle() (idle types.Selection) {
	for _, h := range t.given {
		if h.stage == stageIdle {
			t.hosts[h.machine] = h
			idle.Machines = append(idle.Machines, h.machine)
			continue
		}
		t.unread = append(t.unread, types.ReviewRow{MachineID: h.machine, Name: h.name,
			Problem: "this run only retries failed installs; install this machine afterward"})
	}
	return idle
}

// startsAgents is false for nil, and if the hosts run their agents already.
func (t *takeover) startsAgents() bool {
	return t != nil && !slices.ContainsFunc(t.given, func(h *sshHost) bool { return h.stage != stageRunning })
}
