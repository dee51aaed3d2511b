package power

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
)

// runAfterBIOSJob delays the reboot for a task or a one-time boot, where a failure would need a person and pause
// a rollout. The request then starts over with all of its checks, because the machine has booted meanwhile.
func (j *job) runAfterBIOSJob(ctx context.Context) (outcome string, err error) {
	step := j.m.Power.Request.Step
	j.Log.Info("the reboot waits for a BIOS job", "machine", j.m.Name)
	if err := j.step(ctx, step); err != nil { // shows that it waits
		return "", err
	}
	for end := time.Now().Add(j.waits.biosJob); time.Now().Before(end); {
		j.disconnect() // others need the BMC too
		if err := plain.Sleep(ctx, 5*j.waits.status); err != nil {
			return "", err
		}
		err = j.reach(ctx)
		if err != nil && !bmc.MayPass(err) {
			return "", err
		}
		if err == nil && !bmc.IsBIOSJob(j.driver.Check(ctx, bmc.Off)) {
			break
		}
	}
	if err := j.step(ctx, step); err != nil { // the machine was watched, so its shutdown does not count as interrupted
		return "", err
	}
	return j.run(ctx, *j.m.Power.Request)
}
