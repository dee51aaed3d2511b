package netboot

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// loseLeases restarts a node with an emptied lease file.
func (m *model) loseLeases(t *testing.T, n *modelNode) {
	path := filepath.Join(t.TempDir(), lease.FileName)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	store, err := lease.Open(path, func() time.Time { return m.now })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	n.startWith(store)
	m.settle()
}

func TestANodeThatLostItsLeaseFileOnlyRenews(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 2} {
		m := newStory(t, nodes)
		n, renewing, silent := m.nodes[0], m.client(1001), m.client(1002)
		if !m.lease(renewing, n) || !m.lease(silent, n) {
			t.Fatal("no lease before the damage")
		}
		m.loseLeases(t, n)
		if !n.server.mayBeLost(n.r.link, silent.addr, []string{m.client(1003).mac}) {
			t.Error("an address that may be leased can be assigned to another machine")
		}
		for range 3 {
			m.renews(renewing, n)
			m.fill(n, 0)
			m.pass(lease.MaxTime / 3)
			m.settle()
		}
		if !m.lease(m.client(1003), n) {
			t.Errorf("with %d nodes, a new client gets no address after the hold", nodes)
		}
	}
}
