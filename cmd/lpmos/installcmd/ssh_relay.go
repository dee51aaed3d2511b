package installcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	taskPoll = 500 * time.Millisecond
	// shutdownAnswers is how often the old sshd may answer, in about 3 minutes, before the shutdown counts as failed.
	shutdownAnswers = 20
	// catchUpTime is how long a reconnected agent may take to tell the node how far it is.
	catchUpTime = 20 * time.Second
)

var (
	errReplaced   = errors.New("another instance of this command took over the install")
	errNoAgent    = errors.New("an SSH server responded instead of the agent")
	errNeedsAgain = errors.New("the approval is no longer valid")
)

// relayFlags are --relay and what goes with it.
type relayFlags struct {
	relay       bool
	standalone  bool
	bootTimeout time.Duration
}

func (r *relayFlags) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.relay, "relay", false,
		"with --ssh, relay the install through this computer if the server cannot reach the node; implies --wait")
	cmd.Flags().DurationVar(&r.bootTimeout, "boot-timeout", 15*time.Minute,
		"with --relay, how long to wait for SSH on the new OS")
}

func (r *relayFlags) check(cmd *cobra.Command) error {
	r.standalone, _ = cmd.Flags().GetBool("standalone")
	r.relay = r.relay || r.standalone
	switch {
	case r.relay && !cmd.Flags().Changed("ssh"):
		return &cli.UsageError{Err: errors.New("--relay requires --ssh, as in --ssh root@192.0.2.10 --relay")}
	case !r.relay && cmd.Flags().Changed("boot-timeout"):
		return &cli.UsageError{Err: errors.New("--boot-timeout requires --relay")}
	case r.bootTimeout <= 0:
		return &cli.UsageError{Err: errors.New("--boot-timeout must be positive, such as 30m")}
	case r.relay:
		return refuseUserDataFlags(cmd)
	}
	return nil
}

// lpmos returns a command for a hint, which reaches the same node as this one.
func (t *takeover) lpmos(words string) string {
	if t.standalone {
		return "lpmos " + words + " --standalone"
	}
	return "lpmos " + words
}

// relayName is how the node remembers where a relayed install goes. Two aliases of one host get the same.
func (p sshPath) relayName() string {
	if p.isDirect() {
		return p.address()
	}
	// Private addresses repeat behind different jump hosts. A ProxyCommand may hold a password.
	return p.address() + " via " + digest(p.option("proxyjump")+p.option("proxycommand"))
}

// checkPath proves, while the old OS still runs, that this command reaches the port by itself.
func (t *takeover) checkPath(ctx context.Context, h *sshHost) error {
	if err := t.logInToJumpHost(ctx, h); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	key, err := h.path.hostKey(ctx)
	if err != nil {
		return fmt.Errorf("ssh connected, but the relay cannot reach %s over the same path (%w); "+
			"the relay requires a plain TCP connection to the SSH port, either direct or through ProxyJump or ProxyCommand", h.path.address(), err)
	}
	h.oldHostKey = ssh.FingerprintSHA256(key)
	return nil
}

func (t *takeover) logInToJumpHost(ctx context.Context, h *sshHost) error {
	t.login.Lock()
	defer t.login.Unlock()
	return h.path.jump.logIn(ctx)
}

// relayInstall takes a host from wherever it is to its new OS. After an error, it has said what becomes of the host.
func (t *takeover) relayInstall(ctx, waiting context.Context, h *sshHost, taskID string) error {
	if h.stage != stageResumed {
		t.saveNote(h, taskID)
	}
	if h.link == nil {
		err := t.shutDown(ctx, waiting, h, taskID)
		if err != nil && !errors.Is(err, errMayBeShuttingDown) {
			t.say(h, err.Error()+"; "+t.withdraw(ctx, taskID))
			removeNote(taskID)
			return err
		}
		t.attach(h, nil)
	}
	defer h.link.close()

	task, err := t.awaitWritten(ctx, h, taskID)
	if err == nil {
		h.link.update(func(s *linkState) { s.finishing = true })
		h.reconnecting.Store(false)
		err = t.awaitFirstBoot(ctx, h, task)
	}
	if err == nil {
		removeNote(taskID)
		return nil
	}
	if ctx.Err() == nil {
		t.say(h, err.Error())
		t.saveHardwareReport(ctx, h)
	}
	h.link.close() // first, so that what the node knows is final
	if !errors.Is(err, errReplaced) {
		t.say(h, t.outlook(ctx, h, taskID, err))
	}
	return err
}

