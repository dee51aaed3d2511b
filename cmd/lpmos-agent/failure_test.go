package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestAFailedTaskKeepsTheLastStepsOfTheDiskThatFailed(t *testing.T) {
	opt := install.Options{Report: func(wire.Progress) {}}
	trace := follow(&opt)
	const writes = 2 * wire.MaxTraceLines
	for _, name := range []string{"sda", "sdb"} {
		disk := install.Candidate{Disk: wire.Disk{Name: name, Serial: name, LogicalSector: 512}, Path: filepath.Join(t.TempDir(), name)}
		if err := os.WriteFile(disk.Path, make([]byte, 512), 0o600); err != nil {
			t.Fatal(err)
		}
		device, err := opt.Open(disk)
		if err != nil {
			t.Fatal(err)
		}
		for sector := range writes + 1 { // only the first is on the disk
			_, _ = device.WriteAt([]byte(strings.Repeat("a secret", 64)), int64(sector)*512)
		}
		_ = device.Close()
	}
	opt.Report(wire.Progress{Disks: []wire.DiskErasure{{Disk: wire.DiskID{Serial: "sda"}, State: wire.EraseFailed}}})

	whole, failure := trace.failed(wire.TaskError{Code: wire.CodeDiskError, Message: "it is not erased"})
	if len(whole.Steps) != 2*writes || strings.Contains(fmt.Sprint(whole.Lines()), "secret") {
		t.Errorf("a recording gets %q", whole.Lines())
	}
	steps := slices.DeleteFunc(slices.Clone(failure.Trace), func(line string) bool { return strings.HasPrefix(line, "kernel: ") })
	last := fmt.Sprintf("sda: write 512 bytes at %d: ", writes*512)
	if len(failure.Trace) != wire.MaxTraceLines || !strings.HasPrefix(steps[len(steps)-1], last) {
		t.Errorf("the task gets %q", failure.Trace)
	}
}
