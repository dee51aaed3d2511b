package install

import (
	"cmp"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
)

// target is a disk that the install writes to: one for the system, or a new data disk. Other disks
// are claimed as targets too, but are not among the installer's.
type target struct {
	approved wire.PlanDisk
	data     *dataPart // nil unless it is a data disk
	cand     Candidate
	disk     Device
	buffers  *chunkBuffers

	left     *journal // what it had before this run; nil if it had none
	headless bool     // its first sector was zero
	resume   bool     // this grant has wiped it
	reopen   bool     // this grant has written its first sector, which has to go again

	journal journal
	table   table // empty if it is only wiped
	seed    []byte
	patches []patch // the metadata of its halves of a mirror, and the headers of encrypted volumes
}

// listTargets gives each disk that is erased and not emptied its part in the install.
func (in *installer) listTargets() error {
	in.approved = in.plan.Erase
	in.targets, in.copies = []*target{&in.target}, []*target{&in.target}
	unused := slices.DeleteFunc(slices.Clone(in.plan.AlsoErase), func(d wire.PlanDisk) bool { return d.Emptied })
	add := func(id wire.DiskID, data *dataPart) error {
		at := slices.IndexFunc(unused, func(d wire.PlanDisk) bool { return d.DiskID == id })
		if at < 0 {
			return fail(wire.CodePlanMismatch, nil, "the plan uses disk %s twice or does not erase it first; create a new plan", id)
		}
		in.targets = append(in.targets, &target{approved: unused[at], data: data, buffers: in.buffers})
		unused = slices.Delete(unused, at, at+1)
		return nil
	}
	if mirror := in.storage().Mirror; mirror != nil {
		if err := add(mirror.Second, nil); err != nil {
			return err
		}
		if !mirror.BySystem {
			in.copies = append(in.copies, in.targets[1])
		}
	}
	for _, data := range in.dataParts() {
		if data.set.Kept {
			continue
		}
		if err := add(data.Disk, &data); err != nil {
			return err
		}
	}
	if len(unused) > 0 {
		return fail(wire.CodePlanMismatch, nil, "this agent does not support the planned use of disk %s; network boot the machine again", unused[0])
	}
	return nil
}

// storage is the plan's, or empty.
func (in *installer) storage() wire.Storage {
	if in.plan.Storage == nil {
		return wire.Storage{}
	}
	return *in.plan.Storage
}

func closeDisks(targets []*target) {
	for _, t := range targets {
		if t.disk != nil {
			_ = t.disk.Close()
		}
	}
}

// together does something for each of at least one disk at the same time. It waits for all, and returns
// the error of the first that has one.
func together[T any](disks []T, do func(T) error) error {
	errs := make([]error, len(disks))
	var others sync.WaitGroup
	for i := 1; i < len(disks); i++ {
		others.Go(func() { errs[i] = do(disks[i]) })
	}
	errs[0] = do(disks[0])
	others.Wait()
	return cmp.Or(errs...)
}
