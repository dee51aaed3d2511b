package main

import (
	"context"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// checkedMachine is machine n of rackCommand with an agent that knows checks.
//
//	rack reads N…   they report two cards and good readings
//	rack ails N…    then their first disk turns bad, and their second cable slow
//	rack tests N…   they answer the test that they were asked for
//	rack flunks N…  the same, but their memory fails it
func checkedMachine(ts *testscript.TestScript, node *apitest.Node, verb, n string) {
	do := func(body fleet.Body) {
		_, err := node.Cluster.Propose(context.Background(), body)
		ts.Check(err)
	}
	session, inv := "s-"+n, apitest.Server()
	inv.Version, inv.System.Serial = wire.InventoryVersion, "SN-"+n
	inv.Disks = []wire.Disk{{Name: "nvme0n1", Serial: "DISK-" + n, Transport: "nvme", SizeBytes: 960e9, LogicalSector: 512}}
	readings := wire.Readings{Memory: wire.MemoryHealth{Grade: wire.GradeGood}, Disks: []wire.DiskHealth{{Disk: inv.Disks[0].ID(), Grade: wire.GradeGood, Celsius: new(31)}}}
	for _, card := range []string{"7", "8"} {
		mac := "52:54:00:00:0" + card + ":0" + n
		inv.NICs = append(inv.NICs, wire.NIC{Name: "eno" + card, MAC: mac, Link: true})
		readings.Ports = append(readings.Ports, wire.Port{MAC: mac, Link: true, SpeedMbps: 25000, Grade: wire.GradeGood,
			Neighbour: &wire.Neighbour{Switch: "=leaf-7", Chassis: "7", Port: "Eth" + card + "/" + n}})
	}
	switch verb {
	case "reads":
		do(fleet.ReportMachine{NewID: "m-" + n, RegionID: "dc1", BootID: "b-" + n, SessionHash: session, MAC: inv.NICs[0].MAC, Inventory: inv})
	case "ails":
		readings.Disks[0].Grade, readings.Disks[0].Reason, readings.Ports[1].SpeedMbps = wire.GradeBad, "it is worn out", 10000
	}
	do(fleet.NoteReadings{SessionHash: session, Readings: readings})
	if verb == "tests" || verb == "flunks" {
		asked := awaitCheckRequest(ts, node, session)
		good := wire.Trial{Grade: wire.GradeGood, Bytes: 2e9, BytesPerSecond: 1e9}
		result := wire.CheckResult{ID: asked.ID, Memory: good, Link: good}
		if verb == "flunks" {
			result.Memory = wire.Trial{Grade: wire.GradeBad, Reason: "a bit is stuck"}
		}
		node.Clock.Tick()
		do(fleet.NoteCheck{SessionHash: session, Result: result})
	}
}

func awaitCheckRequest(ts *testscript.TestScript, node *apitest.Node, session string) (asked *fleet.CheckRequest) {
	for deadline := time.Now().Add(testkit.Patience); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		node.Cluster.View(func(s *fleet.State) { asked = s.MachineBySession(session).CheckAsked })
		if asked != nil {
			return asked
		}
	}
	ts.Fatalf("the agent %s was not asked for a test", session)
	return nil
}
