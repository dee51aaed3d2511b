package installcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A DHCP pool gives the agent and the new OS another address if the old OS identified itself by a DUID, since they
// use the MAC. The agent then answers on both addresses. It gets no grant until this command has reached it on the new one.

var errLeaseUnreachable = errors.New("add --static to keep the current address, or reserve it for the MAC on the DHCP server")

// followingLeases sets wire.TakeoverRequest.FollowsLease, and keeps the fields that only a newer node knows.
func followingLeases(request []byte) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(request, &fields); err != nil {
		return nil, err
	}
	fields["follows_lease"] = json.RawMessage("true")
	return json.Marshal(fields)
}

// leaseOfNewOS returns the address that DHCP has given the agent instead of the old one, or "". It saves the address,
// because a run that resumes after the write has no agent to ask.
func (h *sshHost) leaseOfNewOS(task string) string {
	note := loadNote(task)
	lease := h.link.now().newLease
	if lease != "" {
		note.NewLease = lease
		note.save(task)
	}
	return note.NewLease
}

// checkLease returns the connection to serve. After an error, it has closed relay.
func (t *takeover) checkLease(ctx context.Context, h *sshHost, relay *tunnel.Relay) (*tunnel.Relay, error) {
	lease := relay.NewLease()
	h.link.update(func(s *linkState) { s.newLease = lease })
	if isAllowed, _ := t.cmd.Flags().GetBool("allow-lockout"); lease == "" || isAllowed {
		return relay, nil
	}
	task, err := insist(ctx, func() (types.Task, error) {
		m, err := t.client.Machine(ctx, h.machine)
		if err != nil || m.TaskID == "" {
			return types.Task{}, err
		}
		return t.client.Task(ctx, m.TaskID)
	})
	if err != nil {
		return nil, errors.Join(err, relay.Close())
	}
	if task.Status != wire.StatusApproved || task.Hardware == nil {
		return relay, nil
	}
	network := task.Hardware.HostNetwork()
	if network == nil || network.Session == nil || isStatic(task.Plan, network.Session.Address) {
		return relay, nil
	}

	_ = relay.Close()
	path := h.path
	path.host, path.port = lease, strconv.Itoa(network.Session.Port)
	limited, cancel := context.WithTimeout(ctx, 2*probeTime)
	defer cancel()
	relay, err = findAgentAt(limited, path, h.relayKey)
	if err != nil {
		return nil, fmt.Errorf("DHCP gives the new OS %s instead of %s, probably because the old OS identifies itself by a DUID "+
			"instead of its MAC, and this computer cannot reach that address; %w", lease, network.Session.Address, errLeaseUnreachable)
	}
	t.say(h, "DHCP gives the new OS the address "+lease+" instead of "+network.Session.Address)
	return relay, nil
}
