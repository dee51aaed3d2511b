//go:build soak

package chaos

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestManySeedsAreLinearizable(t *testing.T) { playSeeds(t, testkit.Scaled(t, 200), 30) }

func TestManyKilledNodesLoseNothing(t *testing.T) { killNodes(t, testkit.Scaled(t, 1000)) }

func TestManyKilledLeadersAreReplaced(t *testing.T) { killLeaders(t, testkit.Scaled(t, 200)) }

func TestManyHandOversFailNoWrite(t *testing.T) { handOver(t, testkit.Scaled(t, 200)) }

func TestManyFlippedBitsAreToldOrHarmless(t *testing.T) { flipBits(t, testkit.Scaled(t, 1000)) }

func TestManyFaultsLeaveNoFollowerBehind(t *testing.T) { cutFollowers(t, testkit.Scaled(t, 200)) }

func TestALongCalmElectsNobody(t *testing.T) {
	stayCalm(t, time.Duration(testkit.Scaled(t, 600))*time.Second)
}

func TestManyElectionsAreQuick(t *testing.T) { timeElections(t, testkit.Scaled(t, 200)) }

func TestManyFullDisksLoseNothing(t *testing.T) {
	onEach(t, func(t *testing.T, kind string) { aNodeWhoseDiskIsFull(t, kind, testkit.Scaled(t, 100)) })
}
