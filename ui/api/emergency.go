package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Emergency is what a node can do while its site is disconnected. Config.Cluster shows the results.
type Emergency interface {
	auth.Outage
	// Disconnected waits out an election, and reports whether the node is disconnected.
	Disconnected(ctx context.Context) bool
	// HeardAt returns when the node last had a leader, even if it has restarted since, or zero.
	HeardAt() time.Time
	// Changes returns, by machine, a number that changes with what only this node knows about the machine.
	Changes() map[string]uint64
	// IsWaiting reports whether the machine has booted the agent, whose report cannot be recorded yet.
	IsWaiting(machineID string) bool

	// Check says why the machine refuses one of EmergencyActions.
	Check(machineID, action string) error
	// These act for the origin of ctx. They do not check the caller's rights.
	Power(ctx context.Context, ask fleet.AskPower) error
	Rescue(ctx context.Context, machineID string, change fleet.PowerChange) error
	CancelRescue(ctx context.Context, machineID string) (hadRequest bool)
	OpenConsole(ctx context.Context, req types.ConsoleRequest) (Consoles, error)
	NoteRecoveryKeyRead(ctx context.Context, machineID, name string) error
}

// The actions whose guards differ. They have the names that a machine's actions have.
const (
	EmergencyPowerOn    = "power_on"
	EmergencyPowerOff   = "power_off"
	EmergencyPowerCycle = "power_cycle"
	EmergencyRescue     = "boot"
)

// EmergencyActions are those that emergency access offers.
var EmergencyActions = []string{EmergencyPowerOn, EmergencyPowerOff, EmergencyPowerCycle, EmergencyRescue,
	"power_status", "identify", "console"}

// ErrNotJournaled means that an emergency action was refused, because it could not be kept for the audit log.
var ErrNotJournaled = errors.New("the action was not performed because this node cannot write the audit record to disk")

// inEmergency reports whether the request is to be served by emergency access. Everybody else gets the ordinary answer
// of a node without quorum.
func (s *Server) inEmergency(ctx context.Context) bool {
	return s.cfg.Emergency != nil && auth.CallerOf(ctx).IsRoot() && s.cfg.Emergency.Disconnected(ctx)
}

// LocalChanges returns, by machine, a number that changes although the log has no event.
func (s *Server) LocalChanges() map[string]uint64 {
	if s.cfg.Emergency == nil {
		return nil
	}
	return s.cfg.Emergency.Changes()
}

func (s *Server) isWaiting(machineID string) bool {
	return s.cfg.Emergency != nil && s.cfg.Emergency.IsWaiting(machineID)
}

// emergencyOffers returns types.Machine.Emergency.
func (s *Server) emergencyOffers(ctx context.Context, machineID string) map[string]string {
	if !auth.CallerOf(ctx).IsRoot() || !s.auth.Offline() {
		return nil
	}
	offers := map[string]string{}
	for _, action := range EmergencyActions {
		offers[action] = ""
		if err := s.cfg.Emergency.Check(machineID, action); err != nil {
			offers[action] = err.Error()
		}
	}
	return offers
}

func (s *Server) emergencyPower(ctx context.Context, ask fleet.AskPower) (*struct{ Body types.Machine }, error) {
	if err := s.cfg.Emergency.Power(ctx, ask); err != nil {
		return nil, err
	}
	return s.getMachine(ctx, &machineID{ID: ask.MachineID})
}

// checkSelection refuses emergency access to a selection of machines.
func (s *Server) checkSelection(ctx context.Context, action string) error {
	offered := strings.HasPrefix(action, "power_") || action == EmergencyRescue
	if offered && s.inEmergency(ctx) {
		return types.NewProblem(http.StatusConflict, types.OneMachineAtATime)
	}
	return nil
}

// isEmergencyRescue reports whether a one-time boot is to be served by emergency access.
func (s *Server) isEmergencyRescue(ctx context.Context, profile string) bool {
	return profile == string(fleet.ProfileRescue) && s.inEmergency(ctx)
}

// withoutAgent returns a copy that does not run the agent. Without quorum, the record does not say whether the agent has
// made way for the installed OS, so a restart always has to be confirmed.
func withoutAgent(m *fleet.Machine) *fleet.Machine {
	running := *m
	running.AgentDone = true
	return &running
}

func (s *Server) previewEmergencyRescue(m *fleet.Machine) (*struct{ Body types.BootPreview }, error) {
	if err := s.cfg.Emergency.Check(m.ID, EmergencyRescue); err != nil {
		return nil, err
	}
	var v types.BootPreview
	s.cfg.Cluster.View(func(st *fleet.State) { v.Profile = profileView(st.Profile(string(fleet.ProfileRescue)), false) })
	v.Start = s.bootStart(withoutAgent(m), false)
	v.Second.After = -1
	return &struct{ Body types.BootPreview }{v}, nil
}

func (s *Server) emergencyRescue(ctx context.Context, m *fleet.Machine, req types.BootRequest) (*struct{ Body types.Machine }, error) {
	change, err := s.confirmedPower(req.ShownPower, withoutAgent(m), req.Restart)
	if err != nil {
		return nil, err
	}
	if err := s.cfg.Emergency.Rescue(ctx, m.ID, change); err != nil {
		return nil, err
	}
	return s.getMachine(ctx, &machineID{ID: m.ID})
}

// cancelEmergencyRescue reports whether there was such a boot. It may outlast the outage by a few minutes, so anybody
// who may cancel boots can cancel it, as long as the machine is theirs.
func (s *Server) cancelEmergencyRescue(ctx context.Context, key string) bool {
	m, err := s.machine(key)
	if err != nil || s.cfg.Emergency == nil || s.CheckUse(ctx, m.ID) != nil {
		return false
	}
	if s.auth.Offline() && !auth.CallerOf(ctx).IsRoot() {
		return false
	}
	return s.cfg.Emergency.CancelRescue(ctx, m.ID)
}

// OpenConsole records that the caller opens a console, and returns where to watch it. That is usually consoles.
func (s *Server) OpenConsole(ctx context.Context, req types.ConsoleRequest, consoles Consoles) (Consoles, error) {
	var err error
	if s.inEmergency(ctx) {
		consoles, err = s.cfg.Emergency.OpenConsole(ctx, req)
	} else {
		_, err = s.cfg.Cluster.Propose(ctx, fleet.OpenConsole{MachineID: req.MachineID})
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open the console: %w", err)
	}
	return consoles, nil
}

// errOnlyViewer refuses a session that has lost its role with the quorum.
func errOnlyViewer() *types.Problem {
	return types.NewProblem(http.StatusForbidden, "this site is disconnected, so your session is read-only; for power control, consoles and "+
		"the rescue system, use sudo lpmos or sudo lpmos login-link on this node")
}
