package emergency

import (
	"os"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// Health reports each damaged file of the journal, until the operator has deleted it.
func (a *Access) Health() (reports []service.Report) {
	for _, path := range a.journal.unreadable {
		if _, err := os.Stat(path); err == nil {
			reports = append(reports, service.Report{Service: service.Log, Subject: path, State: service.Warning,
				Problem: path + " is damaged, so an action from a time without quorum is missing from the audit log",
				Fix:     "check the disk, note what is still readable in the file, and then run sudo rm " + service.ShellWord(path)})
		}
	}
	return reports
}
