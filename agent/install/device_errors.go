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
	advice, replace := remedy(cause)
	failed := &wire.TaskError{
		Code:    wire.CodeDiskError,
		Message: fmt.Sprintf("%s is failing: it %s; %s, then retry", diskName(t.cand), did, advice),
		Replace: replace,
	}
	if replace {
		failed.Failing = []wire.DiskID{t.cand.ID()}
	}
	if cause != nil {
		failed.Details = cause.Error()
	}
	return failed
}

// differs is the error for data that reads back differently.
func (t *target) differs(at int64) error {
	return t.notReturned(nil, fmt.Sprintf("the data at byte %d", at))
}

// notReturned is the error of a failed verification. cause may be nil.
func (t *target) notReturned(cause error, what string) error {
	failed := &wire.TaskError{
		Code:    wire.CodeVerifyFailed,
		Message: fmt.Sprintf("%s is failing: read-back verification failed for %s; replace it, then retry", diskName(t.cand), what),
		Failing: []wire.DiskID{t.cand.ID()},
	}
	if cause != nil {
		failed.Details = cause.Error()
	}
	return failed
}

// remedy tells a broken disk from one that cannot be reached or written by the errors
// that Linux has for them (block/blk-core.c, blk_errors). replace says that the advice includes a new disk.
func remedy(cause error) (advice string, replace bool) {
	for _, r := range []struct {
		errno   syscall.Errno
		advice  string
		replace bool
	}{
		{syscall.ENOSPC, "free up space in its backing storage", false},
		{syscall.EBADE, "release the persistent reservation held by another machine", false},
		{syscall.EROFS, "disable write protection", false},
		{syscall.ENODEV, "check its cable and slot, or replace it", true},
		{syscall.ENXIO, "check its cable and slot, or replace it", true},
		{syscall.ENOLINK, "check its cable and slot, or replace it", true},
		{syscall.ETIMEDOUT, "check its cable and slot, or replace it", true},
	} {
		if errors.Is(cause, r.errno) {
			return r.advice, r.replace
		}
	}
	return "replace it", true
}
