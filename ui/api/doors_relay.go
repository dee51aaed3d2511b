package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxHostKey is enough for RSA with 8,192 bits.
const maxHostKey = 2048

// RelayedMachine returns the machine with this ID, if the caller may relay its agent. An empty ID gives nil.
func (s *Server) RelayedMachine(ctx context.Context, id string) (*fleet.Machine, *types.Problem) {
	if id == "" {
		return nil, nil
	}
	var m *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { m = st.Machine(id) })
	if m == nil {
		return nil, types.NewProblem(http.StatusNotFound, "no machine found with ID "+clip(id))
	}
	if err := s.CheckUse(ctx, id); err != nil {
		return nil, s.problem(err)
	}
	if m.RelayTicket() == nil {
		return nil, types.NewProblem(http.StatusConflict,
			"machine "+m.Name+" has no relayed agent; start one with lpmos install --ssh HOST --relay")
	}
	return m, nil
}

func (s *Server) listRelays(ctx context.Context, in *struct {
	Destination string `query:"destination" maxLength:"300" doc:"Only installs with this SSH destination"`
}) (*struct{ Body types.Relays }, error) {
	if err := s.checkDoors(); err != nil {
		return nil, err
	}
	relays := []types.Relay{}
	s.cfg.Cluster.View(func(st *fleet.State) {
		var machines []*fleet.Machine
		for _, m := range st.Machines() {
			isMeant := in.Destination == "" || in.Destination == m.RelayDestination()
			if isMeant && hasUnfinishedRelay(st, m) && st.CheckUse(m, actorOf(ctx)) == nil {
				machines = append(machines, m)
			}
		}
		slices.SortStableFunc(machines, func(a, b *fleet.Machine) int { return b.ReportedAt.Compare(a.ReportedAt) })
		for _, m := range machines {
			relays = append(relays, s.relayOf(m, st.Task(m.TaskID)))
		}
	})
	return &struct{ Body types.Relays }{types.Relays{Relays: relays}}, nil
}

// hasUnfinishedRelay reports whether a second run of the install command has something to continue or to cancel.
func hasUnfinishedRelay(st *fleet.State, m *fleet.Machine) bool {
	if m.RelayDestination() == "" {
		return false
	}
	t := st.Task(m.TaskID)
	switch {
	case t != nil && t.OverSSH:
		return true
	case m.RelayTicket() == nil:
		return false
	case m.UsesRelay():
		return true // whatever has become of its task, the agent may be waiting
	case t == nil || m.Installed == nil || m.Installed.TaskID != t.ID:
		return false
	}
	return m.Installed.Relayed == fleet.RelayedAwaited || m.Installed.Relayed == fleet.RelayedTimeout
}

// relayOf takes a nil task if that was deleted.
func (s *Server) relayOf(m *fleet.Machine, t *fleet.Task) types.Relay {
	r := types.Relay{MachineID: m.ID, Name: m.Name, Destination: m.RelayDestination(), Key: s.cfg.Doors.RelayKey(m)}
	// A machine may be unfinished from an earlier attempt, and have been surveyed in a rescue system since.
	r.Written = m.Unfinished && m.CameByRelay()
	if t == nil {
		return r
	}
	r.TaskID, r.BatchID, r.Status = t.ID, t.BatchID, t.Status
	if t.Status == wire.StatusCompleted {
		r.Written = true
		r.TimedOut = m.Installed != nil && m.Installed.Relayed == fleet.RelayedTimeout
	}
	return r
}

func (s *Server) reportRelayedBoot(ctx context.Context, in *struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.FirstBootReport
}) (*struct{ Body types.Task }, error) {
	keys, err := cleanHostKeys(in.Body.HostKeys)
	if err != nil {
		return nil, err
	}
	note := fleet.NoteRelayedBoot{TaskID: in.ID, Result: fleet.RelayedBoot(in.Body.Result), HostKeys: keys}
	if note.Result == fleet.RelayedUp && in.Body.HostKeysVerified {
		note.Result = fleet.RelayedVerified
	}
	if _, err := s.cfg.Cluster.Propose(ctx, note); err != nil {
		return nil, err
	}
	task, err := s.getTask(ctx, &restartIn{ID: in.ID})
	if err != nil {
		return nil, err
	}
	return &struct{ Body types.Task }{task.Body}, nil
}

// cleanHostKeys parses and re-encodes the keys, so that nothing but a key reaches a known_hosts file.
func cleanHostKeys(given []string) (keys []string, err error) {
	for i, text := range given {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text))
		_, isCertificate := key.(*ssh.Certificate)
		if err != nil || isCertificate || len(text) > maxHostKey {
			return nil, fieldProblem("host_keys", fmt.Sprintf("entry %d is not an SSH public key of at most %d bytes", i+1, maxHostKey))
		}
		keys = append(keys, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))))
	}
	return keys, nil
}
