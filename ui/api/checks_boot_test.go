package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestDeclaredMachineIsAssumedBlankUnlessItIsPoweredOn(t *testing.T) {
	r := newBatchRack(t, 0)
	const mac = "52:54:00:07:00:09"
	r.ask("POST /machines/import", "name,mac,bmc\nnew,"+mac+",192.0.2.5\n", 200)
	for _, c := range []struct{ power, stays string }{{"", "true"}, {fleet.PowerOn, "false"}, {fleet.PowerOff, "true"}} {
		var m *fleet.Machine
		r.node.Cluster.View(func(st *fleet.State) { m = st.MachineByMAC(mac) })
		r.propose(fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Reading: fleet.PowerReading{State: c.power}})
		r.ask("POST /checks/table", `{"select": "*"}`, 200, `"stays_in_agent":`+c.stays)
	}
}
