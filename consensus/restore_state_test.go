package consensus_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var made = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// anyState is the result of random commands, some of them refused.
func anyState(t testing.TB, rng *rand.Rand) *fleet.State {
	t.Helper()
	s := fleet.NewState()
	at := made.Add(-24 * time.Hour)
	do := func(b fleet.Body) any {
		at = at.Add(time.Second)
		result, _, err := s.Apply(s.Index()+1, s.Prepare(fleet.Command{ID: fmt.Sprintf("c%d", s.Index()), At: at, Body: b}, fleet.CurrentPlanner{}))
		if err != nil && fleet.ErrorCode(err) == "" {
			t.Fatalf("%T: %v", b, err)
		}
		return result
	}
	do(fleet.PutCluster{Cluster: fleet.Cluster{ID: "c1", CACert: []byte{0x30, 1}, Sealed: []byte("sealed")}})
	do(putNode("n1"))
	do(consensustest.Image())
	for range rng.IntN(40) {
		n, id := rng.IntN(5), fmt.Sprintf("t-%d", rng.IntN(20))
		task := s.Task(id)
		switch rng.IntN(8) {
		case 0:
			consensustest.Server(n, do)
		case 1:
			do(fleet.CreateTask{ID: id, RegionID: "dc1", TargetMAC: fmt.Sprintf("b0:26:28:00:00:%d0", n), PhoneToken: "p" + id,
				Spec: fleet.Spec{Settings: fleet.Settings{Image: "debian-12", UserData: strings.Repeat("x", rng.IntN(99))}, OSVersion: "12"}})
		case 2:
			if task != nil {
				do(fleet.DecideTask{TaskID: id, Approved: rng.IntN(4) > 0, PlanHash: task.PlanHash, By: "ann"})
			}
		case 3:
			if task != nil && s.Machine(task.MachineID) != nil {
				do(fleet.StartInstall{TaskID: id, Generation: 1, PlanHash: task.PlanHash, SessionHash: s.Machine(task.MachineID).SessionHash})
			}
		case 4:
			do(fleet.CancelTask{TaskID: id, By: "bob"})
		case 5:
			do(putNode(fmt.Sprint("n", rng.IntN(3))))
		case 6:
			do(fleet.CreateToken{ID: fmt.Sprint("k", rng.IntN(9)), SecretHash: "h", ExpiresAt: at.Add(time.Hour), By: "ann"})
		default:
			do(fleet.ClaimPool{NodeID: fmt.Sprint("n", rng.IntN(3)), Network: "10.0.0.0/24", First: "10.0.0.100", Last: "10.0.0.199"})
		}
	}
	return s
}

func snapshotOf(t testing.TB, s *fleet.State) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := s.Snapshot().Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
