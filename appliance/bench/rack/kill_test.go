//go:build system || soak

package main

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// killInSwarms runs that many transfers, with one kill -9 each. Half of them hit a node, and half a machine.
func killInSwarms(t *testing.T, kills int) {
	t.Parallel()
	const nodes, machines = 3, 6
	for name, round := range map[string]func(*swarm){"node": killANode, "machine": killAMachine} {
		t.Run(name, func(t *testing.T) {
			s := newSwarm(t, nodes, machines)
			for range (kills + 1) / 2 {
				round(s)
			}
			if s.logged(servedChunk) == 0 {
				t.Error("no machine served a chunk")
			}
		})
	}
}

func killANode(s *swarm) {
	in := s.boot(s.nodes[0])
	// The victim is the node that some machine has last reported to.
	log := s.log(s.rack.machines[rand.N(len(in.agents))])
	last := log[strings.LastIndex(log, "reported to "):]
	i := slices.IndexFunc(s.nodes, func(n *node) bool { return strings.HasPrefix(last, "reported to https://"+n.host.ip+":") })
	victim := s.nodes[i]
	in.node = s.nodes[(i+1)%len(s.nodes)]
	s.start(in, upTo(len(in.agents)))
	s.killMidway(victim.host.name, victim.process)
	s.finish(in, upTo(len(in.agents)))
	s.must(victim.start(s.Context()))
	s.must(victim.await(s.Context(), func() error { return victim.seesAll(s.Context(), len(s.nodes)) }))
}

func killAMachine(s *swarm) {
	in := s.approve(s.nodes[0])
	order := rand.Perm(len(in.agents))
	victim := in.agents[order[0]]
	s.killMidway(victim.spec.Name, victim.process)
	s.finish(in, order[1:])
}

// killMidway kills at a random moment within the wire's limit, before which nobody can be done.
func (s *swarm) killMidway(name string, p *process) {
	after := rand.N(testPacked * 8 / testMbit * time.Microsecond)
	time.Sleep(after)
	p.kill()
	s.Logf("killed %s after %s", name, after.Round(time.Millisecond))
}
