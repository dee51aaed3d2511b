package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestOneNetworkFileGivesEachMachineItsAddress(t *testing.T) {
	r := newBatchRack(t, 2)
	label := func(machine, address string) {
		r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: machine, Labels: map[string]string{"ip": address}}}})
	}
	const bridge = "version: 2\nethernets: {nic: {match: {macaddress: {{mac}}}}}\n" +
		"bridges:\n  br0: {interfaces: [nic], addresses: [{{labels.ip}}/24]}\n"
	r.ask("PUT /presets/web", fleet.Settings{NetworkConfig: bridge}, 200, "!network configuration")

	label("m0", "10.0.0.5")
	r.ask("POST /batches/plan", wholeRack, 200, "10.0.0.5/24", "machine ser1 has no value for labels.ip")
	label("m1", "10.0.0.500")
	r.ask("POST /batches/plan", wholeRack, 200, "network configuration for ser1, line 4")
	r.ask("POST /plan", `{"machine_id":"m1","preset":"web"}`, 400, "10.0.0.500/24")
	label("m1", "10.0.0.5")
	r.ask("POST /batches/plan", wholeRack, 200, "would both get IP address 10.0.0.5")
	label("m1", "10.0.0.6")
	r.ask("POST /batches/plan", wholeRack, 200, "10.0.0.5/24", "10.0.0.6/24", "!multiple machines", "!lpmos-value")

	// An address that the file spells out may be meant for every host.
	r.ask("PUT /presets/web", fleet.Settings{NetworkConfig: bridge + "  nat: {addresses: [192.168.122.1/24]}\n"}, 200)
	review := r.ask("POST /batches/plan", wholeRack, 200, "multiple machines the same IP address, 192.168.122.1")
	r.create(r.tick(review), `"total":2`, `!left_out`)
}
