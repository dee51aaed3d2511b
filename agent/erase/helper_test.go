package erase

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

const task = "task-1"

// disksOf returns the attached namespaces of a fake as a new boot finds them. protocol is "nvme", "ata",
// "scsi", or "" for a disk that is only written to.
func disksOf(t *testing.T, fake *erasetest.Disk, protocol string, command wire.EraseCommand) (disks []Disk) {
	t.Helper()
	for i, n := range fake.Namespaces {
		if n.Detached {
			continue
		}
		id := wire.DiskID{Serial: fmt.Sprintf("%s%d", protocol, i+1), SizeBytes: uint64(len(n.Bytes()))}
		d := Disk{Plan: wire.PlanDisk{DiskID: id, Emptied: true, Command: command}, Name: "disk " + id.Serial, Device: n, Rescan: n.Rescan}
		var err error
		switch protocol {
		case "nvme":
			d.Drive, err = OpenNVMe(fake, uint32(i+1))
		case "ata":
			d.Drive, err = OpenATA(fake)
		case "scsi":
			d.Drive = OpenSCSI(fake)
		}
		if err != nil {
			t.Fatal(err)
		}
		disks = append(disks, d)
	}
	return disks
}

// boot is one run of an erase.
type boot struct {
	// cut, if set, ends the run at the first progress that it accepts. last is that one, as after a power cut.
	cut      func(wire.Progress) bool
	afterCut func()
	now      func() time.Time
	last     wire.Progress
	end      wire.Progress // the very last
}

func (b *boot) run(t *testing.T, disks ...Disk) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	return Run(ctx, Options{TaskID: task, Disks: disks, Tick: time.Millisecond, Now: b.now, Report: func(p wire.Progress) {
		b.end = p
		if ctx.Err() != nil {
			return
		}
		b.last = p
		if b.cut != nil && b.cut(p) {
			cancel()
			if b.afterCut != nil {
				b.afterCut()
			}
		}
	}})
}

// after gives the disks what the cluster has of an earlier boot.
func (b *boot) after(disks []Disk) []Disk {
	for i := range disks {
		disks[i].Before = b.last.Disks[i]
	}
	return disks
}

func codeOf(err error) string {
	var failed *wire.TaskError
	if errors.As(err, &failed) {
		return failed.Code
	}
	return fmt.Sprint(err)
}
