package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

func TestOnlyAMachineWithoutAnOSLeavesItsBootLoopForTheAgent(t *testing.T) {
	t.Parallel()
	partition := func(table, kind, filesystem string) wire.Contents {
		return wire.Contents{Table: table, Partitions: []wire.Partition{{Number: 1, Type: kind, Filesystem: filesystem}}}
	}
	data := wire.Contents{Signatures: []string{"xfs"}}
	for name, c := range map[string]struct {
		contents wire.Contents
		hidden   []wire.HiddenStorage
		then     Body
		want     BootAction
	}{
		"a file system":         {contents: data, want: BootAgent},
		"a data partition":      {contents: partition("gpt", "Linux", "ext4"), want: BootAgent},
		"random bytes":          {contents: wire.Contents{Signatures: []string{wire.UnknownData}}, want: BootAgent},
		"a named OS":            {contents: withDebian(sda()).Contents, want: BootLocal},
		"an ESP":                {contents: partition("gpt", "EFI system", ""), want: BootLocal},
		"an MBR":                {contents: partition("mbr", "Linux", "xfs"), want: BootLocal},
		"an encrypted volume":   {contents: partition("gpt", "Linux", "luks"), want: BootLocal},
		"an unreadable disk":    {contents: wire.Contents{Unreadable: "I/O error"}, want: BootLocal},
		"disks that are hidden": {contents: data, hidden: []wire.HiddenStorage{{Kind: wire.HiddenRemappedNVMe}}, want: BootLocal},
		"protected":             {contents: data, then: ProtectMachine{MachineID: "m1", Protected: true}, want: BootLocal},
		"boots by disk":         {contents: data, then: PutMachines{[]MachineEdit{{MachineID: "m1", BootsBy: new(bootsByDisk)}}}, want: BootLocal},
	} {
		r, disk := newRig(t), sda()
		disk.Contents = c.contents
		found := report("boot-1", disk)
		found.Inventory.Hidden = c.hidden
		r.must(RaiseLevel{Level: Level}, found)
		if c.then != nil {
			r.must(c.then)
		}
		wantSame(t, name+": boot before the loop", r.s.Boot(mac1).Action, BootLocal)
		wantSame(t, name+": the loop is noted", r.s.DiskLoopToNote(mac1) != nil, c.want == BootAgent)
		r.must(NoteDiskLoop{MachineID: "m1"})
		wantSame(t, name+": boot after the loop", r.s.Boot(mac1).Action, c.want)
	}
}

func TestABootLoopEndsInTheAgentIfTheBMCListsNoVolume(t *testing.T) {
	t.Parallel()
	for use, want := range map[hwraid.Use]BootAction{hwraid.Unused: BootAgent, hwraid.Foreign: BootLocal, hwraid.Member: BootLocal} {
		r, found := switched(t), report("boot-2")
		found.Inventory.Disks = nil
		found.Inventory.Hidden = []wire.HiddenStorage{{Kind: wire.HiddenRAID, Name: "PERC", Driver: "megaraid_sas"}}
		r.must(found, NoteDiskLoop{MachineID: "m1"})
		wantSame(t, "boot without a reading", r.s.Boot(mac1).Action, BootLocal)
		storage := hwraid.Storage{Controllers: []hwraid.Controller{{ID: "c0", Drives: []hwraid.Drive{{ID: "0", Use: use}}}}}
		r.must(NoteRAID{MachineID: "m1", Source: r.machine("m1").RAIDSource(), Storage: storage})
		wantSame(t, "boot with a drive that is "+string(use), r.s.Boot(mac1).Action, want)
	}
}
