package scenario

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// demoSoftOff is how many seconds a system has to shut down. Small images ignore the power button.
const demoSoftOff = 20

// PowerError is a problem with a machine's BMC that has ended the demo.
type PowerError struct{ Problem, Hint string }

func (e *PowerError) Error() string { return e.Problem }

// demo installs machines that are off, and reinstalls them while they run.
type demo struct {
	*run
	node *client.Client
}

// play returns errUp when all went well.
func (d demo) play(ctx context.Context) error {
	policy, softOff := onePersonPolicy(), demoSoftOff
	policy.SoftOffSeconds = &softOff
	if _, err := d.node.SetPolicy(ctx, policy); err != nil {
		return err
	}
	steps := []struct {
		title string
		do    func(context.Context) error
	}{
		{"discover the machines and power them off", d.each(d.switchOff)},
		{"power on and install all machines with one approval", d.installAll},
		{"put the installed OS first in the boot order, so the machines no longer netboot", d.each(d.bootFromDisk)},
		{"reinstall each running machine with a single request", d.each(d.reinstall)},
	}
	for i, step := range steps {
		d.say("demo", "step %d of %d: %s", i+1, len(steps), step.title)
		began := time.Now()
		if err := step.do(ctx); err != nil {
			return fmt.Errorf("demo step %d failed: %w", i+1, err)
		}
		d.say("demo", "step %d took %.1f s", i+1, time.Since(began).Seconds())
	}
	return errUp
}

// each makes a step that runs for all machines at once.
func (d demo) each(do func(context.Context, lab.MachineState) error) func(context.Context) error {
	return func(ctx context.Context) error {
		state, err := d.rack.Client().State(ctx)
		if err != nil {
			return err
		}
		group, ctx := errgroup.WithContext(ctx)
		for _, m := range state.Machines {
			group.Go(func() error {
				if err := do(ctx, m); err != nil {
					return fmt.Errorf("%s: %w", m.Name, err)
				}
				return nil
			})
		}
		return group.Wait()
	}
}

func (d demo) switchOff(ctx context.Context, m lab.MachineState) error {
	if err := d.awaitPower(ctx, m, "on"); err != nil {
		return err
	}
	if _, err := d.node.PutMachine(ctx, m.MAC, types.MachineRecord{Name: d.hostname(m.MAC)}); err != nil {
		return err
	}
	return d.power(ctx, m, types.PowerRequest{Action: "off", Hard: true, Shutdowns: new(1)})
}

func (d demo) installAll(ctx context.Context) error {
	keys, err := d.operator.sshKeys(ctx)
	if err != nil {
		return err
	}
	batch := types.NewBatch{Settings: fleet.Settings{Image: d.Images[0].Name, SSHKeys: keys}}
	review, err := d.node.PlanBatch(ctx, types.BatchRequest{Selection: types.Selection{Select: "*"}, Settings: batch.Settings, Restart: true})
	if err != nil {
		return err
	}
	for _, r := range review.Machines {
		if r.PlanHash == "" {
			return fmt.Errorf("no plan for %s: %s", r.Name, r.Problem)
		}
		d.say("demo", "approving: erase %s on %s, install %s", r.Erase, r.Name, review.Image)
		batch.Plans = append(batch.Plans, types.ApprovedPlan{MachineID: r.MachineID, Hostname: r.Hostname, PlanHash: r.PlanHash})
	}
	batch.Confirm, batch.Restart = len(batch.Plans), true
	batch.Shutdowns = types.ApprovalOf(review.Machines).Shutdowns
	if _, err := d.node.CreateBatch(ctx, batch); err != nil {
		return err
	}
	return d.each(func(ctx context.Context, m lab.MachineState) error { return d.awaitSystem(ctx, m, d.hostname(m.MAC)) })(ctx)
}

