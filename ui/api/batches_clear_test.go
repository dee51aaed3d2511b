package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestTheTimeToClearADiskIsShownAndAllowedFor(t *testing.T) {
	r := newBatchRack(t, 0)
	facts := &wire.ImageFacts{Config: wire.ConfigCloudInit, Partitions: []wire.Partition{
		{Number: 1, StartBytes: 5 << 20, SizeBytes: 32 << 20, Filesystem: "ext4"},
		{Number: 128, StartBytes: 1 << 20, SizeBytes: wire.HeaderBytes, Label: wire.HeaderLabel},
	}}
	r.propose(fleet.PutImage{Image: fleet.Image{Name: "luks", Facts: facts, Digest: strings.Repeat("b", 64), SizeBytes: 64 << 20}})
	// A hard disk of this size takes five hours.
	used := wire.Disk{Name: "sda", Serial: "HDD", SizeBytes: 3240e9, Rotational: true, Contents: wire.Contents{Signatures: []string{"xfs"}}}
	r.reportDisks("first", used)

	set := fleet.Settings{Image: "luks", SSHKeys: []string{teamKey}}
	request := types.BatchRequest{Selection: types.Selection{Machines: []string{"m0"}}, Settings: set, Roll: &types.Roll{AtATime: 1}}
	r.ask("POST /batches/plan", request, 200, "overwrites 1 OS disk, which takes about 5 hours", "expires after 11 h")
	request.Settings.SkipClear = true
	r.ask("POST /batches/plan", request, 200, "!overwrites", "old data stays readable", "expires after 1 h")

	task := r.startTask(set)
	running := wire.DiskErasure{Disk: used.ID(), Command: wire.CommandOverwrite, State: wire.EraseRunning, Percentage: 40, SecondsLeft: 3 * 3600}
	r.advance(task, wire.Progress{Stage: wire.StagePartitioning, Disks: []wire.DiskErasure{running}})
	r.ask("GET /machines/m0", "", 200, "clearing old data 40 %", "about 3 hours", "!other disk")
}
