package main

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// The node sends more copies when machines start apart, or when they serve more slowly than it does. The gates
// and the node's slow link keep a busy host from causing either. TestRacks in images/swarm covers equal links.
func TestMachinesServeEachOther(t *testing.T) {
	const machines = 4
	s := newSwarm(t, 1, machines)
	in := s.bootGated()
	s.must(s.rack.servers[0].limit(link{mbit: 2}))
	s.start(in, upTo(machines))
	s.awaitAtGate(startGate, machines)
	s.openGate(startGate)
	s.awaitAtGate(finishGate, machines)
	s.openGate(finishGate)

	shared := s.finish(in, upTo(machines))
	sent, err := s.rack.servers[0].sent()
	s.must(err)
	t.Logf("the node sent %.2f × the image, and machines %.2f ×", float64(sent)/testPacked, float64(shared)/testPacked)
	if sent > 1.5*testPacked || shared < 2.5*testPacked {
		t.Error("want at most 1.5 × from the node, and the rest from machines")
	}
}

func TestALatecomerIsServedFromADisk(t *testing.T) {
	s := newSwarm(t, 1, 2)
	in := s.boot(s.nodes[0])
	// Chunks that are relayed as they arrive do not count. On a busy host, the node soon avoids a disk as too slow.
	s.staggered(in, func() bool { return strings.Contains(s.log(s.rack.machines[0]), readChunk) })
	s.await("the first machine has stopped serving", func() bool { return strings.Contains(s.log(s.rack.machines[0]), " from disk)") })
	s.finish(in, upTo(2))
	if strings.Contains(s.log(s.rack.machines[0]), "(0 from disk)") {
		t.Error("no chunk was served from a disk")
	}
}

func TestAMachineThatSendsWrongBytesIsDropped(t *testing.T) {
	s := newSwarm(t, 1, 3)
	in := s.boot(s.nodes[0], 0)
	s.staggered(in, func() bool { return s.logged(flippedByte) > 0 })
	s.finish(in, upTo(3))
	if !regexp.MustCompile(droppedSource + ".*machine=" + s.rack.machines[0].ip).MatchString(s.log(s.rack.servers[0])) {
		t.Error("the node's log does not name the machine")
	}
}

func TestMachinesThatCannotReachEachOtherAreServedByTheNode(t *testing.T) {
	s := newSwarm(t, 1, 2)
	s.must(s.rack.drop(`iifname "m*" oifname "m*"`))
	if shared := s.finish(s.approve(s.nodes[0]), upTo(2)); shared != 0 {
		t.Errorf("%d bytes are said to have come from neighbours", shared)
	}
}

func TestWithoutSharingTheNodeSendsEverything(t *testing.T) {
	s := newSwarmWith(t, 1, 2, settings{noSharing: true})
	if shared := s.finish(s.approve(s.nodes[0]), upTo(2)); shared != 0 || s.logged(servedChunk) != 0 {
		t.Errorf("%d bytes came from neighbours, which served %d chunks", shared, s.logged(servedChunk))
	}
}

// The gates keep the machines together. On a busy host, one could otherwise leave before the others have
// fetched from it. The chunks are large so that the limit, and not the host's CPU, sets the pace.
func TestARackKeepsToItsUplinkLimit(t *testing.T) {
	t.Parallel()
	const (
		machines  = 3
		noiseEach = 1 << 20
		packed    = testChunks * noiseEach
	)
	binary := needRack(t)
	s := startSwarm(t, binary, testImage(testChunks, noiseEach), 1, machines, link{mbit: 64}, settings{uplinkLimit: 1})
	in := s.bootGated()
	s.start(in, upTo(machines))
	s.awaitAtGate(startGate, machines)
	began := time.Now()
	s.openGate(startGate)
	s.awaitAtGate(finishGate, 1)
	rate := packed / time.Since(began).Seconds()
	s.awaitAtGate(finishGate, machines)
	s.openGate(finishGate)

	shared := float64(s.finish(in, upTo(machines))) / packed
	t.Logf("the image came in at %.2f MB/s, and machines sent %.2f × the image", rate/1e6, shared)
	if shared < 1.5 {
		t.Error("want at least 1.5 × from machines")
	}
	if rate > 1.05e6 { // a slow host cannot make this fail
		t.Error("want at most 1 MB/s")
	}
}
