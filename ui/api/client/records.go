package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/lpmos/lpmos/ui/api/types"
)

// PutMachine declares the machine with this name, MAC or serial, or changes its record.
func (c *Client) PutMachine(ctx context.Context, key string, r types.MachineRecord) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPut, segment("machines", key), nil, r)
}

// ActOnMachines does one thing to many machines. A machine's refusal is an outcome, not an error.
func (c *Client) ActOnMachines(ctx context.Context, a types.MachinesAction) ([]types.Outcome, error) {
	l, err := call[types.Outcomes](ctx, c, http.MethodPost, "machines/actions", nil, a)
	return l.Machines, err
}

// ImportOptions say how a host list is imported.
type ImportOptions struct {
	DryRun, UnknownAsLabels, Adopt bool
	Columns                        []string // each as THEIRS=ours

	Rename bool // rows may rename machines that somebody has named, and replace IP addresses

	SkipUnchanged bool // a list that changes nothing is not written to the cluster's log
}

// ImportMachines sends a host list. The node works out its format and encoding.
func (c *Client) ImportMachines(ctx context.Context, list io.Reader, o ImportOptions) (result types.HostImport, err error) {
	q := url.Values{"dry_run": {strconv.FormatBool(o.DryRun)}, "unknown_as_labels": {strconv.FormatBool(o.UnknownAsLabels)}}
	q["column"] = o.Columns
	if o.Rename {
		q.Set("rename", "true")
	}
	if o.SkipUnchanged {
		q.Set("skip_unchanged", "true")
	}
	if o.Adopt {
		q.Set("adopt", "true")
	}
	err = c.send(ctx, http.MethodPost, "machines/import", q, "application/octet-stream", list, &result)
	return result, err
}

// ExportOptions say which machines are exported, and how.
type ExportOptions struct {
	Format, Select, Domain string
	Machine                string // the ID or name of the only machine to export, instead of Select
}

// ExportMachines returns a host list.
func (c *Client) ExportMachines(ctx context.Context, o ExportOptions) ([]byte, error) {
	q := nonEmpty(map[string]string{"format": o.Format, "select": o.Select, "domain": o.Domain, "machines": o.Machine})
	res, err := c.open(ctx, http.MethodGet, "machines/export", q, "", nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return c.readAll(res.Body)
}
