package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/lpmos/lpmos/ui/api/types"
)

// ReviewRAID reads the selected machines' BMCs and plans a change of their volumes.
func (c *Client) ReviewRAID(ctx context.Context, r types.RAIDRequest) (types.Review, error) {
	return call[types.Review](ctx, c, http.MethodPost, "raid-changes/plan", nil, r)
}

// ApproveRAID starts a job on each machine. Its progress is in types.Machine.BMCJob.
func (c *Client) ApproveRAID(ctx context.Context, a types.RAIDApproval) (types.RAIDJobs, error) {
	return call[types.RAIDJobs](ctx, c, http.MethodPost, "raid-changes", nil, a)
}

// CancelBMCJob cancels a machine's BIOS or RAID job, or dismisses its failure. An empty jobID takes any.
func (c *Client) CancelBMCJob(ctx context.Context, machine, jobID string, force bool) (types.Machine, error) {
	query := url.Values{"job": {jobID}, "force": {strconv.FormatBool(force)}}
	return call[types.Machine](ctx, c, http.MethodDelete, segment("machines", machine, "bmc-job"), query, nil)
}
