package api

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/ui/api/types"
)

// prepareFlagOf has the findings that advise lpmos image prepare, by kind.
var prepareFlagOf = map[string]string{
	"add_package":          "--package NAME",
	"data_needs_tools":     "--data",
	"not_ready_for_mirror": "--mirror",
	"prepare_for_metal":    "--for-metal",
	"root_unknown":         "--mirror",
}

// prepareAdvice returns the findings that advise lpmos image prepare, including nested ones.
func prepareAdvice(findings ...wire.Finding) (advice []wire.Finding) {
	for _, f := range findings {
		if prepareFlagOf[f.Kind] != "" {
			advice = append(advice, f)
		}
		advice = slices.Concat(advice, prepareAdvice(f.Because...), prepareAdvice(f.Hints...))
	}
	return advice
}

func prepareFlags(findings ...wire.Finding) (flags []string) {
	for _, f := range prepareAdvice(findings...) {
		flags = append(flags, prepareFlagOf[f.Kind])
	}
	slices.Sort(flags)
	return slices.Compact(flags)
}

// prepareCommand returns the one command that follows all of the findings' advice, or "".
func prepareCommand(findings ...wire.Finding) string {
	advice := prepareAdvice(findings...)
	if len(advice) == 0 {
		return ""
	}
	return "lpmos image prepare " + advice[0].Args["image"] + " " + strings.Join(prepareFlags(advice...), " ")
}

// withoutPrepareAdvice returns a message without the findings' advice to prepare the image, or "" if it has none.
func withoutPrepareAdvice(message string, findings ...wire.Finding) string {
	reason := message
	for _, f := range prepareAdvice(findings...) {
		reason = strings.ReplaceAll(reason, "; "+finding.WayOn(wire.Finding{Kind: f.Kind, Args: f.Args}), "")
	}
	if reason == message {
		return ""
	}
	return reason
}

// addPrepareAdvice describes the findings' advice in a row that already has their notices.
func addPrepareAdvice(row *types.ReviewRow, findings ...wire.Finding) {
	row.PrepareFlags = prepareFlags(findings...)
	for i, n := range row.Notices {
		row.Notices[i].Reason = withoutPrepareAdvice(n.Text, findings...)
	}
}

// findingsOfError returns the planner's reason for a refusal, if there is one.
func findingsOfError(err error) []wire.Finding {
	refused, ok := errors.AsType[*fleet.Error](err)
	if !ok || refused.Finding == nil {
		return nil
	}
	return []wire.Finding{*refused.Finding}
}

// checkStorageImage is planner.CheckStorageImage for the image of the settings, if it exists.
func checkStorageImage(st *fleet.State, set fleet.Settings, machines ...*fleet.Machine) error {
	img := st.Image(set.Image)
	if img == nil || planner.CheckStorageImage(set, img.ForPlanner()) == nil {
		return nil
	}
	var each []planning.Input
	for _, m := range machines {
		in := planning.Input{Machine: m.ForPlanner(), Settings: set, Image: img.ForPlanner()}
		in.Settings.Disk = cmp.Or(m.Disk, set.Disk)
		each = append(each, in)
	}
	return planner.CheckStorageImage(set, img.ForPlanner(), each...)
}
