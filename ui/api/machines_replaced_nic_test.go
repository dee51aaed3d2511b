package api

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAReplacedNICExplainsAnUnreachableMachine(t *testing.T) {
	t.Parallel()
	const oldMAC, newMAC = "52:54:00:00:00:01", "52:54:00:00:00:02"
	for _, c := range []struct {
		mac    string
		unseen time.Time
		want   int
	}{{newMAC, time.Now(), 1}, {newMAC, time.Time{}, 0}, {oldMAC, time.Now(), 0}} {
		v := types.Machine{IDs: fleet.IDs{MACs: []string{c.mac}}, UnseenSince: c.unseen}
		warnOfReplacedNIC(&v, &loginSource{task: &fleet.Task{TargetMAC: oldMAC}})
		if len(v.Troubles) != c.want {
			t.Errorf("%+v: got %q", c, v.Troubles)
		}
	}
}
