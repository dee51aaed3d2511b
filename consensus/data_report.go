package consensus

import (
	"github.com/lpmos/lpmos/agent/plain/service"
)

// LogHealth reports damage that the node has repaired since it started, and snapshots that fail.
func (n *Node) LogHealth() (reports []service.Report) {
	if folder := n.disk.snaps.aside.folder(); folder != "" {
		reports = append(reports, service.Report{Service: service.Log, State: service.Warning, Cause: "damage",
			Problem: "a damaged Raft log or snapshot was replaced without loss and moved to " + folder + "; the disk may be failing",
			Fix:     "check the disk, and then run sudo rm -r " + service.ShellWord(folder)})
	}
	if err := n.snapshotFailure.Load(); err != nil {
		reports = append(reports, service.Report{Service: service.Log, State: service.Warning, Cause: "snapshots",
			Problem: "snapshots of the Raft log fail: " + (*err).Error(),
			Fix:     "make " + n.disk.snaps.dir + " writable for the node, which tries again every minute"})
	}
	if reports == nil {
		return []service.Report{{Service: service.Log, State: service.OK}}
	}
	return reports
}
