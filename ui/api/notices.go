package api

import (
	"cmp"
	"errors"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// Titles of notices.
const (
	nearLimitTitle        = "Cluster is near a limit"
	duplicateAddressTitle = "Duplicate IP address"
	unexpectedTitle       = "Hardware is not as expected"
)

func firstBootNotices(warnings []firstBootWarning) (notices []types.Notice) {
	for _, w := range warnings {
		notices = append(notices, view.Warnings(cmp.Or(w.title, "Check the user data"), w.text)...)
	}
	return notices
}

// addWarnings keeps a row's notices and its plain list of warnings in step.
func addWarnings(row *types.ReviewRow, notices []types.Notice) {
	row.Notices = append(row.Notices, notices...)
	row.Warnings = append(row.Warnings, view.NoticeTexts(notices)...)
}

// refusal returns the planner's reason for the row's error, or nil.
func (row *draftRow) refusal() *wire.Finding {
	refused, ok := errors.AsType[*fleet.Error](row.err)
	switch {
	case ok:
		return refused.Finding
	case row.task != nil:
		return row.task.Refusal
	}
	return nil
}

// withoutRoutine drops the warnings that the notices classify as routine.
func withoutRoutine(warnings []string, notices []types.Notice) []string {
	return slices.DeleteFunc(slices.Clone(warnings), func(text string) bool {
		return slices.ContainsFunc(notices, func(n types.Notice) bool { return n.Level == types.NoticeRoutine && n.Text == text })
	})
}

func takeCommonWarnings(rows []types.ReviewRow) []string {
	return takeCommon(rows, func(row *types.ReviewRow) *[]string { return &row.Warnings })
}

func takeCommonNotices(rows []types.ReviewRow) []types.Notice {
	return takeCommon(rows, func(row *types.ReviewRow) *[]types.Notice { return &row.Notices })
}

// takeCommon removes and returns the entries of a list that all rows without a problem have.
func takeCommon[T comparable](rows []types.ReviewRow, listOf func(*types.ReviewRow) *[]T) (common []T) {
	first := true
	for i := range rows {
		list := *listOf(&rows[i])
		switch {
		case rows[i].Problem != "":
		case first:
			common = slices.Clone(list)
			first = false
		default:
			common = slices.DeleteFunc(common, func(entry T) bool { return !slices.Contains(list, entry) })
		}
	}
	for i := range rows {
		list := listOf(&rows[i])
		*list = slices.DeleteFunc(*list, func(entry T) bool { return slices.Contains(common, entry) })
	}
	return common
}
