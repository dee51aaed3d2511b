package finding

import (
	"maps"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Worded returns a copy of the finding with its Text and WayOn, or nil for nil.
func Worded(f *wire.Finding) *wire.Finding {
	if f == nil {
		return nil
	}
	worded := *f
	worded.Text, worded.WayOn = Text(*f), WayOn(*f)
	return &worded
}

// WordedPlan returns the plan as people get it: with its findings worded, and with Notes and Warnings filled from
// them. It may be nil. A plan of a release before findings has only the sentences, and keeps them.
func WordedPlan(p *wire.Plan) *wire.Plan {
	if p == nil || len(p.Findings) == 0 {
		return p
	}
	worded := *p
	worded.Findings, worded.Notes, worded.Warnings = nil, nil, nil
	for _, f := range p.Findings {
		f = *Worded(&f)
		worded.Findings = append(worded.Findings, f)
		switch f.Severity {
		case wire.SeverityNote:
			worded.Notes = append(worded.Notes, f.Text)
		case wire.SeverityNotReached:
		default:
			worded.Warnings = append(worded.Warnings, f.Text)
		}
	}
	return &worded
}

// DisplayPlan is WordedPlan with Erasure.NotReached in the current wording. That field is hashed, so the result is
// only for display: never hash it or send it to an agent.
func DisplayPlan(p *wire.Plan) *wire.Plan {
	p = WordedPlan(p)
	if p == nil || p.Erasure == nil {
		return p
	}
	var places []string
	for _, f := range p.Findings {
		if f.Severity == wire.SeverityNotReached {
			places = append(places, f.Text)
		}
	}
	if len(places) != len(p.Erasure.NotReached) { // a plan from before findings
		return p
	}
	shown, erasure := *p, *p.Erasure
	erasure.NotReached = places
	shown.Erasure = &erasure
	return &shown
}

// FastBootNote takes out of a worded plan's notes the one that says whether its machine gets a fast boot, so
// that reviews can show it apart. It is empty if none was asked for.
func FastBootNote(p *wire.Plan) (note string, others []string) {
	for _, f := range p.Findings {
		if f.Kind == "fast_boot" || f.Kind == "no_fast_boot" {
			return f.Text, slices.DeleteFunc(slices.Clone(p.Notes), func(other string) bool { return other == f.Text })
		}
	}
	return "", p.Notes
}

// WarningsBesideDisk words a plan's warnings for a row that already names its disk. How that was chosen then
// reads the same in every row.
func WarningsBesideDisk(p *wire.Plan) (warnings []string) {
	if len(p.Findings) == 0 {
		return p.Warnings
	}
	called := map[string]string{"chosen_by_rule": "the disk", "chosen_by_default": ""}
	for _, f := range p.Findings {
		if f.Severity == wire.SeverityNote || f.Severity == wire.SeverityNotReached {
			continue
		}
		if name, namesDisk := called[f.Kind]; namesDisk {
			args := map[string]string{}
			maps.Copy(args, f.Args)
			args["disk"] = name
			f.Args = args
		}
		warnings = append(warnings, Text(f))
	}
	return warnings
}

// UplinkNote returns what a worded plan says about a system that is not netbooted, or "".
func UplinkNote(p *wire.Plan) string {
	for _, f := range p.Findings {
		if f.Kind == "no_netboot" {
			return f.Text
		}
	}
	return ""
}
