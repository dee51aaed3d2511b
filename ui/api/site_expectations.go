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
	p.pruneKind(expectationKind, p.want.Expectations != nil, others, func(i int) removal {
		was := siteExpectation(p.before.Expectation(others[i]))
		return removal{inUse: p.useOfExpectation(was.Name), cautions: site.Weakenings(was, nil), remove: p.proposing(fleet.DeleteExpectation{Name: was.Name})}
	})
}

// escapes names the expectations that were about a machine, and are not about it with its new record.
func (e *expectations) escapes(old, m *fleet.Machine, t *fleet.Task) (cautions []string) {
	if len(e.all) == 0 {
		return nil
	}
	was, is := e.subject(old, t), e.subject(m, t)
	for _, one := range e.all {
		if one.selects.Match(was) && !one.selects.Match(is) {
			cautions = append(cautions, "expectation "+one.Name+" no longer applies to this machine")
		}
	}
	return cautions
}
