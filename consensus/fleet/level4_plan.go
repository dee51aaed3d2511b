package fleet

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/oldplanner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// releasedPlanner plans below LevelPlans, where every node does so while it applies the log.
type releasedPlanner struct {
	level int
	// forReader keeps the findings. The state has only the sentences, as on the nodes of a release.
	forReader bool
}

func (r releasedPlanner) Check(in planning.Input) error { return oldplanner.Check(in, r.level) }

func (r releasedPlanner) Make(in planning.Input) (wire.Plan, error) {
	p, err := oldplanner.Make(in, r.level)
	p = *finding.WordedPlan(&p)
	if !r.forReader {
		p.Findings = nil
	}
	return p, err
}
