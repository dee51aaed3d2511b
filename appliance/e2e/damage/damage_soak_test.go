//go:build soak

package damage

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestMuchDamageToEachKindOfFile(t *testing.T) {
	playRounds(t, testkit.Scaled(t, 200))
}
