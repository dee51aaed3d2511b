package machinecmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	stalledRequest = 10 * time.Second // a node that takes longer to respond counts as having failed
	agentFailover  = 5 * time.Minute  // ample time for the agents of a dead node to move to another
)

// takeLostOutOfService records the machines that died during a test. Their next check would find nothing wrong.
func (b *burnIn) takeLostOutOfService(ctx context.Context, c *client.Client) {
	for _, m := range b.lost {
		if err := b.takeOutOfService(ctx, c, m); err != nil {
			cli.Row(b.log, fmt.Sprintf("WARNING: failed to take %s out of service: %v; run lpmos machine set %[1]s --out-of-service REASON", m.row.Name, err))
		}
	}
	b.lost = nil
}

func (b *burnIn) takeOutOfService(ctx context.Context, c *client.Client, m *burnInMachine) error {
	machine, err := c.Machine(ctx, m.row.MachineID)
	if err != nil || machine.OutOfService != "" {
		return err
	}
	cluster, err := c.Cluster(ctx)
	testBegan := b.table.Time.Add(-time.Since(m.since)) // by the node's clock
	isNodeDown := err != nil || hasLostANode(cluster.Members, testBegan)
	cause := m.causeOfDeath(machine.Power.State == "off", isNodeDown || b.lastOutage.After(m.since))
	if cause == "" {
		return nil
	}
	reason := cause + " during a burn-in, after " + plain.Count(m.tests, "passed test")
	if _, err := c.PutMachine(ctx, machine.ID, types.MachineRecord{OutOfService: &reason}); err != nil {
		return err
	}
	cli.Row(b.log, fmt.Sprintf("%s is now out of service: %s; to undo this, run lpmos machine set %[1]s --in-service", m.row.Name, reason))
	return nil
}

// hasLostANode reports whether a node has failed during a test or shortly before it. One that has long been dead must
// not excuse every machine.
func hasLostANode(members []types.Member, testBegan time.Time) bool {
	return slices.ContainsFunc(members, func(n types.Member) bool {
		return !n.Reachable && n.SeenAt.After(testBegan.Add(-agentFailover))
	})
}

// causeOfDeath says why a machine's test has no result, or "" if that may not be the machine's fault.
func (m *burnInMachine) causeOfDeath(isOff, nodeFailed bool) string {
	hasOtherWork := m.row.StaysInAgent != nil && !*m.row.StaysInAgent
	switch {
	case m.since.IsZero(), hasOtherWork:
		return ""
	case isOff:
		return "lost power"
	case nodeFailed:
		return ""
	}
	return "hung or rebooted"
}
