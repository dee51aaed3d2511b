package api_test

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const storagePreset = `{"image":"tiny","network":{"mtu":9000,"more":[{"vlan":20,"label":"storage","prefix":24,"routes":[{"to":"10.2.0.0/16","via":"10.1.0.1"}]}]}}`

func TestNoTwoMachinesOfABatchGetOneAddress(t *testing.T) {
	r := newBatchRack(t, 5)
	for i, address := range []string{"10.1.0.5", "10.1.0.5/24", "10.1.0.7", "10.1.0.8"} {
		r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: fmt.Sprint("m", i), Labels: map[string]string{"storage": address}}}})
	}
	r.ask("PUT /presets/ceph", storagePreset, 200)
	review := r.ask("POST /batches/plan", `{"machines":["m0","m1","m2","m3","m4"]}`, 200,
		"ser0 and ser1 would both get IP address 10.1.0.5", "ser1 and ser0 would both", "machine ser4 is missing label storage",
		"DHCP, MTU 9000; label storage, VLAN 20, route 10.2.0.0/16 via 10.1.0.1", `"network_lines":["IP 10.1.0.7/24"]`)
	approval := r.tick(review)
	if len(approval.Plans) != 2 {
		t.Fatalf("the review leaves %d machines in, want 2", len(approval.Plans))
	}
	r.create(approval)

	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m4", Labels: map[string]string{"storage": "10.1.0.7"}}}})
	r.ask("POST /batches/plan", `{"machines":["m4"]}`, 200, "machine ser2 also has IP address 10.1.0.7", "!would both")
}

func TestAContradictionNamesItsNetwork(t *testing.T) {
	r := newBatchRack(t, 0)
	r.ask("PUT /presets/ceph", `{"network":{"more":[{"vlan":5},{"vlan":5}]}}`, 400, "body.network.more[1].vlan", "network 3: network 2 already has VLAN 5")
}
