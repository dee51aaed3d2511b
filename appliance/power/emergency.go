package power

import (
	"context"
	"io"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Emergency reaches the BMCs at this node's site while there is no leader. It takes the same steps and makes the same
// checks as the leader, but on a state that exists only in this node's memory. It polls nothing and follows no BMC.
type Emergency struct {
	controller *Controller
}

// ForEmergency returns an Emergency that reads and records in the local state. booting and crowded are as in Config.
func (c *Controller) ForEmergency(local Cluster, booting, crowded func(machineID string)) *Emergency {
	cfg := c.Config
	cfg.Cluster = local
	cfg.Booting = booting
	cfg.Crowded = crowded
	cfg.Relay = c.Relay.Local()
	cfg.InEmergency = nil
	own := New(cfg)
	own.waits = c.waits
	own.open = c.open
	own.lookup = c.lookup
	own.pinAt = nil
	own.isStale = c.Relay.HasRelayed // the leader cannot use or close such a session any more
	return &Emergency{own}
}

// CarryOut runs the machine's request until it ends or ctx does, and returns the machine as of the last step.
func (e *Emergency) CarryOut(ctx context.Context, m *fleet.Machine) *fleet.Machine {
	noQueue := make(chan struct{}) // one machine is switched at a time
	close(noQueue)
	j := &job{Controller: e.controller, m: m, leads: e.controller.term(), places: noQueue, turns: noQueue}
	j.carryOut(ctx)
	return j.m
}

// Console opens a machine's serial console.
func (e *Emergency) Console(ctx context.Context, machineID string) (io.ReadWriteCloser, error) {
	return e.controller.Console(ctx, machineID)
}

// yields reports whether the leader has to leave the machine to a node whose emergency actions are not in the log
// yet. Their record cancels a request that is out of date.
func (j *job) yields() bool { return j.InEmergency != nil && j.InEmergency(j.m.ID) }
