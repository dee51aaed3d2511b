package fleet

import "testing"

const (
	deadNIC    = "52:54:00:07:07:01"
	spareNIC   = "52:54:00:07:07:02"
	addressOfM = "10.0.0.50"
)

func discoveredWithDeadNIC() Body {
	found := foundBMC("m1", 1)
	found.NewMACs = []string{deadNIC, mac1, spareNIC}
	found.Identity = BMCIdentity{Serials: []string{"SER1"}, MACs: found.NewMACs}
	return discovered(found)
}

func reportWithDeadNIC(boot string) Body {
	b := report(boot)
	b.Inventory = inventory(uuid1, "SER1", []string{deadNIC, mac1, spareNIC}, sda())
	b.Inventory.NICs[0].Link = false
	return b
}

func TestTheBootNICReplacesOnlyAGuess(t *testing.T) {
	t.Parallel()
	listed := func(address *string, macs ...string) Body {
		return PutMachines{[]MachineEdit{{NewID: "m1", Serial: "SER1", MACs: macs, Address: address}}}
	}
	assigned := func(mac string) Body { return AssignAddress{MachineID: "m1", MAC: mac, Address: addressOfM} }
	found, address := discoveredWithDeadNIC(), new(addressOfM)
	for name, c := range map[string]struct {
		before []Body
		want   string
	}{
		"listed by serial":        {[]Body{found, listed(address)}, mac1},
		"assigned without a MAC":  {[]Body{found, assigned("")}, mac1},
		"exported and imported":   {[]Body{found, listed(address, deadNIC, mac1, spareNIC)}, mac1},
		"assigned with a MAC":     {[]Body{found, assigned(deadNIC)}, deadNIC},
		"the guess is confirmed":  {[]Body{found, listed(address), assigned(deadNIC)}, deadNIC},
		"the guess is corrected":  {[]Body{found, listed(address), assigned(spareNIC)}, spareNIC},
		"listed with a MAC":       {[]Body{found, listed(address, deadNIC)}, deadNIC},
		"the address comes later": {[]Body{listed(nil, deadNIC, mac1), listed(address)}, deadNIC},
		"moved after the warning": {[]Body{found, assigned(deadNIC), reportWithDeadNIC("b0"), assigned(mac1)}, mac1},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.must(RaiseLevel{Level: Level}, PutNode{Node{ID: "n1", Name: "first", Level: Level, Networks: []string{lan}}}, claim("n1", "100", "199"))
			r.must(c.before...)
			r.must(reportWithDeadNIC("b1"))
			if m := r.machine("m1"); m.AddressCard() != c.want || m.ServedOn != c.want {
				t.Errorf("the address belongs to %s and is served to %s, want %s", m.AddressCard(), m.ServedOn, c.want)
			}
		})
	}
}
