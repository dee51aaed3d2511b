package takeover

import (
	"testing"

	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestTheAgentIsToldTheHardwareUnlessADiskIsRemovable(t *testing.T) {
	inv := wire.Inventory{Disks: []wire.Disk{{Serial: "FIXED"}}}
	if got := boot.ParseCmdline(quickStartArgs(inv) + "panic=10").Inventory; got != inv.Hash() {
		t.Errorf("the agent expects %q, want %q", got, inv.Hash())
	}
	inv.Disks = append(inv.Disks, wire.Disk{Serial: "USB", Removable: true})
	if got := boot.ParseCmdline(quickStartArgs(inv)).Inventory; got != "" {
		t.Errorf("the agent expects %q, and would not wait for the removable disk", got)
	}
}
