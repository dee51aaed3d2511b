package imagesync

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// Bytes that an open task installs stay, whatever becomes of the image's name.
func TestAnImageStaysForTheTaskThatInstallsIt(t *testing.T) {
	t.Parallel()
	cluster := consensustest.Node(t)
	adapter := replicaAdapter{cluster}
	old, fresh := strings.Repeat("ab", 32), strings.Repeat("cd", 32)
	image := fleet.Image{Name: "tiny", OSType: "tiny", Digest: old, SizeBytes: 64 << 20, Stored: 9 << 20, Sector: 512}
	inv := apitest.Server()
	inv.NICs = []wire.NIC{{Name: "eno1", MAC: "52:54:00:00:00:01"}}
	inv.System.UUID = "4c4c4544-0035-4d10-8052-b7c04f4e0001"
	consensustest.Propose[*fleet.Image](t, cluster, fleet.PutImage{Image: image})
	consensustest.Propose[*fleet.Machine](t, cluster, fleet.ReportMachine{NewID: "m-1", RegionID: "dc1", BootID: "b", SessionHash: "s", MAC: inv.NICs[0].MAC, IP: "10.77.0.9", Inventory: inv})
	consensustest.Propose[*fleet.Task](t, cluster, fleet.CreateTask{ID: "t-1", RegionID: "dc1", TargetMAC: inv.NICs[0].MAC, PhoneToken: "p",
		Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}, Hostname: "web-1"}})
	var task fleet.Task
	cluster.View(func(s *fleet.State) { task = *s.Task("t-1") })
	consensustest.Propose[*fleet.Task](t, cluster, fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: task.PlanHash, By: "operator"})
	consensustest.Propose[*fleet.Task](t, cluster, fleet.StartInstall{TaskID: "t-1", Generation: task.Generation, PlanHash: task.PlanHash, SessionHash: "s"})
	image.Digest = fresh
	consensustest.Propose[*fleet.Image](t, cluster, fleet.PutImage{Image: image})

	want := []images.Want{{Digest: fresh, Name: "tiny", StoredBytes: 9 << 20}, {Digest: old, Name: "tiny"}}
	if got := adapter.Wanted(); !slices.Equal(got, want) {
		t.Errorf("wanted while it installs: %+v, want %+v", got, want)
	}
	consensustest.Propose[*fleet.Task](t, cluster, fleet.FinishInstall{TaskID: "t-1", Generation: task.Generation, SessionHash: "s",
		Error: &wire.TaskError{Code: wire.CodeImageError, Message: "no"}})
	if got := adapter.Wanted(); !slices.Equal(got, want[:1]) {
		t.Errorf("wanted when it has failed: %+v, want %+v", got, want[:1])
	}
}
