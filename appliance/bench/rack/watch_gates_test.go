package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/wire"
)

// gatedSuffix, on the name of its disk, gives a machine a gatedInstaller.
const gatedSuffix = ".gated"

// A machine logs a gate's name when it gets there, and continues when a file of that name is beside its disk.
const (
	startGate  = "start-gate"
	finishGate = "finish-gate"
)

// gatedInstaller waits for the test before and after the install. At finishGate it still serves its peers.
type gatedInstaller struct{ m *machine }

func (g gatedInstaller) Install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	if err := g.waitAt(ctx, startGate); err != nil {
		return err
	}
	if err := g.m.Install(ctx, grant, allowed, src, report); err != nil {
		return err
	}
	return g.waitAt(ctx, finishGate)
}

func (g gatedInstaller) waitAt(ctx context.Context, gate string) error {
	g.m.console.Printf("waiting at %s", gate)
	for {
		_, err := os.Stat(filepath.Join(filepath.Dir(g.m.Disk), gate))
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// bootGated starts machines that wait at the gates. They serve from memory: compressing chunks from a disk
// takes so long on a busy host that the node would rightly avoid them as sources.
func (s *swarm) bootGated() *installs {
	s.Helper()
	in, err := bootAgents(s.Context(), s.rack, s.nodes[0], func(i int) machineSpec {
		disk := filepath.Join(s.dir, fmt.Sprint("disk", i, gatedSuffix))
		s.must(blankDisk(disk, testChunks*wire.ChunkBytes))
		return machineSpec{Image: s.image, Disk: disk, CacheBytes: 64 << 20}
	})
	s.must(err)
	return in
}

func (s *swarm) awaitAtGate(gate string, machines int) {
	s.Helper()
	s.await(fmt.Sprintf("%d machines are at %s", machines, gate), func() bool { return s.logged(gate) >= machines })
}

func (s *swarm) openGate(gate string) {
	s.Helper()
	s.must(os.WriteFile(filepath.Join(s.dir, gate), nil, 0o600))
}
