package planner

import (
	"errors"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func withFiles(d *wire.Disk) { d.Contents = wire.Contents{Signatures: []string{"xfs"}} }

func withForeignOS(d *wire.Disk) { d.Contents = wire.Contents{Table: "gpt", OS: "Debian 12"} }

func withOwnOS(d *wire.Disk) {
	withForeignOS(d)
	d.Contents.Marker = &wire.Marker{MachineID: "own", TaskID: "t1"}
}

func withSrv(d *wire.Disk) {
	part := wire.Partition{Number: 1, StartBytes: wire.DataStart, SizeBytes: wire.DataRoom(d.SizeBytes), Label: wire.DataPrefix + "srv", Filesystem: "ext4"}
	d.Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{part}}
}

// machineWith has a record of the install on each disk that is withOwnOS.
func machineWith(disks ...wire.Disk) *planning.Machine {
	m := waitingMachine(currentInventory(disks...))
	m.ID = "own"
	for _, d := range disks {
		if d.Contents.Marker != nil {
			m.Installed = &planning.Installed{TaskID: "t1", Disk: d.ID(), CameUp: true}
		}
	}
	return m
}

func TestAnInstallDoesNotGuessWhereDataIsAtStake(t *testing.T) {
	t.Parallel()
	srv := dataOf(t, `{"mount":"/srv"}`)
	srvOnB := dataOf(t, `{"disks":"B","mount":"/srv"}`)
	twoWithData := []wire.Disk{disk("A", 480, withFiles), disk("B", 960, withFiles)}
	withSet := []wire.Disk{disk("A", 480, withOwnOS), disk("B", 960, withSrv)}
	withOtherData := []wire.Disk{disk("A", 480), disk("B", 960, withFiles)}
	setOnSAN := []wire.Disk{disk("A", 480), disk("B", 960, withSrv, onBus("iscsi"))}
	for name, c := range map[string]struct {
		disks  []wire.Disk
		set    settings.Settings
		inPool bool
		want   string // the erased disks, or the kind of refusal
	}{
		"the installed disk, not a smaller blank one": {disks: []wire.Disk{disk("A", 480), disk("B", 960, withOwnOS)}, want: "B"},
		"the installed disk, not a smaller OS":        {disks: []wire.Disk{disk("A", 480, withForeignOS), disk("B", 960, withOwnOS)}, want: "B"},
		"the installed USB disk":                      {disks: []wire.Disk{disk("A", 480), disk("B", 64, withOwnOS, onBus("usb"))}, want: "B"},
		"a rule instead of the installed disk":        {disks: []wire.Disk{disk("A", 480), disk("B", 960, withOwnOS)}, set: settings.Settings{Disk: "smallest"}, want: "A"},
		"the only data disk":                          {disks: twoWithData[:1], want: "A"},
		"two data disks":                              {disks: twoWithData, want: "disk_choice_needed"},
		"two data disks, one named":                   {disks: twoWithData, set: settings.Settings{Disk: "B"}, want: "B"},
		"two data disks, both mirrored":               {disks: twoWithData, set: settings.Settings{Mirror: true}, want: "AB"},
		"two data disks, both erased":                 {disks: twoWithData, set: settings.Settings{EraseOthers: wire.EraseQuick}, want: "AB"},
		"a set is kept":                               {disks: withSet, set: settings.Settings{Data: srv}, want: "A"},
		"a set outlasts --erase-others":               {disks: withSet, set: settings.Settings{EraseOthers: wire.EraseQuick}, want: "A"},
		"a set is erased on request":                  {disks: withSet, set: settings.Settings{Data: srv, OldData: settings.EraseData}, want: "AB"},
		"a rule takes no other data for a set":        {disks: withOtherData, set: settings.Settings{Data: srv}, want: "holds_foreign_data"},
		"a name takes other data for a set":           {disks: withOtherData, set: settings.Settings{Data: srvOnB}, want: "AB"},
		"a set on a SAN is kept":                      {disks: setOnSAN, set: settings.Settings{Data: srvOnB}, want: "A"},
		"but not for the next holder":                 {disks: setOnSAN, set: settings.Settings{Data: srvOnB}, inPool: true, want: "AB"},
		"a holder's own set is kept":                  {disks: withSet, set: settings.Settings{Data: srv}, inPool: true, want: "A"},
	} {
		p, err := Make(planning.Input{Machine: machineWith(c.disks...), Settings: c.set, Image: readyImage(), Advice: planning.Advice{InPool: c.inPool}})
		got := ""
		if refused, ok := errors.AsType[*refusal.Error](err); ok {
			got = refused.Finding.Kind
		} else {
			for _, serial := range p.DiskNames() {
				got += serial
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q (%v), want %q", name, got, err, c.want)
		}
	}
}

func TestErasesOnlyOwnOS(t *testing.T) {
	t.Parallel()
	own := disk("A", 480, withOwnOS)
	isRunning := func(m *planning.Machine) {
		m.Installed = &planning.Installed{TaskID: "t1", Disk: own.ID()}
		m.Inventory.Host = &wire.Host{Storage: &wire.HostStorage{RootDisks: []wire.DiskID{own.ID()}}}
	}
	for name, c := range map[string]struct {
		erased []wire.Disk
		change func(*planning.Machine)
		want   bool
	}{
		"its OS":                     {erased: []wire.Disk{own}, want: true},
		"and a blank disk":           {erased: []wire.Disk{own, disk("B", 960)}, want: true},
		"and a disk that was blank":  {erased: []wire.Disk{own, disk("B", 960)}, change: func(m *planning.Machine) { m.DisksUnseen = true }},
		"and a data set":             {erased: []wire.Disk{own, disk("B", 960, withSrv)}},
		"and another OS":             {erased: []wire.Disk{own, disk("B", 960, withForeignOS)}},
		"its running OS":             {erased: []wire.Disk{own}, change: isRunning, want: true},
		"somebody else's running OS": {erased: []wire.Disk{disk("A", 480, withForeignOS)}, change: isRunning},
	} {
		m := machineWith(c.erased...)
		if c.change != nil {
			c.change(m)
		}
		p := wire.Plan{Erase: planning.PlanDisk(c.erased[0])}
		for _, d := range c.erased[1:] {
			p.AlsoErase = append(p.AlsoErase, planning.PlanDisk(d))
		}
		if got := ErasesOnlyOwnOS(m, &p); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
