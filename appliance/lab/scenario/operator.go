package scenario

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	askAgain    = 500 * time.Millisecond // between attempts
	askLimit    = 10 * time.Second       // for one attempt: a paused node never answers
	loadedLimit = 2 * time.Minute        // the same under the load of a simulated fleet
)

// Operator does what a person would, at any healthy node of a rack.
type Operator struct {
	rack  *lab.Client
	limit time.Duration // for one attempt

	mu sync.Mutex
	at string // name of the node that was asked last
}

// NewFleetOperator returns an operator who is patient enough for a rack with a simulated fleet.
func NewFleetOperator(rack *lab.Client) *Operator {
	return &Operator{rack: rack, limit: loadedLimit}
}

// Prefer has the operator work at this node while it is healthy.
func (o *Operator) Prefer(node string) *Operator {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.at = node
	return o
}

// Ask calls f with a healthy node, and retries while nodes are unavailable. again tells f that an
// earlier attempt may have succeeded.
func (o *Operator) Ask(ctx context.Context, f func(ctx context.Context, c *client.Client, again bool) error) error {
	for again := false; ; again = true {
		n, err := o.choose(ctx)
		if err != nil {
			return err
		}
		try, cancel := context.WithTimeout(ctx, o.limit)
		err = f(try, client.AtTheNode(n.DataDir()), again)
		cancel()
		if err == nil || !away(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(askAgain):
		}
	}
}

// choose waits for a healthy node, and prefers the one that it chose last.
func (o *Operator) choose(ctx context.Context) (*lab.NodeState, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for {
		state, err := o.rack.State(ctx)
		if err != nil {
			return nil, err
		}
		if best := wellNode(state.Nodes, o.at); best != nil {
			o.at = best.Name
			return best, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(askAgain):
		}
	}
}

// away distinguishes an unavailable node or cluster from a refusal.
func away(err error) bool {
	status := client.StatusOf(err)
	return status == 0 || status == http.StatusServiceUnavailable
}

// wellNode returns the named node if it is healthy, else the first healthy one, else nil.
func wellNode(nodes []lab.NodeState, name string) *lab.NodeState {
	var best *lab.NodeState
	for i, n := range nodes {
		if n.Well() && (best == nil || n.Name == name) {
			best = &nodes[i]
		}
	}
	return best
}

// RefusedAgain reports whether a retry was refused because the first attempt succeeded.
func RefusedAgain(err error, again bool) bool {
	return again && client.StatusOf(err) == http.StatusConflict
}

// onePersonPolicy lets one person approve any number of installs, since a rack has only one user.
func onePersonPolicy() types.PolicyRequest {
	return types.PolicyRequest{ApprovalCap: 1000, ApprovalWindowMinutes: 1, SecondApprover: fleet.SecondNever}
}

// DropSecondApproval lets one person approve any number of installs.
func DropSecondApproval(ctx context.Context, c *client.Client) error {
	if _, err := c.SetPolicy(ctx, onePersonPolicy()); err != nil {
		return fmt.Errorf("cannot disable the second approval requirement: %w", err)
	}
	return nil
}

// Approve creates and approves an install. The disk it erases is a file.
func (o *Operator) Approve(ctx context.Context, image, mac, hostname string) error {
	osType, osVersion, _ := strings.Cut(image, "-")
	req := types.TaskRequest{TargetMAC: mac, OSType: osType, OSVersion: osVersion, NetworkConfig: &fleet.NetworkConfig{Hostname: hostname}}
	return o.Ask(ctx, func(ctx context.Context, c *client.Client, again bool) error {
		p, err := o.planWithLogin(ctx, c, &req)
		switch {
		case RefusedAgain(err, again):
			return nil // the first attempt succeeded
		case err != nil:
			return err
		case p.Plan == nil:
			return fmt.Errorf("no plan: %s", p.Problem)
		}
		req.Approve = &types.TaskApproval{PlanHash: p.PlanHash, ConfirmSerial: p.Confirm, Notes: "approved by the simulated fleet"}
		if _, err = c.CreateTask(ctx, req); RefusedAgain(err, again) {
			return nil
		}
		return err
	})
}

// Processes returns the PIDs of the running nodes.
func (o *Operator) Processes(ctx context.Context) map[string]int {
	state, err := o.rack.State(ctx)
	if err != nil {
		return nil
	}
	all := map[string]int{}
	for _, n := range state.Nodes {
		if n.PID != 0 {
			all[n.Name] = n.PID
		}
	}
	return all
}

// Counters returns the network counters of the healthy nodes.
func (o *Operator) Counters(ctx context.Context) map[string]map[string]uint64 {
	state, err := o.rack.State(ctx)
	if err != nil {
		return nil
	}
	all := map[string]map[string]uint64{}
	for _, n := range state.Nodes {
		if !n.Well() {
			continue
		}
		if seen, err := client.AtTheNode(n.DataDir()).Network(ctx); err == nil {
			all[n.Name] = seen.Counters
		}
	}
	return all
}

// AddBMCNetwork lets the nodes contact a site's BMCs.
func (o *Operator) AddBMCNetwork(ctx context.Context, site lab.Site) error {
	user, password := lab.BMCUser, lab.BMCPassword
	return o.Ask(ctx, func(ctx context.Context, c *client.Client, _ bool) error {
		if _, err := c.PutBMCNetwork(ctx, types.BMCNetworkChange{Network: site.BMCNetwork(), User: &user, Password: &password}); err != nil {
			return fmt.Errorf("cannot add the rack's BMC network: %w", err)
		}
		return nil
	})
}

// RegisterBMC enters the BMC of a machine that has reported.
func (o *Operator) RegisterBMC(ctx context.Context, mac string) error {
	b, err := o.rack.BMC(ctx, mac)
	if err != nil {
		return err
	}
	return o.Ask(ctx, func(ctx context.Context, c *client.Client, _ bool) error {
		// A rehearsed host list may name the user of the real BMC.
		if _, err := c.SetBMC(ctx, mac, types.BMCChange{Address: &b.Address, User: new(string)}); err != nil {
			return fmt.Errorf("cannot register the BMC for %s: %w", b.Machine, err)
		}
		return nil
	})
}
