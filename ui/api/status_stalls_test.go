package api_test

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The node of this test has no boot events of the machine, as after a restart or a change of leader.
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
		p := newPeople(t)
		p.must(fleet.PutWebhook{Name: "chat"})
		p.must(fleet.ReportProblem{Text: "Stalled boot", Problem: fleet.ReportedProblem{
			Summary: fleet.ProblemSummary{Kind: "stalled", Count: 1}, Keys: []string{id + "/"}}})
		if _, unobserved := p.s.Problems(); !unobserved["stalled/"+id] {
			t.Fatal("the stall would be cleared without a sign of progress")
		}
		end(p)
		if _, unobserved := p.s.Problems(); unobserved["stalled/"+id] {
			t.Errorf("the stall outlasts %s", name)
		}
	}
}
