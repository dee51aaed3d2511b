package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
)

// A recovery or restore cannot tell a node that is lost from one that is only disconnected. If the others return,
// there are two clusters. Neither counts on the other's calls to notice that: the recovered node keeps looking for
// the nodes that it gave up, and the old cluster asks a member that has disowned it. Both ends of such a call
// compare their clusters, and tell their own peers in their status.

// formerFile lists the nodes that this one gave up in a recovery or restore.
const formerFile = "former-members"

const (
	splitCheckEvery = 5 * time.Second
	splitShownFor   = 20 * time.Second // after the other cluster has last answered
	// A former member is called this often, until a member has its address or formerKeptFor is over.
	formerCallEvery = 30 * time.Second
	formerKeptFor   = 90 * 24 * time.Hour
)

type formerMember struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Address string    `json:"address"`
	LostAt  time.Time `json:"lost_at"`
}

// clusterSide is the request and the answer of POST /split: a node, and the cluster that it is in.
type clusterSide struct {
	Node    string   `json:"node"`
	Name    string   `json:"name"`
	Address string   `json:"address"`
	Epoch   uint64   `json:"epoch"`
	Leader  string   `json:"leader"`
	Members []string `json:"members"`
}

// isApartFrom reports whether two nodes are in different clusters that both take changes. A node that was merely
// removed has no leader, and one that is behind on a change of members still shares a leader or knows the other's.
func (a clusterSide) isApartFrom(b clusterSide) bool {
	if a.Leader == "" || b.Leader == "" || a.Leader == b.Leader {
		return false
	}
	excludes := func(x, y clusterSide) bool {
		return !slices.Contains(x.Members, y.Node) && !slices.Contains(x.Members, y.Leader)
	}
	return excludes(a, b) || excludes(b, a)
}

// otherCluster is a node of a second cluster.
type otherCluster struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Epoch   uint64 `json:"epoch"`
	// Unsure is set for a former member that runs but cannot say whether it has a leader: its version is older, or
	// this cluster was restored with new keys.
	Unsure bool `json:"unsure,omitempty"`
}

// splits are the nodes of other clusters that this node has met. The zero value is ready.
type splits struct {
	mu        sync.Mutex
	byAddress map[string]metAt

	formerCalled time.Time // belongs to lookForSplit
}

type metAt struct {
	otherCluster
	at time.Time
}

// current returns the nodes that were met lately, sorted by address.
func (s *splits) current() (out []otherCluster) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byAddress, func(_ string, m metAt) bool { return time.Since(m.at) > splitShownFor })
	for _, address := range slices.Sorted(maps.Keys(s.byAddress)) {
		out = append(out, s.byAddress[address].otherCluster)
	}
	return out
}

func (s *splits) first() otherCluster {
	if all := s.current(); len(all) > 0 {
		return all[0]
	}
	return otherCluster{}
}

func (n *Node) noteSplit(other otherCluster) {
	s := &n.splits
	s.mu.Lock()
	_, known := s.byAddress[other.Address]
	if s.byAddress == nil {
		s.byAddress = map[string]metAt{}
	}
	s.byAddress[other.Address] = metAt{other, time.Now()}
	s.mu.Unlock()
	if !known {
		n.log.Error("ALARM: " + n.describeSplit(other))
	}
}

func (n *Node) describeSplit(other otherCluster) string {
	const fix = " Decide which cluster to keep. Stop all nodes in the other cluster, empty their data directories, and join " +
		"them again with lpmos node token. Changes made only in that cluster are lost."
	if other.Unsure {
		return fmt.Sprintf("Two clusters may be running: node %s at %s, which was removed by a recovery or restore, "+
			"is running with its old data.", other.Name, other.Address) + fix
	}
	return fmt.Sprintf("Two clusters are running after a recovery or restore: this cluster (epoch %d) and the cluster of node %s "+
		"at %s (epoch %d). Both can erase disks and lease addresses.", n.epoch(), other.Name, other.Address, other.Epoch) + fix
}

// knownSplit returns a node of a second cluster that this node or one of its peers has met.
func (n *Node) knownSplit() (otherCluster, bool) {
	other := n.splits.first()
	for _, s := range n.others(n.servers()) {
		if p := n.peers.get(string(s.ID)); p.up && other.Address == "" {
			other = p.status.Split
		}
	}
	return other, other.Address != ""
}

