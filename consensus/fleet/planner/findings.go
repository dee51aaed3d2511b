package planner

import (
	"errors"
	"maps"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// found makes a finding. Its kind needs a sentence in package finding.
func found(kind string, pairs ...any) *wire.Finding { return finding.New(kind, pairs...) }

func note(p *wire.Plan, findings ...*wire.Finding) { addFindings(p, wire.SeverityNote, findings) }

func warn(p *wire.Plan, findings ...*wire.Finding) { addFindings(p, wire.SeverityWarning, findings) }

func addFindings(p *wire.Plan, severity wire.Severity, findings []*wire.Finding) {
	for _, f := range findings {
		graded := *f
		graded.Severity = severity
		p.Findings = append(p.Findings, graded)
	}
}

func warnOnce(p *wire.Plan, f *wire.Finding) {
	isSame := func(other wire.Finding) bool { return other.Kind == f.Kind && maps.Equal(other.Args, f.Args) }
	if !slices.ContainsFunc(p.Findings, isSame) {
		warn(p, f)
	}
}

// refused is a refusal on its way out of the planner, which may still get hints.
type refused struct {
	code    refusal.Code
	field   string
	finding *wire.Finding
}

func conflict(f *wire.Finding) *refused { return &refused{code: refusal.Conflict, finding: f} }

func invalid(field string, f *wire.Finding) *refused {
	return &refused{code: refusal.Invalid, field: field, finding: f}
}

func (r *refused) Error() string { return finding.Text(*r.finding) }

func (r *refused) hint(hints ...*wire.Finding) {
	for _, f := range hints {
		r.finding.Hints = append(r.finding.Hints, *f)
	}
}

// markRelayed keeps a plan, or the refusal in err, from advising a network boot.
func markRelayed(p *wire.Plan, err error) {
	if err != nil {
		finding.MarkRelayed(asRefused(err).finding)
	}
	for i := range p.Findings {
		finding.MarkRelayed(&p.Findings[i])
	}
}

// asRefused also takes the refusals of package settings.
func asRefused(err error) *refused {
	if r, ok := errors.AsType[*refused](err); ok {
		return r
	}
	r := conflict(found("bad_settings", "error", err))
	if cause, ok := errors.AsType[*refusal.Error](err); ok {
		r.code, r.field = cause.Code, cause.Field
	}
	return r
}

// refusalOf returns the error as callers get it. It may be nil.
func refusalOf(err error) error {
	if err == nil {
		return nil
	}
	r := asRefused(err)
	r.finding.Severity = wire.SeverityRefusal
	return &refusal.Error{Code: r.code, Field: r.field, Message: r.Error(), Finding: r.finding}
}
