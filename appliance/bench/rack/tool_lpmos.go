package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// installs is LPMOS as a transfer: an agent on each machine of a rack.
type installs struct {
	node    *node // the one that is asked
	agents  []*agentProcess
	overSSH bool
}

// agentProcess is a machine (machine.go) from the outside.
type agentProcess struct {
	*process
	spec   machineSpec
	output bytes.Buffer
	task   types.Task    // as of the last poll
	report machineReport // set by check
}

// agentHeap is about what an install needs beside its cache.
const agentHeap = 96 << 20

func (b *bench) lpmos(ctx context.Context, r *rack) (transfer, error) {
	node, err := b.startNode(ctx, r)
	if err != nil {
		return nil, err
	}
	return bootAgents(ctx, r, node, func(i int) machineSpec {
		spec := machineSpec{Image: b.image, CacheBytes: b.cacheMB << 20, WarmBytes: min(b.cacheMB<<20, len(b.packed)) + agentHeap}
		if i == 0 {
			spec.Profile = b.profile
		}
		return spec
	})
}

// bootAgents powers all machines on as new ones, and returns when they have reported.
func bootAgents(ctx context.Context, r *rack, n *node, spec func(i int) machineSpec) (*installs, error) {
	if err := n.await(ctx, func() error { return n.declare(ctx, r.machines) }); err != nil {
		return nil, err
	}
	in := &installs{node: n}
	for i, h := range r.machines {
		a := &agentProcess{spec: spec(i)}
		a.spec.Name, a.spec.MAC, a.spec.IP = h.name, h.mac, h.ip
		if err := a.startOn(h); err != nil {
			return nil, err
		}
		in.agents = append(in.agents, a)
	}
	for _, a := range in.agents {
		if err := a.awaitLog(ctx, reported(a.cmd.Process.Pid)); err != nil {
			return nil, err
		}
	}
	return in, nil
}

func (a *agentProcess) startOn(h *host) error {
	arg, err := json.Marshal(a.spec)
	if err != nil {
		return err
	}
	cmd := exec.Command("/proc/self/exe", machineCommand, string(arg))
	cmd.Stdout = &a.output
	if a.spec.WarmBytes > 0 {
		cmd.Env = append(os.Environ(), keepPages)
	}
	a.process, err = h.start(cmd)
	return err
}

// start approves the machines as one batch.
func (in *installs) start(ctx context.Context, machines []int) (time.Time, error) {
	var batch types.NewBatch
	// This node may not yet have heard of a report that another has taken.
	err := in.node.await(ctx, func() (err error) { batch, err = in.review(ctx, machines); return err })
	if err != nil {
		return time.Time{}, err
	}
	began := time.Now()
	_, err = in.node.api.CreateBatch(ctx, batch)
	return began, err
}

func (in *installs) review(ctx context.Context, machines []int) (types.NewBatch, error) {
	request := types.BatchRequest{Settings: fleet.Settings{Image: imageName}, Restart: in.overSSH}
	for _, i := range machines {
		request.Machines = append(request.Machines, in.agents[i].spec.MAC)
	}
	review, err := in.node.api.PlanBatch(ctx, request)
	// The images are only written and compared, so they need neither a bootloader nor a login.
	batch := types.NewBatch{Settings: request.Settings, OverSSH: in.overSSH, AllowLockout: true}
	batch.Restart = request.Restart
	for _, m := range review.Machines {
		if m.PlanHash == "" {
			return batch, fmt.Errorf("%s has no plan: %s", m.Name, cmp.Or(m.Problem, "it has not reported"))
		}
		batch.Plans = append(batch.Plans, types.ApprovedPlan{MachineID: m.MachineID, Hostname: m.Hostname, PlanHash: m.PlanHash, HasData: m.HasData})
	}
	batch.Confirm = len(batch.Plans)
	return batch, err
}

func (in *installs) poll(ctx context.Context, machines []int) ([]progress, error) {
	tasks, err := in.node.api.Tasks(ctx, client.TaskFilter{})
	if err != nil {
		return nil, err
	}
	var all []progress
	for _, i := range machines {
		a := in.agents[i]
		if at := slices.IndexFunc(tasks, func(t types.Task) bool { return t.TargetMAC == a.spec.MAC }); at >= 0 {
			a.task = tasks[at]
		}
		p := progress{bytes: int64(a.details().BytesDownloaded)}
		switch {
		case a.exited():
			return nil, fmt.Errorf("an agent has stopped; see %s", a.log)
		case a.task.Error != nil:
			return nil, fmt.Errorf("an install has failed: %w; see %s", a.task.Error, a.log)
		case a.task.Status == wire.StatusCompleted:
			p.done = a.task.FinishedAt
		}
		all = append(all, p)
	}
	return all, nil
}

func (a *agentProcess) details() wire.ProgressDetails {
	return cmp.Or(a.task.Progress, &wire.Progress{}).Details
}

func (in *installs) kill(machine int) { in.agents[machine].kill() }

// check stops the machines, each of which then compares its disk with the image.
func (in *installs) check(ctx context.Context, machines []int) error {
	var all errgroup.Group
	for _, i := range machines {
		a := in.agents[i]
		all.Go(func() error {
			if err := errors.Join(a.cmd.Process.Signal(syscall.SIGTERM), a.wait(ctx)); err != nil {
				return err
			}
			return json.Unmarshal(a.output.Bytes(), &a.report)
		})
	}
	return all.Wait()
}

// finish waits until the machines are installed, and checks their disks.
func (in *installs) finish(ctx context.Context, machines []int) error {
	for {
		all, err := in.poll(ctx, machines)
		if err != nil {
			return err
		}
		if allDone(all) {
			return in.check(ctx, machines)
		}
		if err := pause(ctx, pollEvery); err != nil {
			return err
		}
	}
}
