//go:build soak

package netboot

import (
	"math/rand/v2"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestNoTwoNodesLeaseOneAddressInALongRun(t *testing.T) {
	t.Parallel()
	runModel(t, max(enough, testkit.Scaled(t, 10*enough)))
}

func TestTheModelNoticesMistakes(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	seed := testkit.Seed(t)
	for _, wrong := range []rules{{silent: true, careless: hearsNoHello}, {careless: skipsProbes}} {
		found := ""
		for i := 0; i < 100 && found == ""; i++ {
			m := newModel(t, rand.New(rand.NewPCG(seed, uint64(i))), wrong)
			m.run(20_000)
			found = m.broken
		}
		if found == "" {
			t.Errorf("%s, and two million exchanges show nothing", wrong.careless)
		}
		t.Logf("%s: %s", wrong.careless, found)
	}
}
