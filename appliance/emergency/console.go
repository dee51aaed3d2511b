package emergency

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

var errReconnected = errors.New("emergency access ended because this site reconnected; open the console again")

// OpenConsole puts a console into the journal, and returns where to watch it.
func (a *Access) OpenConsole(ctx context.Context, req types.ConsoleRequest) (api.Consoles, error) {
	m, err := a.machine(req.MachineID)
	if err != nil {
		return nil, err
	}
	serial := !req.Agent && a.cfg.ConsoleSettings(m.ID) != ""
	if serial && !req.Dump { // it takes keys
		if err := a.checkNotWritten(m.ID, true); err != nil {
			return nil, err
		}
	}
	action := fleet.OfflineAction{Kind: fleet.OfflineConsole, Outcome: fleet.OfflineDone}
	if _, err := a.begin(fleet.OriginOf(ctx), m, action); err != nil {
		return nil, err
	}
	if !serial {
		return a.cfg.Consoles, nil
	}
	return untilReconnected{a.consoles, a}, nil
}

// untilReconnected ends a console with the outage, since a BMC has only one session and the leader may want it.
type untilReconnected struct {
	api.Consoles
	a *Access
}

func (c untilReconnected) Watch(ctx context.Context, req types.ConsoleRequest, send func(types.ConsoleFrame) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for c.a.isDisconnected() && plain.Sleep(ctx, tickInterval) == nil {
		}
		cancel(errReconnected)
	}()
	err := c.Consoles.Watch(ctx, req, send)
	if err != nil && errors.Is(context.Cause(ctx), errReconnected) {
		return errReconnected
	}
	return err
}

// soleNode is the cluster as the emergency consoles see it: this node alone, which leads while it is disconnected.
type soleNode struct{ a *Access }

func (n soleNode) ID() string  { return n.a.cfg.Node.ID() }
func (n soleNode) Leads() bool { return n.a.isDisconnected() }

func (n soleNode) Status() roster.Status {
	return roster.Status{Node: n.ID(), Leader: n.ID(), Members: []roster.Member{{ID: n.ID(), Reachable: true}}}
}

func (soleNode) Call(string) (*http.Client, string, error) { return nil, "", errors.ErrUnsupported }

// localBMCs opens serial consoles from this node.
type localBMCs struct{ a *Access }

func (b localBMCs) Settings(machineID string) string { return b.a.cfg.ConsoleSettings(machineID) }

func (b localBMCs) Console(ctx context.Context, machineID string) (io.ReadWriteCloser, error) {
	return b.a.bmcs.Console(ctx, machineID)
}
