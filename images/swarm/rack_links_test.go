package swarm

import (
	"math"
	"slices"
	"testing"
)

// link is one direction of a cable.
type link struct {
	speed float64

	// For shareLinks: the flows that have no rate yet, the speed left for them, and the least that one can get.
	flows        int
	left, lowest float64
}

// shareLinks sets max-min fair rates. In each round, a flow gets its rate if its source cannot send more, or
// if no other flow on its most crowded link is held back elsewhere.
func shareLinks(flows []*get) {
	for _, g := range flows {
		for _, k := range g.path {
			k.left, k.lowest = k.speed, math.Inf(1)
			k.flows++
		}
	}
	open := slices.Clone(flows)
	for len(open) > 0 {
		for _, g := range open {
			g.rate = g.ready
			for _, k := range g.path {
				g.rate = min(g.rate, k.left/float64(k.flows))
			}
			for _, k := range g.path {
				k.lowest = min(k.lowest, g.rate)
			}
		}
		unsettled := 0
		for i, g := range open {
			if !g.settled() {
				open[i], open[unsettled] = open[unsettled], g
				unsettled++
			}
		}
		for i, g := range open {
			for _, k := range g.path {
				k.lowest = math.Inf(1)
				if i >= unsettled {
					k.left = max(0, k.left-g.rate)
					k.flows--
				}
			}
		}
		open = open[:unsettled]
	}
}

func (g *get) settled() bool {
	for _, k := range g.path {
		if k.left/float64(k.flows) <= k.lowest*1.0001 {
			return true
		}
	}
	return g.rate == g.ready
}

func TestSimulatedLinksAreSharedFairly(t *testing.T) {
	t.Parallel()
	wide, narrow := &link{speed: 12}, &link{speed: 2}
	flows := []*get{
		{ready: 100, lane: &lane{path: []*link{wide}}},
		{ready: 100, lane: &lane{path: []*link{wide, narrow}}},
		{ready: 3, lane: &lane{path: []*link{wide}}},
	}
	shareLinks(flows)
	for i, want := range []float64{7, 2, 3} {
		if flows[i].rate != want {
			t.Errorf("flow %d has the rate %v, want %v", i, flows[i].rate, want)
		}
	}
}
