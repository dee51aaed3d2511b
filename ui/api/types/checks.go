package types

import (
	"strings"
	"time"

	"github.com/lpmos/lpmos/ui/hostlist"
)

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