func (n *Node) epoch() (epoch uint64) {
	n.View(func(s *fleet.State) {
		if c := s.Cluster(); c != nil {
			epoch = c.Epoch
		}
	})
	return epoch
}

func (n *Node) ownSide() clusterSide {
	leader, _, _ := n.leader.now()
	side := clusterSide{Node: n.dir.id, Name: n.nameOf(n.dir.id), Address: n.cfg.Network.Address(), Epoch: n.epoch()}
	if !n.joining.Load() { // else its list of members may be of long ago
		side.Leader = string(leader)
	}
	for _, s := range n.servers() {
		side.Members = append(side.Members, string(s.ID))
	}
	return side
}

// answerSplit is open to every node with a certificate of the cluster, member or not.
func (n *Node) answerSplit(w http.ResponseWriter, r *http.Request) {
	var theirs clusterSide
	if !decode(w, r, &theirs) {
		return
	}
	own := n.ownSide()
	if own.isApartFrom(theirs) {
		n.noteSplit(otherCluster{Name: theirs.Name, Address: theirs.Address, Epoch: theirs.Epoch})
	}
	reply(w, own)
}

// lookForSplit calls every node that may be in another cluster. Usually there is none.
func (n *Node) lookForSplit() {
	if !n.leader.lost().IsZero() {
		return
	}
	suspects := map[string]formerMember{} // by address; the value is zero for all but former members
	for _, s := range n.others(n.servers()) {
		if statusOf(n.peers.get(string(s.ID)).err) == http.StatusGone {
			suspects[string(s.Address)] = formerMember{}
		}
	}
	for _, other := range n.splits.current() {
		suspects[other.Address] = formerMember{}
	}
	due := time.Since(n.splits.formerCalled) >= formerCallEvery
	if due {
		n.splits.formerCalled = time.Now()
	}
	for _, former := range n.missingFormerMembers() {
		if _, suspect := suspects[former.Address]; suspect || due {
			suspects[former.Address] = former
		}
	}
	var calls sync.WaitGroup
	for address, former := range suspects {
		calls.Go(func() { n.compareClusters(address, former) })
	}
	calls.Wait()
}

func (n *Node) compareClusters(address string, former formerMember) {
	ctx, cancel := context.WithTimeout(n.ctx, rpcTime)
	defer cancel()
	own := n.ownSide()
	var theirs clusterSide
	err := n.ask(ctx, http.MethodPost, address, "/split", own, &theirs)
	foreign, isForeign := errors.AsType[peernet.OtherClusterError](err)
	switch {
	case err == nil && own.isApartFrom(theirs):
		n.noteSplit(otherCluster{Name: theirs.Name, Address: address, Epoch: theirs.Epoch})
	case former.ID == "":
	case statusOf(err) != 0, isForeign && foreign.Node == former.ID:
		n.noteSplit(otherCluster{Name: former.Name, Address: address, Unsure: true})
	}
}

// rememberFormerMembers adds the nodes that the next epoch removes to the list.
func (n *Node) rememberFormerMembers() error {
	n.mu.RLock()
	nodes := n.machine().Nodes()
	n.mu.RUnlock()
	list := n.formerMembers()
	for _, node := range nodes {
		if _, member := n.server(node.ID); !member && node.ClusterAddress != "" {
			list = append(list, formerMember{node.ID, node.Name, node.ClusterAddress, n.cfg.Now()})
		}
	}
	return n.saveFormerMembers(list)
}

// missingFormerMembers returns those that are still to be looked for, and forgets the rest.
func (n *Node) missingFormerMembers() []formerMember {
	all := n.formerMembers()
	replaced := map[string]bool{}
	for _, s := range n.servers() {
		replaced[string(s.Address)] = true
	}
	missing := slices.DeleteFunc(slices.Clone(all), func(f formerMember) bool {
		return replaced[f.Address] || n.cfg.Now().Sub(f.LostAt) > formerKeptFor
	})
	if len(missing) < len(all) {
		_ = n.saveFormerMembers(missing) // tried again next time
	}
	return missing
}

func (n *Node) formerMembers() (list []formerMember) {
	raw, err := os.ReadFile(n.dir.file(formerFile))
	if err != nil || json.Unmarshal(raw, &list) != nil {
		return nil
	}
	return list
}

func (n *Node) saveFormerMembers(list []formerMember) error {
	if len(list) == 0 {
		return n.dir.remove(formerFile)
	}
	raw, err := json.Marshal(list)
	if err != nil {
		return err
	}
	return n.dir.write(formerFile, string(raw))
}
