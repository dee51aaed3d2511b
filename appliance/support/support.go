// Package support builds the file of lpmos support: what somebody else needs to find a fault, without
// secrets. Only the fields in fields.go and the kinds of log lines in log.go get in, so whatever is
// added to the API, the configuration or the log later stays out until it is listed there.
package support

import (
	"context"
	"encoding/json"
	"time"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Report is the content of the file.
type Report struct {
	Version   string            `json:"version"`
	CreatedAt time.Time         `json:"created_at"`
	Missing   map[string]string `json:"missing"` // why a section could not be collected
	Sections  map[string]any    `json:"sections"`
}

// New returns an empty report.
func New(version string, now time.Time) *Report {
	return &Report{version, now.UTC(), map[string]string{}, map[string]any{}}
}

// Add stores the allowed fields of v as a section or, given an error, why that section is missing.
func (r *Report) Add(section string, v any, err error) {
	if err == nil {
		v, err = newAllowList(fields[section]).allowed(v)
	}
	if err != nil {
		r.Missing[section] = scrub(err.Error())
		return
	}
	r.Sections[section] = v
}

// AddState adds what a running node knows. It fails only if the node does not answer at all.
func (r *Report) AddState(ctx context.Context, c *client.Client) error {
	if err := fetch(ctx, r, "health", c.Health); err != nil {
		return err
	}
	// Each failure is recorded in Missing.
	_ = fetch(ctx, r, "cluster", c.Cluster)
	_ = fetch(ctx, r, "network", c.Network)
	_ = fetch(ctx, r, "network_settings", c.Subnets)
	_ = fetch(ctx, r, "policy", c.Policy)
	fetchList(ctx, r, "machines", c.Machines)
	_ = fetch(ctx, r, "batches", c.Batches)
	_ = fetch(ctx, r, "images", c.Images)
	_ = fetch(ctx, r, "profiles", c.Profiles)
	_ = fetch(ctx, r, "leases", func(ctx context.Context) ([]types.Lease, error) { return c.Leases(ctx, true) })
	fetchList(ctx, r, "tasks", func(ctx context.Context) ([]types.Task, error) { return relevantTasks(ctx, c) })
	return nil
}

// patience is how long the node has for each section: one that hangs is a reason to want a report.
const patience = 20 * time.Second

func fetch[T any](ctx context.Context, r *Report, section string, get func(context.Context) (T, error)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	v, err := get(ctx)
	r.Add(section, v, err)
	return err
}

// fetchList is fetch for a long list. It filters one item at a time, because decoded JSON takes many times the
// memory of its text, and a node that builds its own report has a memory limit.
func fetchList[T any](ctx context.Context, r *Report, section string, get func(context.Context) ([]T, error)) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	items, err := get(ctx)
	if err != nil {
		r.Add(section, nil, err)
		return
	}
	list := newAllowList(fields[section])
	filtered := make([]json.RawMessage, len(items))
	for i, item := range items {
		tree, err := list.allowed(item)
		if err == nil {
			filtered[i], err = json.Marshal(tree)
		}
		if err != nil {
			r.Add(section, nil, err)
			return
		}
	}
	r.Sections[section] = filtered
}
