package audit

import (
	"maps"
	"slices"
	"strings"
)

// Records from below LevelConsent have no kind. So that a filter by kind finds them too, their sentences
// are compared with the frozen wordings. No rule depends on the outcome.

// sentencePattern is the text that every sentence of a kind has, in order.
type sentencePattern struct {
	kind  string
	parts []string
}

var releasedPatterns = slices.Concat(patternsOf(&Level3Wording), patternsOf(&Level0Wording), []sentencePattern{
	{"power.switched", []string{"shutting down"}},
	{"power.switched", []string{"cutting the power"}},
	{"power.switched", []string{"powering on"}},
})

func patternsOf(w *Wording) (patterns []sentencePattern) {
	for _, kind := range slices.Sorted(maps.Keys(w.Kinds)) {
		p := sentencePattern{kind: kind}
		for rest := w.Kinds[kind]; rest != ""; {
			var text string
			text, _, rest = nextMark(rest)
			p.parts = append(p.parts, text)
		}
		patterns = append(patterns, p)
	}
	return patterns
}

// LikelyKind returns the record's kind, or for an older record the kind that its sentence fits best.
func (r *Record) LikelyKind() string {
	switch {
	case r.Kind != "":
		return r.Kind
	case r.Result == FailedSignIn:
		return "sign_in.failed"
	case r.Result == "finished":
		return "batch.finished"
	}
	best, longest := "", 0
	for _, p := range releasedPatterns {
		if n := p.match(r); n > longest {
			best, longest = p.kind, n
		}
	}
	return best
}

// match returns how many bytes of the record's sentence the pattern explains, or 0 if it does not fit.
func (p sentencePattern) match(r *Record) (n int) {
	aboutTask := strings.HasPrefix(p.kind, "task.")
	if aboutTask != (r.Task != "") && p.kind != "machine.alarm" {
		return 0
	}
	rest := r.What
	for _, part := range p.parts {
		_, after, found := strings.Cut(rest, part)
		if !found {
			return 0
		}
		rest, n = after, n+len(part)
	}
	return n
}
