package types

import (
	"strings"
	"time"

	"github.com/lpmos/lpmos/ui/hostlist"
)

// CheckOrder is the body of POST /checks.
type CheckOrder struct {
	Selection
	Seconds int `json:"seconds,omitempty" minimum:"1" maximum:"600" doc:"Maximum test duration in seconds. Defaults to 60"`
}

// CheckQuery asks for a table. It is a body, as a thousand machines do not fit into a URL.
type CheckQuery struct {
	Selection
	Tests []string `json:"tests,omitempty" maxItems:"1001" doc:"Test IDs returned by POST /checks. If a machine has no result for these tests, its not_tested field in the response gives the reason"`
}

// CheckTable has a row for each selected machine.
type CheckTable struct {
	Machines []Checkup `json:"machines"`
	Summary  string    `json:"summary" doc:"One-sentence summary of the results"`
	Tests    []string  `json:"tests,omitempty" doc:"IDs of the tests included in the results"`
	Time     time.Time `json:"time" doc:"Current time on the node, for calculating the age of readings"`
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
