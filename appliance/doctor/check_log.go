package doctor

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/consensus"
)

// raftLog finds out whether a stopped node can start on its log. A running node reports on its own log.
func (h *Host) raftLog(ctx context.Context) Finding {
	if h.Inside || h.node.runs {
		return skip("the running node checks its own Raft log")
	}
	repairable, err := checkStoppedLog(ctx, datadir.Raft(h.Config.DataDir))
	_, lostEntries := errors.AsType[*consensus.LostEntriesError](err)
	switch {
	case lostEntries:
		return fail(datadir.RecoverAdvice(h.Config.DataDir), "the node cannot start: %v", err)
	case errors.Is(err, consensus.ErrNeedsCopy):
		return warn("check the disk, and start the node; if the other nodes have no quorum, see docs/cluster.md#recover",
			"%v; the node can start only if the other nodes have quorum without it, and then copies their state", err)
	case errors.Is(err, consensus.ErrCorrupt):
		return fail("see docs/runbook.md#a-damaged-data-directory", "the node cannot start: %v", err)
	case errors.Is(err, fs.ErrNotExist):
		return skip("there is no Raft log yet")
	case errors.Is(err, fs.ErrPermission):
		return skip("no permission to read the Raft log; run sudo lpmos doctor")
	case errors.Is(err, consensus.ErrInUse):
		return skip("another process is using the Raft log")
	case err != nil:
		return fail("journalctl -u lpmos", "cannot read the Raft log: %v", err)
	case len(repairable) > 0:
		return warn("check the disk, and start the node", "%s is damaged; the next start replaces it without loss",
			strings.Join(repairable, " and "))
	}
	return ok("the Raft log and its snapshots are intact")
}

// checkStoppedLog waits a little for the lock, which a node that cannot start takes at each of systemd's attempts.
func checkStoppedLog(ctx context.Context, dir string) (repairable []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, nodePatience)
	defer cancel()
	for {
		repairable, err = consensus.CheckStopped(dir, slog.New(slog.DiscardHandler))
		if !errors.Is(err, consensus.ErrInUse) || plain.Sleep(ctx, 200*time.Millisecond) != nil {
			return repairable, err
		}
	}
}
