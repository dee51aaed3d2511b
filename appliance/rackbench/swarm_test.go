package main

import (
	"strings"
	"testing"
)

func TestMachinesServeEachOther(t *testing.T) {
	s := newSwarm(t, 1, 4)
	shared := s.finish(s.approve(s.nodes[0]), upTo(4))
	sent, err := s.rack.servers[0].sent()
	s.must(err)
	t.Logf("the node sent %.2f × the image, and machines %.2f ×", float64(sent)/testPacked, float64(shared)/testPacked)
	if sent > 1.5*testPacked || shared < 2.5*testPacked {
		t.Error("want at most 1.5 × from the node, and the rest from machines")
	}
	if !strings.Contains(s.log(s.rack.machines[1])+s.log(s.rack.machines[3]), servedChunk) {
		t.Error("no chunk was served from a disk")
	}
}

func TestWrongBytesOfANeighbourReachNoDisk(t *testing.T) {
	s := newSwarm(t, 1, 3)
	s.finish(s.approve(s.nodes[0], 0), upTo(3))
	if s.logged(flippedByte) == 0 {
		t.Fatal("nobody fetched from the machine that flips bytes")
	}
}

func TestMachinesThatCannotReachEachOtherAreServedByTheNode(t *testing.T) {
	s := newSwarm(t, 1, 2)
	s.must(s.rack.drop(`iifname "m*" oifname "m*"`))
	if shared := s.finish(s.approve(s.nodes[0]), upTo(2)); shared != 0 {
		t.Errorf("%d bytes are said to have come from neighbours", shared)
	}
}