// awaitWritten returns the task when it is completed.
func (t *takeover) awaitWritten(ctx context.Context, h *sshHost, id string) (types.Task, error) {
	for {
		link := h.link.now() // before the task, or the new sshd could be taken for the old one
		task, err := insist(ctx, func() (types.Task, error) { return t.client.PollTask(ctx, h.machine, id) })
		if err != nil {
			return task, err
		}
		if task.Status == wire.StatusCompleted && !link.replaced { // with its user data, which a poll leaves out
			return insist(ctx, func() (types.Task, error) { return t.client.Task(ctx, id) })
		}
		if err := whyStuck(task, link, time.Since(link.since)); err != nil {
			return task, err
		}
		if err := pause(ctx, taskPoll); err != nil {
			return task, err
		}
	}
}

// whyStuck returns nil while a task may still complete. The link has been up or down for the given time.
func whyStuck(task types.Task, link linkState, unchanged time.Duration) error {
	switch {
	case link.replaced:
		return errReplaced
	case link.refusal != nil:
		return link.refusal
	case task.Status == wire.StatusNeedsReview:
		return fmt.Errorf("%w: %s", errNeedsAgain, cmp.Or(task.Review, task.Problem))
	case task.Status == wire.StatusFailed && task.Error != nil:
		return errors.New("the install failed: " + task.Error.Message)
	case isAbandoned(task.Status):
		return fmt.Errorf("the task status is %s", task.Status)
	case task.Status == wire.StatusInterrupted && link.connected && unchanged > catchUpTime:
		return errors.New("the agent stopped writing the image")
	case link.wasDown && link.sshdAnswers > 0, link.sshdAnswers >= shutdownAnswers:
		return errNoAgent
	case !link.connected && unchanged > arrivalTime:
		return fmt.Errorf("no response from the agent for %s", plain.Minutes(arrivalTime))
	}
	return nil
}

func isAbandoned(status wire.Status) bool {
	return status == wire.StatusFailed || status == wire.StatusCancelled || status == wire.StatusRejected
}

// outlook describes what will happen to a host now that this command has stopped relaying its traffic. It also works
// after Ctrl-C.
func (t *takeover) outlook(ctx context.Context, h *sshHost, id string, cause error) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.Silence)
	defer cancel()
	task, taskErr := t.client.Task(ctx, id)
	earlier, relayErr := t.unfinished(ctx, h)
	if taskErr != nil || relayErr != nil {
		return "cannot get the install status from the node. " + eitherOutlook
	}
	written := !task.StartedAt.IsZero()
	if earlier != nil {
		written = earlier.Written
	}
	if errors.Is(cause, errLeaseUnreachable) {
		if cancelled, err := t.client.CancelTask(ctx, id); err == nil {
			task = cancelled
		}
	}
	if !errors.Is(cause, errNoAgent) {
		return outlookOf(task, written)
	}
	_, _ = t.client.CancelTask(ctx, id) // otherwise the next run does
	if written {
		return "the server rebooted, and its disk may be partially written. Run the same command again to start over"
	}
	if uplink := h.inventory.Uplink; uplink != nil && uplink.Address == "" {
		return "the server is running its old OS, and no disk was changed. The agent may have had no DHCP lease: " +
			"it identifies itself by the MAC, where the old OS may use a DUID. Check the DHCP server, and run the same command again"
	}
	return "the server is running its old OS, and no disk was changed. Run the same command again to start over"
}

const eitherOutlook = "If writing already started, the server keeps running the agent. Otherwise, it reboots into its unchanged OS. " +
	"In either case, run the same command again"

