package installcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	// arrivalTime is for a slow shutdown, and for an agent that looks for a node until it gives up.
	arrivalTime = 15 * time.Minute
	// nodeTime is how long the node may be away, as for a restart or an election.
	nodeTime = time.Minute
)

var errMayBeShuttingDown = errors.New("the command was interrupted; if the shutdown already started, the machine will reboot into its old OS")

// start takes each machine of a batch over when its task allows it, and returns when all run the agent or have failed.
// A task that cannot be started is cancelled, so that no approval is left for some later netboot.
// With --relay, it returns only when their installs are over.
func (t *takeover) start(b types.Batch) (types.Batch, error) {
	ctx, stop := signal.NotifyContext(t.cmd.Context(), syscall.SIGHUP) // a terminal that is closed
	defer stop()
	t.batch = b.ID
	// A rollout stops at a failure, so the remaining machines would wait forever unless their wait is cancelled.
	waiting, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	if t.relay {
		defer t.showProgress(ctx, b.ID)()
	}
	var group sync.WaitGroup
	for _, item := range b.Machines {
		h := t.hosts[item.MachineID]
		if h == nil || item.TaskID == "" || item.State == "left_out" {
			continue
		}
		if t.relay {
			group.Go(func() { h.err = t.relayInstall(ctx, waiting, h, item.TaskID) })
			continue
		}
		group.Go(func() {
			h.err = t.shutDown(ctx, waiting, h, item.TaskID)
			if h.err == nil {
				h.err = t.awaitAgent(ctx, item.TaskID)
			}
			if h.err != nil {
				t.say(h, h.err.Error()+"; "+t.withdraw(ctx, item.TaskID))
				return
			}
			t.explainVoidApproval(ctx, h, item.TaskID)
		})
	}
	if b.Roll != nil {
		go func() { giveUp(t.awaitFailure(waiting, b.ID)) }()
	}
	group.Wait()
	now, err := t.client.Batch(ctx, b.ID)
	for i, item := range now.Machines {
		if h := t.hosts[item.MachineID]; h != nil && h.err != nil {
			now.Machines[i].Reason = h.err.Error()
		}
	}
	return now, err
}

func (t *takeover) awaitFailure(ctx context.Context, batch string) error {
	for NextPoll(ctx) == nil {
		b, err := t.client.Batch(ctx, batch)
		if err == nil && b.Roll.Failure != "" {
			return errors.New("the rollout stopped at " + b.Roll.Failure)
		}
	}
	return nil
}

// shutDown returns nil if the system is on its way into the agent, or may be.
func (t *takeover) shutDown(ctx, waiting context.Context, h *sshHost, task string) error {
	defer func() { h.session.close() }()
	sent, err := t.sendStart(ctx, waiting, h, task)
	if sent && errors.Is(err, errConnection) && ctx.Err() == nil {
		// The shutdown may have been quicker than the answer. If the host still lets us in, it has not begun.
		t.say(h, "the connection closed without a response; retrying")
		if t.connect(ctx, h) == nil && t.lacksAgent(ctx, task) {
			_, err = t.sendStart(ctx, waiting, h, task)
		}
	}
	isUnanswered := sent && errors.Is(err, errConnection)
	switch {
	case isUnanswered && ctx.Err() != nil:
		return errMayBeShuttingDown
	case err != nil && !isUnanswered:
		return fmt.Errorf("the machine was left running: %w", err)
	}
	t.say(h, "waiting for the OS to shut down and the agent to boot")
	return nil
}

func (t *takeover) sendStart(ctx, waiting context.Context, h *sshHost, task string) (sent bool, err error) {
	request, err := t.awaitTurn(waiting, h, task)
	if err == nil && !h.session.isOpen() {
		// A login and the boot image may take minutes, in which the task can be cancelled.
		if _, _, err := t.look(ctx, h); err != nil {
			return false, err
		}
		request, err = t.awaitTurn(waiting, h, task)
	}
	if err == nil && t.relay {
		request, err = followingLeases(request)
	}
	if err != nil {
		return false, err
	}
	_, _, err = h.session.ask(request)
	return true, err
}

func (t *takeover) awaitTurn(ctx context.Context, h *sshHost, task string) (request []byte, err error) {
	for said := ""; ; {
		step, err := insist(ctx, func() (types.Takeover, error) {
			return t.client.StartTakeover(ctx, task, types.TakeoverAsk{Node: h.node})
		})
		if err != nil || step.Request != nil {
			h.relayKey = step.Key
			return step.Request, cmp.Or(context.Cause(ctx), err)
		}
		if step.Waits != said {
			said = step.Waits
			t.say(h, "keep this command running; waiting for "+said)
		}
		if NextPoll(ctx) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// awaitAgent fails only if the node is sure that none has come. Otherwise the install goes on without this command.
func (t *takeover) awaitAgent(ctx context.Context, id string) error {
	for end := time.Now().Add(arrivalTime); time.Now().Before(end); {
		if !t.lacksAgent(ctx, id) || NextPoll(ctx) != nil {
			return nil
		}
	}
	return fmt.Errorf("the agent did not connect within %s; no disk was changed. If the agent cannot reach a node, it reboots into the old OS. "+
		"If the old OS does not respond, reset the machine", plain.Minutes(arrivalTime))
}

// explainVoidApproval says why, if the booted agent has found another machine than the one that was reviewed.
func (t *takeover) explainVoidApproval(ctx context.Context, h *sshHost, id string) {
	task, err := t.client.Task(ctx, id)
	if err != nil || task.Status != wire.StatusNeedsReview {
		return
	}
	t.say(h, "the approval is no longer valid: "+cmp.Or(task.Review, task.Problem))
	t.say(h, "the old OS is shut down, and no disk was changed; to review the new plan, run lpmos batch approve "+t.batch)
}

func (t *takeover) lacksAgent(ctx context.Context, id string) bool {
	task, err := insist(ctx, func() (types.Task, error) { return t.client.Task(ctx, id) })
	return err == nil && task.InAdvance && task.Status == wire.StatusApproved
}

// withdraw cancels a task, also after Ctrl-C, and says how that went.
func (t *takeover) withdraw(ctx context.Context, id string) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.Silence)
	defer cancel()
	task, err := t.client.Task(ctx, id)
	if err == nil && (!task.InAdvance || task.Status == wire.StatusCancelled) { // it may have netbooted meanwhile
		return "the task status is " + string(task.Status)
	}
	if _, err := t.client.CancelTask(ctx, id); err != nil {
		return "the task may still be approved; cancel it with " + t.lpmos("task cancel "+id)
	}
	return "the task was canceled"
}

// insist repeats a request while the node is away.
func insist[T any](ctx context.Context, request func() (T, error)) (T, error) {
	for end := time.Now().Add(nodeTime); ; {
		answer, err := request()
		status := client.StatusOf(err)
		isAway := err != nil && (status == 0 || status >= http.StatusInternalServerError)
		if !isAway || time.Now().After(end) || NextPoll(ctx) != nil {
			return answer, err
		}
	}
}
