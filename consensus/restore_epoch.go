package consensus

import (
	"os"

	"github.com/lpmos/lpmos/agent/plain/jsonsum"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// The first entry after a restore or a recovery removes the lost nodes and starts a new epoch. That
// cancels all approvals, since they may have been used already.

// epochFile is there until that entry is agreed on.
const epochFile = "raise-epoch"

// newEpoch is what it holds.
type newEpoch struct {
	Reason      string `json:"reason"`
	By          string `json:"by"`
	NewIdentity bool   `json:"new_identity,omitempty"`
}

func (d *dataDir) scheduleEpoch(a newEpoch) error {
	b, err := jsonsum.Marshal(a)
	if err != nil {
		return err
	}
	return d.write(epochFile, string(b))
}

// AwaitsEpoch reports whether the only voter has yet to start the epoch that follows a restore or a recovery. Until
// then, its state has tokens and approvals that may have been revoked or used.
func (n *Node) AwaitsEpoch() bool { return n.epochDue.Load() && n.isOnlyVoter() }

// raiseEpoch writes that entry if it is due; append takes nothing before it. If a
// crash has it written twice, the epoch is raised twice, which does no harm.
func (n *Node) raiseEpoch() error {
	if !n.epochDue.Load() {
		return nil
	}
	b, err := os.ReadFile(n.dir.file(epochFile))
	if err != nil {
		return err
	}
	var e newEpoch
	if err := jsonsum.Unmarshal(b, &e); err != nil {
		// That the file exists is what counts. Only a node that has just created its keys may found a cluster.
		e = newEpoch{Reason: "a restore or a recovery, whose details were in the damaged file " + epochFile, NewIdentity: !n.cfg.Join}
	}
	if err := n.rememberFormerMembers(); err != nil {
		return err
	}
	if commands := n.epochCommands(e); len(commands) > 0 {
		entry, err := fleet.EncodeEntry(commands)
		if err != nil {
			return err
		}
		if err := n.await(n.raft.Apply(entry, proposeTimeout)); err != nil {
			return err
		}
	}
	if err := n.dir.remove(epochFile); err != nil {
		return err
	}
	n.epochDue.Store(false)
	n.log.Warn("a new cluster epoch started; pending tasks must be approved again", "reason", e.Reason)
	return nil
}

func (n *Node) epochCommands(e newEpoch) (out []fleet.Command) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	if n.machine().Cluster() != nil {
		out = append(out, n.newCommand(fleet.RaiseEpoch{Reason: e.Reason, By: e.By, NewIdentity: e.NewIdentity}))
	}
	for _, node := range n.machine().Nodes() {
		if _, member := n.server(node.ID); !member {
			out = append(out, n.newCommand(fleet.RemoveNode{ID: node.ID, By: e.By, Gone: true}))
		}
	}
	return out
}
