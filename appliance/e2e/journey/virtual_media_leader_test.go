//go:build system

package journey

import (
	"strings"
	"testing"
)

//tier:no-qemu
func TestVirtualMediaAcrossLeaderChanges(t *testing.T) {
	t.Parallel()
	r := lendingRack(t, oneNetwork, 1, "--firmware", "uefi")
	b := r.bmcs()[0]
	r.do(r.c.SetBMCFaults(r.ctx, b.Machine, "empty-slot", "several-systems"))
	address := strings.Replace(b.Address, "ipmi:", "redfish:", 1)
	r.run(r.lpmos("machine", "set", b.MAC, "--boots-by", "virtual-media", "--bmc", address))
	r.run(r.lpmos("install", "--select", "*", "--confirm", "1", "--wait"))

	reinstall := []string{"reinstall", "--select", "*", "--restart", "--erase-data", "--confirm", "1"}
	r.run(r.lpmos(reinstall...))
	r.await("it boots the ISO", func() bool { return r.bmcs()[0].MediumBoots == 1 })
	first := r.leader()
	r.run(r.lpmos("node", "transfer-leadership"))
	r.await("the ISO is ejected", func() bool { return !r.bmcs()[0].Inserted })
	r.awaitMatches("state=installed", 1)
	if now := r.bmcs()[0]; now.Inserts != 1 || now.MediumBoots != 1 {
		t.Fatalf("got %+v, want one insert and one boot", now)
	}

	// The first leader has reached the BMC first, so it keeps serving the ISO.
	r.run(r.lpmos("node", "transfer-leadership", first))
	// A simulated machine has no POST, so the leader dies in the middle of the read.
	r.run(r.lpmos(reinstall...))
	r.await("it boots the ISO again", func() bool { return r.bmcs()[0].MediumBoots == 2 })
	r.do(r.c.KillNode(r.ctx, first, false))
	r.await("another node serves the ISO", func() bool { return r.bmcs()[0].Inserts == 3 })
	r.run(r.lpmos("machine", "power", b.MAC, "restart", "--netboot", "--confirm", "1"))
	r.await("the ISO is ejected again", func() bool { return !r.bmcs()[0].Inserted })
	r.awaitMatches("state=installed", 1)
}
