package api_test

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The node that saw the boot has restarted. The leader has a copy of its boot events, or has restarted too.
func TestReportedStallEndsOnlyWithProgress(t *testing.T) {
	t.Parallel()
	const id = "m-02"
	for name, end := range map[string]func(*accounts){
		"a boot event": func(p *accounts) {
			p.node.Sightings.Add(types.Sighting{At: p.node.Clock.Tick(), MAC: p.s.Picture().Machine(id).IDs.MACs[0], Kind: "dhcp"})
		},
		"contact with the agent": func(p *accounts) { p.node.Contact.Heard(id, p.node.Clock.Move(time.Minute)) },
		"going out of service": func(p *accounts) {
			p.must(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: id, OutOfService: new("no POST")}}})
		},
		"a day": func(p *accounts) { p.node.Clock.Move(25 * time.Hour) },
	} {
		for _, hasHistory := range []bool{false, true} {
			p := newPeople(t)
			p.must(fleet.PutWebhook{Name: "chat"})
			if hasHistory {
				mac := p.s.Picture().Machine(id).IDs.MACs[0]
				p.node.Sightings.Add(types.Sighting{At: p.node.Clock.Tick(), MAC: mac, Kind: "tftp", Step: "served"})
				p.node.Sightings.Add(types.Sighting{At: p.node.Clock.Tick(), MAC: mac, Kind: "stall", Step: "stalled", Stall: "loader-silent"})
			}
			p.must(fleet.ReportProblem{Text: "Stalled boot", Problem: fleet.ReportedProblem{
				Summary: fleet.ProblemSummary{Kind: "stalled", Count: 1}, Keys: []string{id + "/"}}})
			if !hasHistory {
				p.node.Clock.Move(time.Minute)
				p.s = backupServer(t, p.node.Config())
			}
			if _, unobserved := p.s.Problems(); !unobserved["stalled/"+id] {
				t.Fatalf("with history %t: the stall would be cleared without a sign of progress", hasHistory)
			}
			end(p)
			if _, unobserved := p.s.Problems(); unobserved["stalled/"+id] {
				t.Errorf("with history %t: the stall outlasts %s", hasHistory, name)
			}
		}
	}
}
