package api

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

func siteExpectation(e *fleet.Expectation) *site.Expectation { return (*site.Expectation)(e) }

func (p *sitePlan) putExpectations() {
	for i, want := range p.want.Expectations {
		path, was := site.Item(expectationKind.key, i), siteExpectation(p.before.Expectation(want.Name))
		if was != nil && *was == want {
			continue
		}
		_, err := p.server.putExpectation(p.ctx, &expectationIn{Name: want.Name, Body: types.Expectation{Expectation: fleet.Expectation(want)}})
		if !p.failed(path, err) {
			noteChange(p, expectationKind, path, want.Name, was, siteExpectation(p.trial.state.Expectation(want.Name)))
		}
	}
}

func (p *sitePlan) pruneExpectations() {
	others := unlisted(p.before.Expectations(), func(e *fleet.Expectation) string { return e.Name }, p.want.Expectations, func(e site.Expectation) string { return e.Name })
	p.pruneKind(expectationKind, p.want.Expectations != nil, others, func(i int) error { return p.propose(fleet.DeleteExpectation{Name: others[i]}) })
}
