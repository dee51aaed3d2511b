package bmc

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// StorageReader is a Driver that can list controllers, volumes and drives.
type StorageReader interface {
	// Storage takes up to 60 requests for a usual server. It fails while the machine is off or booting. If it cannot
	// read every part, it returns the others with the error. They show faults, and are evidence of nothing else.
	Storage(ctx context.Context) (hwraid.Storage, error)
}

// VolumeEditor is a Driver that can create and delete RAID volumes.
type VolumeEditor interface {
	StorageReader
	// PrepareVolumeChange only reads. It chooses the request for this BMC, or says why there is none. The error
	// MayPass if the controller is only busy or still starting. Call Storage first, in the same session.
	PrepareVolumeChange(ctx context.Context, change hwraid.Change) (VolumeRequest, error)
	// SendVolumeChange sends the request at most once, whatever happens, and returns the URI of the BMC's job if
	// there is one. After an error the BMC may still carry it out, unless IsRejected.
	// Each call needs its own call of Storage before it.
	SendVolumeChange(ctx context.Context, request VolumeRequest) (job string, err error)
	// VolumeJob reads a job. Without a URI, it looks for an unfinished RAID job of the controller, which may be anybody's.
	// JobNone does not prove that nothing happened: an iDRAC shows a task only after a moment, and drops it ten
	// minutes after its end.
	VolumeJob(ctx context.Context, controller, uri string) (VolumeJob, error)
	// DeleteVolumeJob deletes a job that has not started. A job that is gone is no error. It may be repeated.
	DeleteVolumeJob(ctx context.Context, uri string) error
}

// VolumeRequest is a POST or DELETE that has not been sent.
type VolumeRequest struct {
	Method, Path string
	Body         any

	mayApplyAfter400 bool // an iLO also answers 400 when its controller is only slow
}

// VolumeJob is a BMC's job for a volume. Its state is JobNone if there is no such job.
type VolumeJob struct {
	URI   string
	State JobState
	// NeedsReboot says that a JobScheduled job waits for the next boot, whenever that comes. A JobScheduled job
	// without it is still being scheduled, or starts by itself.
	NeedsReboot bool
	Message     string // the BMC's words, for JobFailed
}

// Only a VolumeJob has these states.
const (
	JobCompleted JobState = "completed"
	JobFailed    JobState = "failed"
)
