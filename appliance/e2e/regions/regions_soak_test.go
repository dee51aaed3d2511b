//go:build soak

package regions

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestManyRandomFaultsAtThreeSites(t *testing.T) {
	playSeeds(t, testkit.Scaled(t, 100), (*world).survive, append(inEverySeed, leftUnapproved)...)
}

func TestManyWeeksOfDisconnection(t *testing.T) {
	playSeeds(t, testkit.Scaled(t, 20), (*world).spendAWeekApart, renewedDisconnected, emergencyUsed, installed)
}

func TestManyChangesOfARange(t *testing.T) {
	playSeeds(t, testkit.Scaled(t, 40), (*world).changeRanges, leasedDuringFault)
}
