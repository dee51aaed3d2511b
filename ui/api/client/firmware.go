package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Firmware reads a machine's firmware versions from its BMC.
func (c *Client) Firmware(ctx context.Context, machine string) (types.FirmwareInventory, error) {
	return get[types.FirmwareInventory](ctx, c, segment("machines", machine, "firmware"))
}

// CompareFirmware lists the firmware versions that differ between selected machines of the same model. A difference
// has a component's name, and its versions as the value.
func (c *Client) CompareFirmware(ctx context.Context, machines types.Selection) (types.BIOSComparison, error) {
	return call[types.BIOSComparison](ctx, c, http.MethodPost, "firmware-comparisons", nil, machines)
}
