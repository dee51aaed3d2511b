package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/ui/api/types"
)

// BIOS reads a machine's BIOS settings from its BMC, with their allowed values.
func (c *Client) BIOS(ctx context.Context, machine string) (types.BIOS, error) {
	return get[types.BIOS](ctx, c, segment("machines", machine, "bios"))
}

// BIOSValues reads only the current and pending values, which is much less work for the BMC. Use it for polling.
func (c *Client) BIOSValues(ctx context.Context, machine string) (types.BIOS, error) {
	return call[types.BIOS](ctx, c, http.MethodGet, segment("machines", machine, "bios"), url.Values{"values_only": {"true"}}, nil)
}

// ChangeBIOS reviews or sends new BIOS settings. To apply them, reboot with Power, and poll BIOSValues until its
// StateOf reports types.BIOSApplied.
func (c *Client) ChangeBIOS(ctx context.Context, machine string, r types.BIOSRequest) (types.BIOSResult, error) {
	return call[types.BIOSResult](ctx, c, http.MethodPost, segment("machines", machine, "bios"), nil, r)
}

// CompareBIOS lists the BIOS settings that differ between selected machines of the same model.
func (c *Client) CompareBIOS(ctx context.Context, machines types.Selection) (types.BIOSComparison, error) {
	return call[types.BIOSComparison](ctx, c, http.MethodPost, "bios-comparisons", nil, machines)
}