func outlookOf(task types.Task, written bool) string {
	const goesBack = "no disk was changed. The server will reboot into its old OS automatically (after 5 minutes by default). "
	const waits = "the old OS is partially overwritten, and the agent is still running. Do not reboot the server. "
	needsReview := isAbandoned(task.Status) || task.Status == wire.StatusNeedsReview
	// The node counts from its grant, but the agent from its first write.
	progress := cmp.Or(task.Progress, &wire.Progress{})
	isPastDownload := progress.Stage == wire.StageInstalling || progress.Stage == wire.StageConfiguring
	isJustGranted := task.Status == wire.StatusInstalling && progress.Details.BytesWritten == 0 && !isPastDownload
	switch {
	case task.Status == wire.StatusCompleted:
		return "the new OS is written. Run the same command again to wait for SSH"
	case written && isJustGranted:
		return "the agent may have just started writing. " + eitherOutlook
	case written && needsReview:
		return waits + "Run the same command again for a new review, with different settings if needed"
	case written:
		return waits + "Run the same command again to resume"
	case !task.StartedAt.IsZero(): // an agent that has tried to write no longer leaves by itself
		return "no disk was changed, but the server may still be running the agent. " +
			"Reboot it to return to the old OS, or run the same command again for a new review"
	case needsReview:
		return goesBack + "Run the same command again for a new review"
	}
	return goesBack + "Run the same command again to resume"
}

// showProgress follows a batch until the returned function is called.
func (t *takeover) showProgress(ctx context.Context, batch string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	p := batchProgress{cmd: t.cmd, out: t.cmd.ErrOrStderr(), printed: map[string]string{}, settled: map[string]string{}}
	go func() {
		defer close(done)
		for NextPoll(ctx) == nil {
			b, machines, err := pollBatch(ctx, t.client, batch)
			if err != nil {
				continue // the hosts report a node that stays away
			}
			// The node would advise restarting a queued machine, which this command does.
			machines = slices.DeleteFunc(machines, func(m types.Machine) bool { return m.Phase == types.PhaseQueued })
			upload := ""
			if b.Total == 1 && len(machines) == 1 && cli.IsTerminal(p.out) {
				upload = t.uploadStatus(ctx, machines[0])
			}
			if upload != "" {
				machines[0].PhaseText = "uploading the image"
			}
			t.printing.Lock()
			p.followDisks(ctx, t.client, b)
			p.show(b, machines)
			if b.Total == 1 && len(machines) == 1 {
				p.status(t.statusOf(machines[0], upload))
			} else if b.Total == 1 {
				p.status("waiting for the agent")
			}
			t.printing.Unlock()
		}
	}()
	return func() {
		cancel()
		<-done
		t.printing.Lock()
		defer t.printing.Unlock()
		p.status("")
	}
}

// statusOf does not repeat the node's last figures while the agent is away.
func (t *takeover) statusOf(m types.Machine, upload string) string {
	if h := t.hosts[m.ID]; h != nil && h.reconnecting.Load() {
		return "reconnecting to the agent"
	}
	return cmp.Or(upload, m.PhaseText)
}

// report ends the command. The usual hints do not apply to a relayed host that has failed, since nothing goes on
// without this command.
func (t *takeover) report(b types.Batch, leftOut []types.BatchItem) error {
	var failed []string
	onlyReviews := true
	for _, item := range b.Machines {
		if h := t.hosts[item.MachineID]; h != nil && h.err != nil {
			failed = append(failed, h.name)
			onlyReviews = onlyReviews && errors.Is(h.err, errNeedsAgain)
		}
	}
	// Without a failure, a machine stays at "written" only if its wait was skipped, which is a success.
	skipped := len(itemsIn(b, "written"))
	if len(failed) == 0 && skipped > 0 && skipped+b.Up == b.Total && len(t.hosts) == b.Total {
		return cmp.Or(printBatch(t.cmd, t.node, b, nil, leftOut), leftOutError(leftOut))
	}
	if len(failed) == 0 {
		return reportBatch(t.cmd, t.node, b, leftOut)
	}
	if err := printBatch(t.cmd, t.node, b, failedBesides(b, leftOut), leftOut); err != nil {
		return err
	}
	if onlyReviews {
		return &cli.ExitStatus{Code: cli.ExitWaiting}
	}
	if len(t.given) == 1 && !t.node.JSON { // %v, because the cause must not change the exit code
		return fmt.Errorf("the install did not finish on %s: %v", failed[0], t.given[0].err)
	}
	return fmt.Errorf("the install did not finish on %s", strings.Join(failed, ", "))
}
