package sitecmd

import (
	"errors"
	"io"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// confirmRisks shows the changes and asks, if they have cautions that the user has not accepted yet. The node then
// allows only these, whatever happens while the prompt is open. A script is refused before any image is imported.
func (a *applying) confirmRisks(checked types.SiteReport) error {
	if a.allowRisky || checked.RisksHash == "" {
		return nil
	}
	if !cli.IsTerminal(a.cmd.InOrStdin()) {
		a.refuseRisky = true
		_, err := a.check() // the refusal has the place of each change in the files
		return err
	}
	a.risksHash = checked.RisksHash
	before := len(a.confirmed)
	for _, c := range checked.Changes {
		for _, caution := range c.Cautions {
			a.confirmed[cli.JoinWords(c.Kind, c.Name, caution)] = true
		}
	}
	if len(a.confirmed) == before {
		return nil
	}
	checked.DryRun = true
	_, _ = io.WriteString(cli.Notes(a.cmd), siteReportText(checked))
	answer, err := cli.PromptLine(a.cmd, "\nType yes to apply these changes, including those marked with !: ")
	if err == nil && !strings.EqualFold(answer, "yes") {
		return &cli.ConflictError{Err: errors.New("not confirmed; the site configuration was not applied")}
	}
	return err
}

// riskConfirmation returns the flag that answers confirmRisks, if that would ask.
func riskConfirmation(checked types.SiteReport) []string {
	if checked.RisksHash == "" {
		return nil
	}
	return []string{"--allow-risky"}
}
