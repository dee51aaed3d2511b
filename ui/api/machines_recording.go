package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Recorder reaches the agent of a machine, whichever node it waits at.
type Recorder interface {
	// Record waits for the agent's recording, for a few minutes at most.
	Record(ctx context.Context, machineID string) (answer wire.Recording, answered bool)
}

func (s *Server) recordingRoutes() {
	route(s, http.MethodPost, "/machines/{id}/recording", 200, auth.Operator,
		"Download a hardware report from a machine running the agent (does not write to its disks)", s.recordMachine)
}

func (s *Server) recordMachine(ctx context.Context, in *machineID) (*exportHostsOut, error) {
	m, err := s.machine(in.ID)
	if err != nil {
		return nil, err
	}
	refuse := func(why string) error {
		return types.NewProblem(http.StatusConflict, "cannot get a hardware report from machine "+m.Name+": "+why)
	}
	if why := s.whyNoRecording(m.ID); why != "" {
		return nil, refuse(why)
	}
	answer, answered := s.cfg.Recorder.Record(ctx, m.ID)
	if !answered {
		return nil, refuse(cmp.Or(s.whyNoRecording(m.ID), "the agent is not responding, or is connected to an unreachable or outdated node; "+
			"check the machine's console and lpmos status, then try again"))
	}
	if answer.Refusal != "" {
		return nil, refuse(answer.Refusal)
	}
	s.log.Info("hardware report created", "machine", m.Name, "bytes", len(answer.File))
	return &exportHostsOut{"application/json", `attachment; filename="` + types.RecordingFileName(s.cfg.Now()) + `"`, answer.File}, nil
}

// whyNoRecording says why the machine cannot be recorded now, and what to do, or "".
func (s *Server) whyNoRecording(id string) string {
	var m *fleet.Machine
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) {
		m = st.Machine(id)
		if m != nil {
			t = st.OpenTask(m)
		}
	})
	present := s.Presenter()
	switch {
	case m == nil:
		return "the machine no longer exists"
	case s.cfg.Recorder == nil:
		return "this node cannot reach agents; use another node"
	case t != nil && (t.Status == wire.StatusApproved || t.Status == wire.StatusInstalling):
		return "the machine's task is " + string(t.Status) + "; try again after the task finishes"
	case !m.RunsAgent() || agentIsGone(present, m):
		return notInAgent(m) + "; " + wayToRecord(m)
	case m.Checking(present.Now):
		return "a hardware check is running; try again after it finishes"
	}
	return ""
}

// wayToRecord is for a machine that is not in the agent. One that has a system would leave it right after its report.
func wayToRecord(m *fleet.Machine) string {
	if m.Installed != nil {
		return "create the report from the installed OS, or netboot the machine with an unapproved task; see docs/troubleshooting.md#record-a-machines-hardware"
	}
	return "boot it into the agent (lpmos machine boot " + m.Name + " agent --restart), or create the report from the installed OS; see docs/troubleshooting.md#record-a-machines-hardware"
}
