package view

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestNoticeTitlesAreShortAndOfKnownKinds(t *testing.T) {
	t.Parallel()
	for kind, heading := range findingHeadings {
		// Only the sentence for an unknown kind lists every argument.
		if strings.Contains(finding.Text(*finding.New(kind, "probe", "PROBE")), "PROBE") {
			t.Errorf("%s has a title, but is not a kind of finding", kind)
		}
		if len(heading.title) > 45 {
			t.Errorf("title %q has %d characters, want at most 45", heading.title, len(heading.title))
		}
	}
}

func TestPlanNoticesLoseNoWarning(t *testing.T) {
	t.Parallel()
	plan := &wire.Plan{Findings: []wire.Finding{{Kind: "root_grows", Severity: wire.SeverityNote}}}
	for _, kind := range []string{"chosen_by_rule", finding.WillNotComeBack, "no_link", "of_a_newer_node"} {
		plan.Findings = append(plan.Findings, wire.Finding{Kind: kind, Severity: wire.SeverityWarning})
	}
	var got []types.NoticeLevel
	for _, n := range PlanNotices(plan) {
		got = append(got, n.Level)
	}
	want := []types.NoticeLevel{types.NoticeRoutine, types.NoticeDanger, types.NoticeWarning, types.NoticeWarning}
	if !slices.Equal(got, want) {
		t.Errorf("levels = %v, want %v", got, want)
	}
	old := &wire.Plan{Warnings: []string{"stored as a sentence"}}
	texts := NoticeTexts(PlanNotices(old))
	if !slices.Equal(texts, old.Warnings) {
		t.Errorf("an old plan has the notices %q, want %q", texts, old.Warnings)
	}
}
