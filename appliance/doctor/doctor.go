// Package doctor finds out why a node does not, or would not, boot machines. Its checks form a
// dependency tree: a failed check hides those below it, so the first failure is the cause and not a
// symptom. It changes nothing on the host, and sends packets only on configured interfaces.
package doctor

import "context"

// Verdict is what a check found.
type Verdict string

// The verdicts.
const (
	OK   Verdict = "ok"
	Warn Verdict = "warn" // it works, but not well or not for long
	Fail Verdict = "fail" // machines do not boot with this
	Skip Verdict = "skip" // it could not be checked, or does not apply
)

// Finding is a verdict with its reason in plain words.
type Finding struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason"`
	Fix     string  `json:"fix,omitempty"` // the command that fixes it, or what to change where
	// Advice is a warning about a default. It changes neither the verdict of the report nor the exit code.
	Advice bool `json:"-"`
}

// Check is one check, with those that depend on it.
type Check struct {
	ID    string // the same on every host
	Of    string // the interface it is about, if any
	Look  func(context.Context) Finding
	Under []Check
}

// Result is the outcome of a check.
type Result struct {
	ID string `json:"id"`
	Of string `json:"of,omitempty"`
	Finding
	Hidden int      `json:"hidden,omitempty"` // checks below it that were skipped because of this one
	Under  []Result `json:"under,omitempty"`
}

// Report is the whole tree.
type Report struct {
	Verdict Verdict  `json:"verdict"`         // the worst
	Cause   *Cause   `json:"cause,omitempty"` // the first check that failed
	Checks  []Result `json:"checks"`
}

// Cause names a check.
type Cause struct {
	ID string `json:"id"`
	Of string `json:"of,omitempty"`
	Finding
}

// Exit is the code a command ends with: 0 if all is well, 1 with warnings, 2 if
// something fails.
func (r Report) Exit() int {
	switch r.Verdict {
	case Fail:
		return 2
	case Warn:
		return 1
	}
	return 0
}

// Examine runs the checks in order. onResult, if set, gets each result as soon as it is known, parents
// first. When ctx ends, the remaining checks are left out.
func Examine(ctx context.Context, checks []Check, onResult func(depth int, r Result)) Report {
	report := Report{Verdict: OK}
	if onResult == nil {
		onResult = func(int, Result) {}
	}
	report.Checks = report.examine(ctx, checks, 0, onResult)
	return report
}

func (r *Report) examine(ctx context.Context, checks []Check, depth int, onResult func(int, Result)) []Result {
	var out []Result
	for _, c := range checks {
		if ctx.Err() != nil {
			return out
		}
		one := Result{ID: c.ID, Of: c.Of, Finding: c.Look(ctx)}
		if ctx.Err() != nil {
			return out // the check was interrupted
		}
		hides := one.Verdict == Fail || one.Verdict == Skip
		if hides {
			one.Hidden = count(c.Under)
		}
		r.note(one)
		onResult(depth, one)
		if !hides {
			one.Under = r.examine(ctx, c.Under, depth+1, onResult)
		}
		out = append(out, one)
	}
	return out
}

// note keeps the worst verdict and the first failure.
func (r *Report) note(one Result) {
	switch {
	case one.Verdict == Fail && r.Cause == nil:
		r.Verdict, r.Cause = Fail, &Cause{one.ID, one.Of, one.Finding}
	case one.Verdict == Warn && !one.Advice && r.Verdict == OK:
		r.Verdict = Warn
	}
}

func count(checks []Check) int {
	n := len(checks)
	for _, c := range checks {
		n += count(c.Under)
	}
	return n
}
