package api

import (
	"errors"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// DownloadError marks a catalog error as a failure to download, as opposed to a file that failed verification.
type DownloadError struct{ Err error }

func (e DownloadError) Error() string { return e.Err.Error() }
func (e DownloadError) Unwrap() error { return e.Err }

// catalogErrorInfo describes why an image could not be looked up in the catalog or imported from it.
func catalogErrorInfo(image string, err error) types.ErrorInfo {
	kind := types.ErrorImportFailed
	if errors.As(err, new(DownloadError)) {
		kind = types.ErrorDownloadFailed
	}
	return types.ErrorInfo{
		Kind:    kind,
		Args:    map[string]string{"image": image},
		Command: "lpmos image import FILE|URL --name " + image,
	}
}

// findingErrorInfo describes a refusal of the planner. f may be nil.
func findingErrorInfo(f *wire.Finding) types.ErrorInfo {
	if f == nil {
		return types.ErrorInfo{}
	}
	return types.ErrorInfo{Kind: f.Kind, Args: f.Args, Command: prepareCommand(*f)}
}

// errorInfo describes the error of a row that has one.
func (row *draftRow) errorInfo(st *fleet.State) types.ErrorInfo {
	m := row.machine
	// An ID conflict and another open task are checked first, and would be the row's error.
	hasOtherTask := row.task == nil && st.OpenTask(m) != nil
	if !m.Protected || m.IDConflict != "" || hasOtherTask {
		return findingErrorInfo(row.refusal())
	}
	return types.ErrorInfo{
		Kind:    types.ErrorMachineProtected,
		Args:    map[string]string{"machine": m.Name},
		Command: "lpmos machine unprotect " + m.Name,
	}
}
