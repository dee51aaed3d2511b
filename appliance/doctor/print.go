package doctor

import (
	"fmt"
	"io"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// Printer prints results as they arrive, with a sign and a word, never only a colour.
type Printer struct {
	Out    io.Writer
	Colour bool // the signs are coloured too
}

// signs are what a line begins with.
var signs = map[Verdict]struct{ sign, word, colour string }{
	OK:   {"✔", "ok  ", "\x1b[32m"},
	Warn: {"!", "warn", "\x1b[33m"},
	Fail: {"✘", "FAIL", "\x1b[31m"},
	Skip: {"-", "skip", "\x1b[2m"},
}

// Line prints one result.
func (p Printer) Line(depth int, r Result) {
	s := signs[r.Verdict]
	start := s.sign + " " + s.word
	if p.Colour {
		start = s.colour + start + "\x1b[0m"
	}
	indent := strings.Repeat("  ", depth)
	fmt.Fprintf(p.Out, "%s%s %s: %s\n", indent, start, r.title(), r.Reason)
	if r.Fix != "" && r.Verdict != OK {
		fmt.Fprintf(p.Out, "%s       fix: %s\n", indent, r.Fix)
	}
	if r.Hidden > 0 && r.Verdict == Fail {
		_, _ = fmt.Fprintf(p.Out, "%s       %s skipped because of this failure\n", indent, plain.Count(r.Hidden, "check"))
	}
}

func (r Result) title() string {
	if r.Of == "" {
		return r.ID
	}
	return r.Of + " " + r.ID
}

// End prints the summary.
func (p Printer) End(r Report) {
	fmt.Fprintln(p.Out)
	fails, warns := r.tally()
	switch {
	case r.Cause != nil:
		name := Result{ID: r.Cause.ID, Of: r.Cause.Of}.title()
		fmt.Fprintf(p.Out, "cause: %s: %s\n", name, r.Cause.Reason)
		if r.Cause.Fix != "" {
			fmt.Fprintf(p.Out, "fix:   %s\n", r.Cause.Fix)
		}
		if fails > 1 {
			_, _ = fmt.Fprintf(p.Out, "%s in total; apply this fix, then run lpmos doctor again\n", plain.Count(fails, "failure"))
		}
	case warns > 0:
		_, _ = fmt.Fprintf(p.Out, "no failures, %s\n", plain.Count(warns, "warning"))
	default:
		_, _ = fmt.Fprintln(p.Out, "no problems found")
	}
}

func (r Report) tally() (fails, warns int) {
	var walk func([]Result)
	walk = func(rs []Result) {
		for _, one := range rs {
			switch one.Verdict {
			case Fail:
				fails++
			case Warn:
				warns++
			}
			walk(one.Under)
		}
	}
	walk(r.Checks)
	return fails, warns
}
