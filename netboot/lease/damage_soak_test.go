//go:build soak

package lease

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestDamageIsNoticedOrHarmlessInALongRun(t *testing.T) {
	t.Parallel()
	runDamage(t, testkit.Scaled(t, 200))
}
