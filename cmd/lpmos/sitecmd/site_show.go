package sitecmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

func showSiteWarnings(w io.Writer, source *site.Source, report types.SiteReport) {
	for _, warning := range report.Warnings {
		_, _ = fmt.Fprintf(cli.Folded(w), "warning: %s: %s\n", source.PlaceOf(warning.Path), strings.Map(cli.Harmless, warning.Text))
	}
}

// siteReportText marks what is added with +, what changes with ~, what goes with - and what needs care with !.
func siteReportText(report types.SiteReport) string {
	var lines []string
	marks := map[string]string{shared.SiteAdd: "+", shared.SiteEdit: "~", shared.SiteRemove: "-"}
	counts, cautions := map[string]int{}, 0
	for _, c := range report.Changes {
		lines = append(lines, cli.JoinWords(marks[c.Action], strings.Replace(c.Kind, "bmc_", "BMC ", 1), c.Name))
		lines = append(lines, differenceLines(c.Fields)...)
		for _, caution := range c.Cautions {
			lines = append(lines, "    ! "+caution)
		}
		counts[c.Action]++
		cautions += len(c.Cautions)
	}
	for _, d := range report.Drifted {
		lines = append(lines, fmt.Sprintf("drifted: machine %s differs from preset %s", d.Machine, d.Preset))
		lines = append(lines, differenceLines(d.Fields)...)
		lines = append(lines, "    to erase and reinstall the machine: "+d.Command)
		if len(d.Overrides) > 0 {
			lines = append(lines, "    ! that command also replaces the machine's own "+strings.Join(d.Overrides, ", "))
		}
	}
	for _, secret := range report.MissingSecrets {
		lines = append(lines, "note: "+secret.Text+" when you apply")
	}
	for _, note := range report.Notes {
		lines = append(lines, "note: "+note)
	}
	summary := fmt.Sprintf("%d added, %d changed, %d removed", counts[shared.SiteAdd], counts[shared.SiteEdit], counts[shared.SiteRemove])
	switch {
	case len(report.Changes) == 0:
		summary = "no differences"
	case report.DryRun:
		summary = fmt.Sprintf("dry run: %d to add, %d to change, %d to remove", counts[shared.SiteAdd], counts[shared.SiteEdit], counts[shared.SiteRemove])
	}
	if cautions > 0 {
		summary += "; see " + plain.Count(cautions, "line") + " marked !"
	}
	if len(report.Drifted) > 0 {
		summary += "; " + plain.Count(len(report.Drifted), "machine") + " drifted"
	}
	var text strings.Builder
	for _, line := range append(lines, summary) {
		text.WriteString(strings.Map(cli.Harmless, line) + "\n")
	}
	return text.String()
}

func differenceLines(all []site.Difference) (lines []string) {
	for _, d := range all {
		lines = append(lines, fmt.Sprintf("    %s: %s → %s", d.Field, cmp.Or(d.From, "(none)"), cmp.Or(d.To, "(none)")))
	}
	return lines
}
