package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// A node at LevelConsent drops these fields as it reads the log, so the others have to.
func TestWhatIsKnownOfSystemsIsStoredOnlyFromItsLevel(t *testing.T) {
	t.Parallel()
	for _, level := range []int{LevelConsent, LevelPlans} {
		r, img, reported := newRig(t), fastImage(), fastReport("boot-1")
		f := img.Image.Facts
		f.CPULevel, f.Drivers, f.Initramfs, f.Preparation = 2, []wire.Driver{{Name: "ahci"}}, &wire.Initramfs{}, &wire.Preparation{}
		reported.Inventory.PCI = []wire.PCIDevice{{Address: "0000:01:00.0", Subsystem: "1028:1f47"}}
		form := &NetworkForm{More: []FormNetwork{{VLAN: 2, NetworkOptions: NetworkOptions{IPv6: &FormIPv6{}}}}}
		r.must(RaiseLevel{Level: level}, img, reported)
		r.edit(MachineEdit{MachineID: "m1", Address6: new("2001:db8::5")})
		r.must(createWith("t1", Settings{Network: form}))
		r.must(r.approveErase("t1"))
		r.must(r.start("t1"))
		r.must(r.advance("t1", wire.StageConfiguring, 95))
		r.must(r.finish("t1", nil))
		r.must(ReportUp{PhoneToken: "token-t1", HostKeys: []string{"first"}}, ReportUp{PhoneToken: "token-t1", HostKeys: []string{"a", "later one"}})

		m, stored := r.machine("m1"), r.s.Image("debian-12").Facts
		for what, isStored := range map[string]bool{
			"the level": stored.CPULevel != 0, "drivers": stored.Drivers != nil, "the initramfs": stored.Initramfs != nil, "the preparation": stored.Preparation != nil,
			"the subsystem": m.Inventory.PCI[0].Subsystem != "", "IPv6": r.task("t1").Spec.Network.HasIPv6(), "the first keys": len(m.Installed.HostKeys) == 1,
		} {
			if isStored != (level == LevelPlans) {
				t.Errorf("at level %d, %s stored: %t", level, what, isStored)
			}
		}
	}
}
