package imagesync

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/view"
)

// awaitedImages returns the images and files that this node lacks and that its machines need for an install, by digest.
func awaitedImages(cluster *consensus.Node) map[string]images.Priority {
	type need struct {
		machine  *fleet.Machine
		digest   string
		approved bool
	}
	var needs []need
	cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			for _, f := range st.ErasingFiles(m.NextBoot) {
				needs = append(needs, need{m, f.Digest, m.NextBoot.Approval != nil})
			}
		}
		for _, t := range st.OpenTasks() {
			m := st.Machine(t.MachineID)
			if m == nil || t.Status == wire.StatusInstalling {
				continue
			}
			for _, content := range st.ContentsOf(t) {
				needs = append(needs, need{m, content.Digest, t.Status == wire.StatusApproved})
			}
		}
	})
	awaited, copies := map[string]images.Priority{}, copyFinder(cluster)
	isSelf := func(m roster.Member) bool { return m.ID == cluster.ID() }
	for _, n := range needs {
		nodes := copies.LocalNodes(n.machine)
		if len(nodes) == 0 { // any node may serve it
			nodes = copies.Status().Members
		}
		self := slices.IndexFunc(nodes, isSelf)
		if self < 0 || view.Holds(nodes[self], n.digest) {
			continue
		}
		priority := images.Planned
		if n.approved {
			priority = images.Awaited
		}
		awaited[n.digest] = max(awaited[n.digest], priority)
	}
	return awaited
}

// needsMissingImage reports whether the events may change awaitedImages. It is cheap while this node has every image.
func needsMissingImage(events []fleet.Event, r *images.Replicator) bool {
	checked := map[string]bool{}
	for _, e := range events {
		if e.Machine != nil && e.Machine.NextBoot != nil && e.Machine.NextBoot.Erases {
			return true
		}
		if e.Task == nil || e.Task.Plan == nil || !e.Task.Plan.Installs() {
			continue
		}
		digest := e.Task.Plan.Image.Digest
		if !checked[digest] && !r.Whole(digest) {
			return true
		}
		checked[digest] = true
	}
	return false
}
