package ui

import (
	"fmt"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/site"
)

func TestTwoSitesTakeTurnsWhileTheLeaderIsLost(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for an election")
	}
	nodes, clients, _ := threeNodes(t)
	leader := nodes.Leader()
	followers := nodes.Others(leader)
	if _, err := nodes.Nodes[leader].Propose(t.Context(), fleet.RaiseLevel{Level: fleet.Level}); err != nil {
		t.Fatal(err)
	}
	until := func(node int, what string, holds func(*fleet.State) bool) {
		nodes.Until(what, func() (is bool) {
			nodes.Nodes[node].View(func(st *fleet.State) { is = holds(st) })
			return is
		})
	}
	sites := map[string]*site.Site{}
	var applying sync.WaitGroup
	for _, node := range followers {
		name, own := consensustest.Name(node), &site.Site{}
		for i := range 600 {
			own.Machines = append(own.Machines, site.Machine{Name: fmt.Sprint("m", i), Serial: fmt.Sprint("S", i), Note: name, Protected: (i%2 == 0) == (node == followers[0])})
		}
		sites[name] = own
		until(node, "the level is raised", func(st *fleet.State) bool { return st.Level() == fleet.Level })
		applying.Go(func() {
			if _, err := clients[node].ApplySite(t.Context(), own, client.SiteOptions{RunID: name, AllowRisky: true}); err != nil {
				t.Errorf("through %s: %v", name, err)
			}
		})
	}
	until(leader, "a step is taken", func(st *fleet.State) bool { return st.SiteRun().Done > 0 })
	if err := nodes.Stop(leader); err != nil {
		t.Error(err)
	}
	applying.Wait()
	until(followers[0], "both have ended", func(st *fleet.State) bool { return st.SiteRun().Number == 2 && !st.SiteRun().Open() })
	last, err := clients[followers[0]].SiteRun(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	report, err := clients[followers[0]].ApplySite(t.Context(), sites[last.ID], client.SiteOptions{DryRun: true})
	if err != nil || len(report.Changes) > 0 {
		t.Errorf("%d machines differ from the site that came last (%v)", len(report.Changes), err)
	}
}
