package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// faultsIn says what is not as planned, once the arrays have followed the report. The sentences are stored, so
// they are rules of the fleet.
func (st *Storage) faultsIn(r wire.StorageReport) (faults []string) {
	for _, a := range st.systemArrays() {
		mount, mounted := mountAt(a.Mount, r)
		if mounted && mount.Array != a.Name {
			faults = append(faults, a.Mount+" is not on array "+a.Name+", so it is not mirrored")
		} else {
			faults = append(faults, st.Array(a.Name).faults()...)
		}
	}
	for _, set := range st.Planned.Data {
		faults = append(faults, st.faultsOfSet(set, r)...)
	}
	for _, a := range st.Arrays {
		if !st.Plans(a.Name) {
			faults = append(faults, a.faults()...)
		}
	}
	return faults
}

// faultsOfSet gives the cause, and leaves out what follows from it.
func (st *Storage) faultsOfSet(set wire.DataSet, r wire.StorageReport) (faults []string) {
	var a Array
	if set.RAID != "" {
		a = st.Array(set.Name)
	} else {
		for _, part := range set.Parts {
			a.Members = append(a.Members, ArrayMember{Disk: part.Disk})
		}
	}
	i := slices.IndexFunc(r.Failed, func(f wire.DataFailure) bool { return f.Name == set.Name })
	if i >= 0 {
		return []string{"data set " + set.Name + a.onDisks() + " failed: " + r.Failed[i].Reason}
	}
	if a.Stopped {
		return a.faults()
	}
	for _, v := range set.Volumes {
		mount, mounted := mountAt(v.Mount, r)
		if !mounted {
			faults = append(faults, v.Mount+a.onDisks()+" is not mounted")
		} else if set.RAID != "" && mount.Array != set.Name {
			faults = append(faults, v.Mount+" is not on array "+set.Name)
		}
	}
	return faults
}

func (a Array) faults() []string {
	switch {
	case a.Absent:
		return []string{"array " + a.Name + a.onDisks() + " is missing"}
	case a.Stopped:
		return []string{"array " + a.Name + " has stopped"}
	}
	return nil
}

func (a Array) onDisks() string {
	var names []string
	for _, m := range a.Members {
		if m.Disk.Known() {
			names = append(names, m.Disk.String())
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " on " + plain.Disks(names)
}

// mountAt finds the last file system that was mounted at the path, which hides the others.
func mountAt(path string, r wire.StorageReport) (wire.MountReport, bool) {
	for _, m := range slices.Backward(r.Mounts) {
		if path != "" && m.Path == path {
			return m, true
		}
	}
	return wire.MountReport{}, false
}
