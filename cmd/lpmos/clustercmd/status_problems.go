package clustercmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

type degradedMachine struct {
	ID      string               `json:"id"`
	Name    string               `json:"name"`
	Storage *types.StorageHealth `json:"storage"`
}

type badMachine struct {
	ID       string   `json:"id"`
	Name     string   `json:"name"`
	Concerns []string `json:"concerns"`
}

type revokedMachine struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	Text string `json:"text"`
}

// readProblems fills the complete lists of the JSON output.
func (s *nodeStatus) readProblems(ctx context.Context, c *client.Client) error {
	if s.Stats.Degraded+s.Stats.Bad+s.Stats.Revoked > 0 {
		machines, err := c.SelectMachines(ctx, "needs:you")
		if err != nil {
			return err
		}
		for _, m := range machines {
			s.addToLists(m)
		}
	}
	batches, err := c.Batches(ctx)
	s.StoppedRollouts = slices.DeleteFunc(batches, func(b types.Batch) bool { return b.Roll == nil || !b.Roll.Paused })
	return err
}

func (s *nodeStatus) addToLists(m types.Machine) {
	for _, p := range m.Problems {
		switch p.Kind {
		case types.ProblemDegraded:
			s.Degraded = append(s.Degraded, degradedMachine{m.ID, m.Name, m.Storage})
		case types.ProblemBad:
			s.Bad = append(s.Bad, badMachine{m.ID, m.Name, m.Verdict.Concerns})
		case types.ProblemRevoked:
			s.Revoked = append(s.Revoked, revokedMachine{m.ID, m.Name, p.Text})
		}
	}
}

// shownNotices keeps a batch that awaits approval from pushing real problems off the screen.
const shownNotices = 3

// isHealth reports whether a group is shown in full as the PROBLEM or ALARM lines, which scripts rely on.
func isHealth(group types.ProblemGroup) bool {
	return group.Kind == types.ProblemNode || group.Kind == types.ProblemAlarm
}

func showProblems(w io.Writer, groups []types.ProblemGroup) {
	for _, group := range groups {
		if isHealth(group) {
			continue
		}
		label := strings.ToUpper(string(group.Kind))
		shown := group.Examples
		if group.Severity == types.SeverityNotice {
			shown = shown[:min(len(shown), shownNotices)]
		}
		for _, line := range problemLines(shown) {
			cli.Row(w, label, line)
		}
		if more := group.Count - len(shown); more > 0 {
			cli.Row(w, label, fmt.Sprintf("%d more; see %s", more, group.Command))
		}
	}
}

// problemLines has a line for each problem. Advice that several machines share follows their lines once.
func problemLines(examples []types.ProblemExample) (lines []string) {
	var fixes []string
	byFix := map[string][]types.ProblemExample{}
	for _, example := range examples {
		fix := generalFix(example)
		if byFix[fix] == nil {
			fixes = append(fixes, fix)
		}
		byFix[fix] = append(byFix[fix], example)
	}
	for _, fix := range fixes {
		isShared := fix != "" && len(byFix[fix]) > 1
		var names []string
		for _, example := range byFix[fix] {
			line := example.Name + ": " + example.Text
			if fix != "" && !isShared {
				line += "; " + example.Fix
			}
			lines = append(lines, line)
			names = append(names, example.Name)
		}
		if isShared {
			lines = append(lines, "for each of "+strings.Join(names, ", ")+": "+fix)
		}
	}
	return lines
}

// commandInFix matches a command up to its first argument.
var commandInFix = lazyregexp.New(`(lpmos \w+ \w+ )([^\s,]+)`)

// generalFix is the advice with a placeholder for the machine.
func generalFix(example types.ProblemExample) string {
	return commandInFix.ReplaceAllStringFunc(example.Fix, func(command string) string {
		parts := commandInFix.FindStringSubmatch(command)
		if parts[2] == example.Name || parts[2] == example.MachineID {
			return parts[1] + "MACHINE"
		}
		return command
	})
}

// otherProblems counts the problems that are not about machines, and so are not in Stats.NeedsYou.
func otherProblems(groups []types.ProblemGroup) (count int) {
	for _, group := range groups {
		needsNoAction := group.Kind == types.ProblemLostChanges || group.Kind == types.ProblemNotAdded
		if group.Filter == "" && !needsNoAction {
			count += group.Count
		}
	}
	return count
}
