package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// DefaultCheckSeconds is how long a test takes at most, unless the request says otherwise.
const DefaultCheckSeconds = 60

// CheckOrder is the body of POST /checks.
type CheckOrder struct {
	Selection
	Seconds int `json:"seconds,omitempty" minimum:"1" maximum:"600" doc:"How long the test takes at most; 60 if absent"`
}

// CheckQuery asks for a table. It is a body, as a thousand machines do not fit into a URL.
type CheckQuery struct {
	Selection
	Tests []string `json:"tests,omitempty" maxItems:"1001" doc:"From the answer to POST /checks. A machine without a result of these says why in not_tested"`
}

// CheckTable has a row for each selected machine.
type CheckTable struct {
	Machines []Checkup `json:"machines"`
	Summary  string    `json:"summary" doc:"The table in one sentence"`
	Tests    []string  `json:"tests,omitempty" doc:"The tests that the table is about"`
	Time     time.Time `json:"time" doc:"The node's, by which to tell the age of readings"`
}

type checkTableOut struct{ Body CheckTable }

func (s *Server) checkRoutes() {
	route(s, http.MethodPost, "/checks", 200, auth.Operator, "Have the machines that wait in the agent test themselves; nothing is written", s.startCheck)
	route(s, http.MethodPost, "/checks/table", 200, auth.Viewer, "Get the health, cables and differences of machines", s.getCheckTable)
	route(s, http.MethodPost, "/checks/csv", 200, auth.Viewer, "Get that table as CSV", s.getCheckCSV)
}

func (s *Server) startCheck(ctx context.Context, in *struct{ Body CheckOrder }) (*checkTableOut, error) {
	machines, err := s.selected(in.Body.Selection)
	if err := cmp.Or(err, s.checkLevel("check machines")); err != nil {
		return nil, err
	}
	ask := fleet.AskCheck{Check: wire.Check{ID: "c-" + strings.TrimPrefix(s.cfg.NewID(), "t-"), Seconds: cmp.Or(in.Body.Seconds, DefaultCheckSeconds)}}
	tests, present := []string{ask.Check.ID}, s.Presenter()
	for _, m := range machines {
		switch {
		case m.Checking(present.Now) && !present.agentIsGone(m):
			tests = append(tests, m.CheckAsked.ID) // somebody else's serves as well
		case m.BootsAgentNext(present.Now) || s.whyNoTest(present, m) == "":
			ask.MachineIDs = append(ask.MachineIDs, m.ID)
		}
	}
	if len(ask.MachineIDs) > 0 {
		if _, err := s.cfg.Cluster.Propose(ctx, ask); err != nil {
			return nil, err
		}
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for i, m := range machines {
			machines[i] = cmp.Or(st.Machine(m.ID), m)
		}
	})
	slices.Sort(tests)
	return &checkTableOut{s.checkTable(machines, slices.Compact(tests))}, nil
}

func (s *Server) getCheckTable(_ context.Context, in *struct{ Body CheckQuery }) (*checkTableOut, error) {
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	return &checkTableOut{s.checkTable(machines, in.Body.Tests)}, nil
}

func (s *Server) getCheckCSV(ctx context.Context, in *struct{ Body CheckQuery }) (*exportHostsOut, error) {
	table, err := s.getCheckTable(ctx, in)
	if err != nil {
		return nil, err
	}
	return &exportHostsOut{"text/csv; charset=utf-8", `attachment; filename="check.csv"`, table.Body.CSV()}, nil
}

func (s *Server) checkTable(machines []*fleet.Machine, tests []string) CheckTable {
	present, differences, expected := s.Presenter(), s.differences(), s.expectations()
	table := CheckTable{Machines: make([]Checkup, len(machines)), Tests: tests, Time: present.Now}
	for i, m := range machines {
		c := checkupOf(m, differences[m.ID], expected.unmetBy(m), present.Now)
		if c.Testing == TestingRunning && present.agentIsGone(m) {
			c.Testing = ""
		}
		tested := m.Checked != nil && slices.Contains(tests, m.Checked.ID)
		if len(tests) > 0 && !tested && c.Testing == "" {
			c.NotTested = cmp.Or(s.whyNoTest(present, m), "it was busy, has restarted, or gave no result in time; check it again, and look at its console if that fails too")
		}
		table.Machines[i] = c
	}
	table.Summary = table.summary()
	return table
}

// fullCheckup is the checkup of a single machine, or nil if it has never reported.
func (s *Server) fullCheckup(m *fleet.Machine) *Checkup {
	if m.Inventory == nil {
		return nil
	}
	c := checkupOf(m, s.recentDifferences()[m.ID], s.expectations().unmetBy(m), s.cfg.Now())
	c.Lines = c.lines()
	return &c
}

// agentIsGone reports whether an agent that should be waiting has fallen silent, or lost its power.
func (l Presenter) agentIsGone(m *fleet.Machine) bool {
	return m.IsOff() || l.Now.Sub(l.lastHeard(m)) > silence
}

// getIntoAgent names no machine, so that a rack with the same reason shares one line.
const getIntoAgent = "boot it into the agent (lpmos machine boot MACHINE agent --restart), and check it while that is under way"

// whyNoTest says why the machine cannot be tested now, and what to do, or "".
func (s *Server) whyNoTest(present Presenter, m *fleet.Machine) string {
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.OpenTask(m) })
	switch {
	case t != nil && (t.Status == wire.StatusApproved || t.Status == wire.StatusInstalling):
		return "its task is " + string(t.Status) + "; wait for its end, or cancel it"
	case m.Expected():
		return "it has never reported; let it netboot"
	case m.IsOff():
		return "it is off; " + getIntoAgent
	case !m.RunsAgent():
		return "it has left the agent; " + getIntoAgent
	case present.agentIsGone(m):
		return "its agent does not answer; " + getIntoAgent
	case !m.KnowsChecks():
		return "its agent is of an earlier release; restart the machine, and it netboots the current one"
	}
	return ""
}

func (t CheckTable) summary() string {
	count, untested := map[string]int{}, 0
	for _, c := range t.Machines {
		count[c.Result]++
		if c.NotTested != "" {
			untested++
		}
	}
	var parts []string
	add := func(n int, words string) {
		if n > 0 {
			parts = append(parts, strconv.Itoa(n)+" "+words)
		}
	}
	add(count[string(wire.GradeBad)], "bad")
	add(count[ResultUnexpected], "not as expected")
	add(count[ResultDiffers], "unlike the others")
	add(count[string(wire.GradeGood)], "good")
	add(count[string(wire.GradeUnknown)], "could not tell")
	text := plain.Count(len(t.Machines), "machine") + ": " + listOr(parts, "none")
	if untested > 0 {
		text += "; " + strconv.Itoa(untested) + " not tested"
	}
	return text
}

// CSV is the table for a spreadsheet.
func (t CheckTable) CSV() []byte {
	rows := [][]string{{"name", "serial", "result", "memory", "disks", "cables", "node_link", "findings", "read_at", "tested_at", "not_tested"}}
	for _, c := range t.Machines {
		rows = append(rows, []string{c.Name, c.Serial, c.Cells.Result, c.Cells.Memory, c.Cells.Disks, c.Cells.Cables, c.Cells.NodeLink,
			strings.Join(c.Cells.Findings, " | "), timeCell(c.ReadAt), timeCell(c.TestedAt), c.NotTested})
	}
	return hostlist.Sheet(rows)
}

func timeCell(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
