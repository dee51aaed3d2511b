package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
)

type imageFitsIn struct {
	Name   string `path:"name" maxLength:"64"`
	Select string `query:"select" maxLength:"2000" doc:"Machine filter. Defaults to all machines"`
}

// fitOrder lists the results that need attention first.
var fitOrder = []string{finding.WillNotComeBack, finding.CouldNotTell, finding.WillComeBack}

func (s *Server) imageFits(_ context.Context, in *imageFitsIn) (*struct{ Body types.ImageFits }, error) {
	img := s.storedImage(in.Name).ForPlanner()
	if img == nil {
		return nil, types.NewProblem(http.StatusNotFound, "image "+clip(in.Name)+" not found; import it first")
	}
	machines, whyNone, err := s.matching(s.Picture(), in.Select)
	if err != nil {
		return nil, err
	}
	rows := make([]types.ImageFit, len(machines))
	consensus.SideBySide(len(machines), func(i int) {
		m := machines[i]
		verdict := planner.Fits(m.ForPlanner(), img)
		rows[i] = types.ImageFit{MachineID: m.ID, Name: m.Name, Verdict: verdict.Kind, Why: finding.Reasons(*verdict), WayOn: finding.WayOn(*verdict)}
	})
	slices.SortFunc(rows, func(a, b types.ImageFit) int {
		return cmp.Or(slices.Index(fitOrder, a.Verdict)-slices.Index(fitOrder, b.Verdict), cmp.Compare(a.Name, b.Name))
	})
	return &struct{ Body types.ImageFits }{types.ImageFits{Image: img.Name, Machines: rows, WhyNone: whyNone}}, nil
}
