package install

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/wire"
)

// Candidate is a disk of the machine as it is now.
type Candidate struct {
	wire.Disk
	Path  string // to open it by: "/dev/sda"
	InUse string // why it must not be written ("mounted on /mnt"), or empty
}

// Find returns the paths to the one disk that has the approved identity. Where the
// kernel put it this time does not matter, nor whether it is removable: nodes plan such
// a disk only for a person who named it.
func Find(disks []Candidate, want wire.DiskID) ([]Candidate, error) {
	if !want.Known() {
		return nil, fail(wire.CodePlanMismatch, nil, "the plan does not identify the disk by serial number, WWN or path; create a new plan")
	}
	var found []Candidate
	for _, c := range disks {
		if matches(c.ID(), want) {
			found = append(found, c)
		}
	}
	if len(found) == 0 {
		return nil, fail(wire.CodePlanMismatch, nil, "approved disk %s not found; disks in this machine: %s", describe(want), describeAll(disks))
	}
	// A WWN belongs to one disk (T10 SPC, VPD page 83h): a duplicate is a second path, as with
	// dual-ported SAS disks and Fibre Channel LUNs.
	for _, c := range found[1:] {
		if c.WWN == "" || c.ID() != found[0].ID() {
			return nil, fail(wire.CodePlanMismatch, nil, "%d disks match %s: %s", len(found), describe(want), describeAll(found))
		}
	}
	return found, nil
}

// usable says why a disk cannot be written by this path.
func usable(c Candidate) error {
	switch {
	case c.ReadOnly:
		return fail(wire.CodeDiskError, nil, "%s is write-protected", diskName(c))
	case c.InUse != "":
		return fail(wire.CodeDiskBusy, nil, "%s is in use: %s", diskName(c), c.InUse)
	}
	return nil
}

// claim opens the disk by the first path that works. Of a storage array's paths some may
// be passive: they can be opened, and every read fails.
func (in *installer) claim(t *target, paths []Candidate) error {
	var first error
	for _, c := range paths {
		err := usable(c)
		if err == nil {
			t.cand = c
			t.disk, err = in.Open(c)
			if err != nil {
				err = openFailed(c, err)
			} else if _, err = isZero(t.disk, 0, int64(t.disk.Sector())); err != nil {
				err = t.diskFailed(err, cannotRead, 0)
				_ = t.disk.Close()
				t.disk = nil
			}
		}
		if err == nil {
			return nil
		}
		if len(paths) > 1 {
			in.logf("cannot use disk path %s: %v", c.Name, err)
		}
		if first == nil {
			first = err
		}
	}
	return first
}

// matches reports whether a disk is the wanted one. What the plan does not name
// (some disks have no WWN) is not compared; all it names has to be equal.
func matches(have, want wire.DiskID) bool {
	return have.SizeBytes == want.SizeBytes &&
		(want.WWN == "" || have.WWN == want.WWN) &&
		(want.Serial == "" || have.Serial == want.Serial) &&
		(want.Path == "" || have.Path == want.Path)
}

// diskName names a disk for people: its kernel name and what is printed on its label.
func diskName(c Candidate) string {
	switch id := c.ID(); {
	case id.Serial != "":
		return fmt.Sprintf("disk %s (serial %s)", c.Name, id.Serial)
	case id.WWN != "":
		return fmt.Sprintf("disk %s (WWN %s)", c.Name, id.WWN)
	case id.Path != "":
		return fmt.Sprintf("disk %s (at %s)", c.Name, id.Path)
	}
	return "disk " + c.Name
}

func describe(id wire.DiskID) string {
	var parts []string
	if id.Serial != "" {
		parts = append(parts, fmt.Sprintf("serial %q", id.Serial))
	}
	if id.WWN != "" {
		parts = append(parts, fmt.Sprintf("WWN %q", id.WWN))
	}
	if id.Path != "" {
		parts = append(parts, "at "+id.Path)
	}
	parts = append(parts, fmt.Sprintf("%d bytes", id.SizeBytes))
	return strings.Join(parts, ", ")
}

func describeAll(disks []Candidate) string {
	if len(disks) == 0 {
		return "none"
	}
	var parts []string
	for _, c := range disks {
		parts = append(parts, c.Name+" ("+describe(c.ID())+")")
	}
	return strings.Join(parts, "; ")
}

// openFailed explains why a disk could not be opened.
func openFailed(c Candidate, err error) error {
	if errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.EWOULDBLOCK) {
		return fail(wire.CodeDiskBusy, err, "%s is in use (mounted, in an array or being installed)", diskName(c))
	}
	return fail(wire.CodeDiskError, err, "cannot open %s for writing", diskName(c))
}

// sameContents compares what is on the disk with what the person approving was shown. Both come
// as JSON, which does not distinguish between an empty list and none.
func sameContents(now, then wire.Contents) bool {
	// Local is derived from the rest, and nodes of the previous release do not store it.
	now.Local, then.Local = nil, nil
	return bytes.Equal(mustJSON(now), mustJSON(then))
}

// fail makes the error of a failed install. The cause, if any, becomes its
// details.
func fail(code string, cause error, format string, args ...any) error {
	e := &wire.TaskError{Code: code, Message: fmt.Sprintf(format, args...)}
	if cause != nil {
		e.Details = cause.Error()
	}
	return e
}
