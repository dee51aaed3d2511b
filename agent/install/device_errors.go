package install

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/lpmos/lpmos/agent/wire"
)

// The operations that can fail.
const (
	cannotRead  = "cannot be read"
	cannotWrite = "cannot be written"
	cannotWipe  = "cannot be wiped"
)

// noPlace is the offset of an error that concerns the whole disk.
const noPlace = -1

// ioError is a failed disk operation and its offset.
type ioError struct {
	did string
	at  int64
	err error
}

func (e *ioError) Error() string { return fmt.Sprintf("byte %d %s: %v", e.at, e.did, e.err) }
func (e *ioError) Unwrap() error { return e.err }

// diskFailed says which disk is failing, where, and what to do first: a retry would write to the
// same disk.
func (t *target) diskFailed(cause error, did string, at int64) error {
	if at != noPlace {
		did += fmt.Sprintf(" at byte %d", at)
	}
	return fail(wire.CodeDiskError, cause, "%s is failing: it %s; %s, then retry", diskName(t.cand), did, remedy(cause))
}

// differs is the error for data that reads back differently.
func (t *target) differs(at int64) error {
	return fail(wire.CodeVerifyFailed, nil, "%s is failing: it does not return what was written at byte %d; replace it, then retry", diskName(t.cand), at)
}

// remedy tells a broken disk from one that cannot be reached or written by the errors
// that Linux has for them (block/blk-core.c, blk_errors).
func remedy(cause error) string {
	for _, r := range []struct {
		errno  syscall.Errno
		advice string
	}{
		{syscall.ENOSPC, "free up space in its backing storage"},
		{syscall.EBADE, "release the reservation that another machine holds on it"},
		{syscall.EROFS, "remove its write protection"},
		{syscall.ENODEV, "check its cable and its slot, or replace it"},
		{syscall.ENXIO, "check its cable and its slot, or replace it"},
		{syscall.ENOLINK, "check its cable and its slot, or replace it"},
		{syscall.ETIMEDOUT, "check its cable and its slot, or replace it"},
	} {
		if errors.Is(cause, r.errno) {
			return r.advice
		}
	}
	return "replace it"
}
