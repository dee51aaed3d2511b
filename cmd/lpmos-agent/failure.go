package main

import (
	"path"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/kmsg"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// keptKernelLines stay with a failure for a recording, and sentKernelLines go to the node with it.
	keptKernelLines = 100
	sentKernelLines = 4
)

// taskTrace follows what one task asks of the disks, in case it fails.
type taskTrace struct {
	steps recording.Trace
	since uint64 // the time of the kernel's last message before the task

	mu     sync.Mutex
	names  map[wire.DiskID]string // the kernel's
	erased []wire.DiskErasure     // as last reported
}

// follow makes the options report to a new trace.
func follow(opt *install.Options) *taskTrace {
	t := &taskTrace{names: map[wire.DiskID]string{}}
	for _, record := range kmsg.Read() {
		t.since = record.Micros
	}
	drives := &inventory.Drives{Open: func(device string) (inventory.Port, error) {
		port, err := diskcmd.Open(device)
		if err != nil {
			return nil, err
		}
		return t.steps.Port(path.Base(device), port), nil
	}}
	opt.Drive = func(c install.Candidate) (*erase.Drive, error) { return drives.Drive(c.Name) }
	opt.Open = t.open
	report := opt.Report
	opt.Report = func(p wire.Progress) {
		t.mu.Lock()
		if p.Disks != nil {
			t.erased = slices.Clone(p.Disks)
		}
		t.mu.Unlock()
		report(p)
	}
	return t
}

func (t *taskTrace) open(c install.Candidate) (install.Device, error) {
	t.mu.Lock()
	t.names[c.ID()] = c.Name
	t.mu.Unlock()
	device, err := install.OpenDevice(c.Path, c.LogicalSector)
	if err != nil {
		t.steps.Failed(c.Name, "open", err)
		return nil, err
	}
	return tracedDevice{device, c.Name, &t.steps}, nil
}

// failed returns all that is known of how the task has failed, and its error with the end of that.
func (t *taskTrace) failed(failure wire.TaskError) (*recording.Failure, *wire.TaskError) {
	records := slices.DeleteFunc(kmsg.Read(), func(r kmsg.Record) bool { return r.Micros <= t.since })
	whole := &recording.Failure{Error: failure.Error(), Steps: t.steps.Steps(), KernelLog: kmsg.Lines(records, keptKernelLines)}
	end := recording.Failure{Steps: t.ofBlamedDisks(failure.Failing), KernelLog: kmsg.Lines(records, sentKernelLines)}
	lines := end.Lines()
	failure.Trace = lines[max(0, len(lines)-wire.MaxTraceLines):]
	return whole, &failure
}

// ofBlamedDisks leaves out the steps of disks that went on working after one had failed.
func (t *taskTrace) ofBlamedDisks(failing []wire.DiskID) []recording.Step {
	t.mu.Lock()
	defer t.mu.Unlock()
	var blamed []string
	for _, id := range failing {
		blamed = append(blamed, t.names[id])
	}
	for _, d := range t.erased {
		if d.State == wire.EraseFailed {
			blamed = append(blamed, t.names[d.Disk])
		}
	}
	return slices.DeleteFunc(t.steps.Steps(), func(s recording.Step) bool { return blamed != nil && !slices.Contains(blamed, s.Disk) })
}
