//go:build long

package main

import (
	"cmp"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"
)

// In each of LPMOS_KILLS rounds, a node or a machine in turn gets kill -9 during the transfer.
func TestASwarmSurvivesAnyKill(t *testing.T) {
	const nodes, machines = 3, 6
	const wireLimit = testPacked * 8 / testMbit * time.Microsecond // nobody can be done sooner
	s := newSwarm(t, nodes, machines)
	kills, err := strconv.Atoi(cmp.Or(os.Getenv("LPMOS_KILLS"), "2"))
	s.must(err)
	for round := range kills {
		victim, after := rand.N(nodes), rand.N(wireLimit)
		if round%2 == 1 {
			victim = nodes + rand.N(machines)
		}
		survivor := s.nodes[(victim+1)%nodes]
		t.Logf("round %d: killing %s after %s", round+1, s.rack.hosts()[victim].name, after.Round(time.Millisecond))
		in := s.approve(survivor)
		time.Sleep(after)
		if machine := victim - nodes; machine >= 0 {
			in.kill(machine)
			s.finish(in, slices.Delete(upTo(machines), machine, machine+1))
			continue
		}
		n := s.nodes[victim]
		n.kill()
		s.finish(in, upTo(machines))
		s.must(n.start(t.Context()))
		s.must(n.await(t.Context(), func() error { return n.seesAll(t.Context(), nodes) }))
	}
	if s.logged(servedChunk) == 0 {
		t.Error("no machine served a chunk")
	}
}
