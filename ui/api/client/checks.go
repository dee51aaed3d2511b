package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api"
)

// StartCheck has machines test themselves, and returns their table at once.
func (c *Client) StartCheck(ctx context.Context, order api.CheckOrder) (api.CheckTable, error) {
	return call[api.CheckTable](ctx, c, http.MethodPost, "checks", nil, order)
}

// CheckTable returns the condition of machines.
func (c *Client) CheckTable(ctx context.Context, q api.CheckQuery) (api.CheckTable, error) {
	return call[api.CheckTable](ctx, c, http.MethodPost, "checks/table", nil, q)
}

// Expectations lists what hardware the site expects.
func (c *Client) Expectations(ctx context.Context) ([]api.Expectation, error) {
	l, err := get[api.ExpectationList](ctx, c, "expectations")
	return l.Expectations, err
}

// PutExpectation adds or replaces an expectation.
func (c *Client) PutExpectation(ctx context.Context, e api.Expectation) (api.Expectation, error) {
	return call[api.Expectation](ctx, c, http.MethodPut, segment("expectations", e.Name), nil, e)
}

// DeleteExpectation deletes an expectation.
func (c *Client) DeleteExpectation(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("expectations", name), nil, nil, nil)
}

// AcceptHardware lets a machine be installed in spite of these shortfalls.
func (c *Client) AcceptHardware(ctx context.Context, id string, unmet []string) (api.Machine, error) {
	return call[api.Machine](ctx, c, http.MethodPost, segment("machines", id, "accept"), nil, api.HardwareAcceptance{Unmet: append([]string{}, unmet...)})
}

// EndAcceptance takes that back.
func (c *Client) EndAcceptance(ctx context.Context, id string) (api.Machine, error) {
	return call[api.Machine](ctx, c, http.MethodDelete, segment("machines", id, "accept"), nil, nil)
}

// AcceptStorage says that these faults of a machine's storage are meant.
func (c *Client) AcceptStorage(ctx context.Context, id string, faults []string) (api.Machine, error) {
	return call[api.Machine](ctx, c, http.MethodPost, segment("machines", id, "accept-storage"), nil, api.StorageAcceptance{Faults: append([]string{}, faults...)})
}
