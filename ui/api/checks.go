package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

type checkTableOut struct{ Body types.CheckTable }

func (s *Server) checkRoutes() {
	route(s, http.MethodPost, "/checks", 200, auth.Operator, "Start a non-destructive hardware check on machines running the agent", s.startCheck)
	route(s, http.MethodPost, "/checks/table", 200, auth.Viewer, "Get hardware check results: health, cabling and differences between machines", s.getCheckTable)
	route(s, http.MethodPost, "/checks/csv", 200, auth.Viewer, "Get hardware check results as CSV", s.getCheckCSV)
}

func (s *Server) startCheck(ctx context.Context, in *struct{ Body types.CheckOrder }) (*checkTableOut, error) {
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	ask := fleet.AskCheck{Check: wire.Check{ID: "c-" + strings.TrimPrefix(s.cfg.NewID(), "t-"), Seconds: cmp.Or(in.Body.Seconds, shared.DefaultCheckSeconds)}}
	tests, present := []string{ask.Check.ID}, s.Presenter()
	for _, m := range machines {
		switch {
		case m.Checking(present.Now) && !agentIsGone(present, m):
			tests = append(tests, m.CheckAsked.ID) // somebody else's serves as well
		case m.BootsAgentNext(present.Now) || m.NetbootsWithoutMAC() || s.whyNoTest(present, m) == "":
			ask.MachineIDs = append(ask.MachineIDs, m.ID)
		}
	}
	if len(ask.MachineIDs) > 0 {
		if _, err := s.cfg.Cluster.Propose(ctx, ask); err != nil {
			return nil, err
		}
	}
	s.readStorageForCheck(ctx, machines)
	s.cfg.Cluster.View(func(st *fleet.State) {
		for i, m := range machines {
			machines[i] = cmp.Or(st.Machine(m.ID), m)
		}
	})
	slices.Sort(tests)
	return &checkTableOut{s.checkTable(machines, slices.Compact(tests))}, nil
}

func (s *Server) getCheckTable(_ context.Context, in *struct{ Body types.CheckQuery }) (*checkTableOut, error) {
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	return &checkTableOut{s.checkTable(machines, in.Body.Tests)}, nil
}

func (s *Server) getCheckCSV(ctx context.Context, in *struct{ Body types.CheckQuery }) (*exportHostsOut, error) {
	table, err := s.getCheckTable(ctx, in)
	if err != nil {
		return nil, err
	}
	return &exportHostsOut{"text/csv; charset=utf-8", `attachment; filename="check.csv"`, table.Body.CSV()}, nil
}

func (s *Server) checkTable(machines []*fleet.Machine, tests []string) types.CheckTable {
	present, differences, expected := s.Presenter(), s.differences(), s.expectations()
	table := types.CheckTable{Machines: make([]types.Checkup, len(machines)), Tests: tests, Time: present.Now}
	for i, m := range machines {
		t := s.latestTask(m)
		c := checkupOf(m, differences[m.ID], expected.unmetBy(m, t), present.Now)
		c.NeedsBoot = needsBootForCheck(present, m) && whyNoBootForCheck(m, t) == ""
		c.StaysInAgent = new(staysInAgent(m, t))
		if c.Testing == shared.TestingRunning && agentIsGone(present, m) || c.Testing == shared.TestingAfterNetboot && m.Power.Failed() != nil {
			c.Testing = ""
		}
		tested := m.Checked != nil && slices.Contains(tests, m.Checked.ID)
		if len(tests) > 0 && !tested && c.Testing == "" {
			c.NotTested = cmp.Or(s.whyNoTest(present, m), "the test timed out, or the machine was busy or rebooted; run the check again, and look at the console if it still fails")
		}
		table.Machines[i] = c
	}
	table.Summary = shared.CheckSummary(table)
	return table
}

// fullCheckup is the checkup of a single machine, or nil if it has never reported and its BMC knows of no fault.
func (s *Server) fullCheckup(m *fleet.Machine) *types.Checkup {
	if m.Inventory == nil && len(m.Faults()) == 0 {
		return nil
	}
	c := checkupOf(m, s.recentDifferences()[m.ID], s.expectations().unmetBy(m, s.latestTask(m)), s.cfg.Now())
	c.Lines = checkupLines(c)
	return &c
}

// agentIsGone reports whether an agent that should be waiting has fallen silent, or lost its power.
func agentIsGone(l view.Presenter, m *fleet.Machine) bool {
	return m.IsOff() || l.Now.Sub(l.LastHeard(m)) > view.Silence
}

// getIntoAgent names no machine, so that a rack with the same reason shares one line.
const getIntoAgent = "boot it into the agent (lpmos machine boot MACHINE agent --restart) and start the check while it is booting"

// whyNoTest says why the machine cannot be tested now, and what to do, or "".
func (s *Server) whyNoTest(present view.Presenter, m *fleet.Machine) string {
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.OpenTask(m) })
	switch {
	case t != nil && (t.Status == wire.StatusApproved || t.Status == wire.StatusInstalling):
		return "the machine's task is " + string(t.Status) + "; wait for the task to finish, or cancel it"
	case m.Power.Failed() != nil && !m.RunsAgent():
		return "the machine failed to boot: " + m.Power.Failure().Text
	case needsBootForCheck(present, m) && whyNoBootForCheck(m, t) == "":
		return notInAgent(m) + "; to boot it for the check, run lpmos machine check --restart"
	case m.Expected() && !m.IsAdopted():
		return "the machine has never booted the agent; boot it from the network"
	case !m.RunsAgent() || agentIsGone(present, m):
		return notInAgent(m) + "; " + getIntoAgent
	case !m.KnowsChecks():
		return "the agent is out of date; reboot the machine to load the current agent"
	}
	return ""
}

// notInAgent says why no agent waits on a machine.
func notInAgent(m *fleet.Machine) string {
	switch {
	case m.IsOff():
		return "the machine is powered off"
	case m.Expected():
		return "the machine has never booted the agent"
	case !m.RunsAgent():
		return "the machine is no longer running the agent"
	}
	return "the machine is not responding"
}
