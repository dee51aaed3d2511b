package install

import "slices"

// commit gives the disks their tables, in an order that is safe to interrupt. First sectors are last:
// without one, neither firmware nor kernel sees partitions, and a single sector is written atomically.
// The data disks have theirs before the system can start.
func (in *installer) commit() error {
	tabled := slices.DeleteFunc(slices.Clone(in.targets), func(t *target) bool { return t.table.Fitted == nil })
	if err := together(tabled, (*target).writeTable); err != nil {
		return err
	}
	in.meter.progress(0.6)
	for _, t := range tabled[len(in.copies):] {
		if err := t.writeFirstSector(); err != nil {
			return err
		}
	}
	for i, t := range in.copies {
		if err := t.writeFirstSector(); err != nil {
			in.withdraw(in.copies[:i+1])
			return err
		}
	}
	in.meter.wrote(len(in.table.Head))
	for _, t := range tabled {
		if err := t.disk.Reread(); err != nil {
			in.logf("the kernel failed to reread the partition table of %s: %v", diskName(t.cand), err)
		}
	}
	in.meter.progress(1)
	return nil
}

// writeTable writes all that is missing but the first sector.
func (t *target) writeTable() error {
	head := t.table.Head
	rest := t.disk.Sector()
	// In two parts, so that the larger is aligned for direct I/O.
	aligned := min(2*directAlign, len(head))
	if err := t.put(int64(aligned), head[aligned:]); err != nil {
		return err
	}
	if err := t.put(int64(rest), head[rest:aligned]); err != nil {
		return err
	}
	t.journal.Record = digest(head[:rest])
	state := stateCommitting
	if t.data != nil {
		state = statePartitioned
	}
	if err := t.note(state); err != nil {
		return err
	}
	if t.table.Backup == nil {
		return nil
	}
	return t.put(t.table.BackupOff, t.table.Backup)
}

func (t *target) writeFirstSector() error { return t.put(0, t.table.Head[:t.disk.Sector()]) }

// withdraw clears first sectors again, the last one first. A disk that failed verification must not boot,
// and neither must half a mirror.
func (in *installer) withdraw(disks []*target) {
	for _, t := range slices.Backward(disks) {
		if err := wipeFirstSector(t.disk); err != nil {
			in.logf("failed to wipe the first sector of %s: %v", diskName(t.cand), err)
		}
	}
}
