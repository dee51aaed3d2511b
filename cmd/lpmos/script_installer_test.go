package main

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

// installerMachine plays a machine of the rack that is installed with a boot profile.
//
//	starts     its agent passes the disk check, and it boots the installer
//	reports    the installed OS reports its first boot
//	stalls     the node reports its installer as silent
//	hesitates  the node has just reported another stall
//	loops      the node reported another stall an hour ago
func installerMachine(ts *testscript.TestScript, node *apitest.Node, action, mac string) {
	do := func(body fleet.Body) {
		_, err := node.Cluster.Propose(context.Background(), body)
		ts.Check(err)
	}
	var m *fleet.Machine
	node.Cluster.View(func(s *fleet.State) { m = s.MachineByMAC(mac) })
	switch action {
	case "starts":
		do(fleet.ReportMachine{RegionID: "dc1", BootID: rand.Text(), SessionHash: rand.Text(), MAC: mac, Inventory: *m.Inventory})
		var decision fleet.BootDecision
		node.Cluster.View(func(s *fleet.State) { decision = s.BootAt(mac, node.Clock.Now()) })
		if decision.Once == nil {
			ts.Fatalf("%s does not boot an installer: %s", m.Name, decision.Reason)
		}
		do(fleet.TakeBoot{MAC: mac, ID: decision.Once.ID})
	case "reports":
		if m.LastBoot == nil {
			ts.Fatalf("%s has not started an installer", m.Name)
		}
		node.Sightings.Stalls(mac, nil)
		do(fleet.ReportUp{PhoneToken: m.LastBoot.Token})
	case "stalls":
		node.Sightings.Stalls(mac, &types.Stall{ID: "installer-silent", Text: "the OS has not reported", Hint: "check the console", At: time.Now()})
	case "hesitates":
		node.Sightings.Stalls(mac, &types.Stall{ID: "answers-not-asked", Text: "no answer file was downloaded", At: time.Now()})
	case "loops":
		node.Sightings.Stalls(mac, &types.Stall{ID: "disk-loop", Text: "its disk does not boot", At: time.Now().Add(-time.Hour)})
	}
}
