package apitest

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

func bootEntry() *wire.BootEntry {
	return &wire.BootEntry{Args: "root=LABEL=root ro",
		Kernel: wire.ImageFile{Path: "/boot/vmlinuz-6.12.0-1-amd64", Extents: []wire.FileExtent{{Start: 600 << 20, Bytes: 8 << 20}}}}
}

// SilenceAfterFastBoot advances the clock by the fast boot timeout, and returns the command with which a node would
// then report the machine as silent.
func (n *Node) SilenceAfterFastBoot(m *fleet.Machine) fleet.NoteFastBoot {
	n.Clock.Move(planning.FastBootSilence)
	return fleet.NoteFastBoot{MachineID: m.ID, TaskID: m.TaskID, Found: fleet.FoundSilence}
}
