//go:build system

package main

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// On links without a cap the node deals runs of chunks, and machines pass them on to each other.
//
//tier:no-qemu
func TestMachinesFetchRunsFromEachOther(t *testing.T) {
	const machines, chunks, noiseEach = 4, 96, 1 << 20
	binary := needRack(t)
	testkit.Guests(t, machines)
	s := startSwarm(t, binary, testImage(chunks, noiseEach), 1, machines, link{}, settings{})
	in, err := bootAgents(t.Context(), s.rack, s.nodes[0], func(int) machineSpec {
		return machineSpec{Image: s.image, CacheBytes: 2 * chunks * noiseEach}
	})
	s.must(err)
	s.start(in, upTo(machines))
	shared := s.finish(in, upTo(machines))
	t.Logf("machines sent %.2f × the image", float64(shared)/(chunks*noiseEach))
	for _, h := range s.rack.machines {
		for line := range strings.Lines(s.log(h)) {
			if strings.Contains(line, fetchedRun) || strings.Contains(line, failedChunk) {
				t.Log(h.name, strings.TrimSpace(line))
			}
		}
	}
	if s.logged(fetchedRun) == 0 {
		t.Error("no machine has fetched a run of several chunks from a neighbour")
	}
	if strings.Contains(s.log(s.rack.servers[0]), droppedSource) {
		t.Error("the node has dropped a machine as a source")
	}
}
