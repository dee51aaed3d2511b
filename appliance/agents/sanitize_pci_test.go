package agents

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestTooManyPCIFunctionsCostNoDiskAndNoGPU(t *testing.T) {
	t.Parallel()
	kept := []wire.PCIDevice{{Class: "010601"}, {Class: "030200", Vendor: "10de"}}
	var req wire.ReportRequest
	req.Inventory.PCI = append(slices.Repeat([]wire.PCIDevice{{Class: "088000"}}, maxList), kept...)
	clean(&req)
	if inv := req.Inventory; inv.Truncated || !slices.Equal(inv.PCI, kept) {
		t.Errorf("it keeps %v, truncated: %t", inv.PCI, inv.Truncated)
	}
}