// bootFromDisk changes the firmware's boot order, and checks that a plain start now skips the network.
func (d demo) bootFromDisk(ctx context.Context, m lab.MachineState) error {
	rack := d.rack.Client()
	if err := d.power(ctx, m, types.PowerRequest{Action: "off", Shutdowns: new(1)}); err != nil {
		return err
	}
	if err := rack.PutDiskFirst(ctx, m.Name); err != nil {
		return err
	}
	if err := d.power(ctx, m, types.PowerRequest{Action: "on"}); err != nil {
		return err
	}
	first, err := rack.WaitSerial(ctx, m.Name, `Booting from (Hard Disk|ROM)|iPXE \d|Start PXE|BdsDxe: loading Boot\w+ ".*"`, m.Lines)
	if err != nil {
		return err
	}
	if !strings.Contains(first.Text, "Hard Disk") && !strings.Contains(first.Text, `"LPMOS"`) {
		return fmt.Errorf("the firmware did not try the local disk first: %s", first.Text)
	}
	d.say(m.Name, "first boot device: %s", first.Text)
	return d.awaitPrompt(ctx, m.Name, d.hostname(m.MAC), first.Line)
}

func (d demo) reinstall(ctx context.Context, m lab.MachineState) error {
	hostname := m.Name + "-again"
	osType, osVersion, _ := strings.Cut(d.Images[0].Name, "-")
	wish := types.TaskRequest{TargetMAC: m.MAC, OSType: osType, OSVersion: osVersion, NetworkConfig: &fleet.NetworkConfig{Hostname: hostname}, Restart: true}
	p, err := d.operator.planWithLogin(ctx, d.node, &wish)
	if err != nil {
		return err
	}
	if p.Plan == nil {
		return fmt.Errorf("no plan: %s", p.Problem)
	}
	if p.Start.Change() == fleet.ChangeRestart {
		wish.Shutdowns = new(1)
	}
	wish.Approve = &types.TaskApproval{PlanHash: p.PlanHash, ConfirmSerial: p.Confirm, Notes: "approved by the virtual rack"}
	if _, err := d.node.CreateTask(ctx, wish); err != nil {
		return err
	}
	return d.awaitSystem(ctx, m, hostname)
}

// power has the node switch a machine on or off, and waits until it has.
func (d demo) power(ctx context.Context, m lab.MachineState, r types.PowerRequest) error {
	if _, err := d.node.Power(ctx, m.MAC, r); err != nil {
		return err
	}
	return d.awaitPower(ctx, m, r.Action)
}

func (d demo) awaitPower(ctx context.Context, m lab.MachineState, state string) error {
	return d.await(ctx, m, func(now types.Machine) (bool, error) {
		return now.BMC != "" && now.Power.Doing == "" && now.Power.State == state, nil
	})
}

// awaitSystem waits until the machine's newest install has reported and shows its login prompt.
func (d demo) awaitSystem(ctx context.Context, m lab.MachineState, hostname string) error {
	err := d.await(ctx, m, func(now types.Machine) (bool, error) {
		t, err := d.node.Task(ctx, now.TaskID)
		if err == nil && t.Review != "" {
			err = fmt.Errorf("the approval is no longer valid: %s", t.Review)
		}
		return t.CameUp != nil, err
	})
	if err != nil {
		return err
	}
	return d.awaitPrompt(ctx, m.Name, hostname, m.Lines)
}

func (d demo) awaitPrompt(ctx context.Context, machine, hostname string, from int) error {
	_, err := waitForPrompt(ctx, d.rack.Client(), machine, hostname, from)
	if err == nil {
		d.say(machine, "booted from the local disk to a login prompt: %s", hostname)
	}
	return err
}

// await polls the node's view of a machine. A problem with its BMC ends the wait.
func (d demo) await(ctx context.Context, m lab.MachineState, holds func(types.Machine) (bool, error)) error {
	for {
		now, err := d.node.Machine(ctx, m.MAC)
		switch {
		case client.StatusOf(err) == http.StatusNotFound: // it has not reported yet
		case err != nil:
			return err
		case now.Power.Problem != "":
			return &PowerError{Problem: now.Power.Problem, Hint: now.Power.Hint}
		default:
			if done, err := holds(now); done || err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(askAgain):
		}
	}
}
