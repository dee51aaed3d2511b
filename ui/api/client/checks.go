package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

// StartCheck has machines test themselves, and returns their table at once.
func (c *Client) StartCheck(ctx context.Context, order types.CheckOrder) (types.CheckTable, error) {
	return call[types.CheckTable](ctx, c, http.MethodPost, "checks", nil, order)
}

// CheckTable returns the condition of machines.
func (c *Client) CheckTable(ctx context.Context, q types.CheckQuery) (types.CheckTable, error) {
	return call[types.CheckTable](ctx, c, http.MethodPost, "checks/table", nil, q)
}

// Expectations lists what hardware the site expects.
func (c *Client) Expectations(ctx context.Context) ([]types.Expectation, error) {
	l, err := get[types.ExpectationList](ctx, c, "expectations")
	return l.Expectations, err
}

// PutExpectation adds or replaces an expectation.
func (c *Client) PutExpectation(ctx context.Context, e types.Expectation) (types.Expectation, error) {
	e.Version = "" // as in PutPreset
	return call[types.Expectation](ctx, c, http.MethodPut, segment("expectations", e.Name), nil, e)
}

// DeleteExpectation deletes an expectation.
func (c *Client) DeleteExpectation(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("expectations", name), nil, nil, nil)
}

// AcceptHardware lets a machine be installed in spite of these shortfalls.
func (c *Client) AcceptHardware(ctx context.Context, id string, shown types.HardwareAcceptance) (types.Machine, error) {
	shown.Unmet = append([]string{}, shown.Unmet...)
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "accept"), nil, shown)
}

// EndAcceptance takes that back.
func (c *Client) EndAcceptance(ctx context.Context, id string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodDelete, segment("machines", id, "accept"), nil, nil)
}

// AcceptStorage says that these faults of a machine's storage are meant.
func (c *Client) AcceptStorage(ctx context.Context, id string, faults []string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "accept-storage"), nil, types.StorageAcceptance{Faults: append([]string{}, faults...)})
}

// AcceptUserData says that the failed user data of the task that installed a machine no longer needs attention.
func (c *Client) AcceptUserData(ctx context.Context, id, taskID string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "accept-user-data"), nil, types.UserDataAcceptance{TaskID: taskID})
}

// FindDisk says where the disk with a serial number or WWN is, and where it has been.
func (c *Client) FindDisk(ctx context.Context, id string) (types.DiskWhereabouts, error) {
	return call[types.DiskWhereabouts](ctx, c, http.MethodGet, "disks", url.Values{"id": {id}}, nil)
}

// AcceptMissingDisks accounts for disks that have left a machine with data.
func (c *Client) AcceptMissingDisks(ctx context.Context, machine string, disks []wire.DiskID) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", machine, "accept-missing-disks"), nil, types.MissingDisks{Disks: disks})
}

// DismissPowerFailure says that a machine's failed power action is no longer wanted.
func (c *Client) DismissPowerFailure(ctx context.Context, id string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "dismiss-power-failure"), nil, nil)
}

// AcceptSilence says that the OS that a task installed is not expected to report its first boot or its disks.
func (c *Client) AcceptSilence(ctx context.Context, id, taskID string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "accept-silence"), nil, types.UserDataAcceptance{TaskID: taskID})
}
