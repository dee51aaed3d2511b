//go:build system

package swarm

import "testing"

func TestRacksWithMoreSeeds(t *testing.T) { runRacks(t, 8) }

func TestASlowSenderCostsTheOthersLittleWithMoreSeeds(t *testing.T) { runWithASlowSender(t, 8) }

func TestFastRacksWithMoreSeeds(t *testing.T) { runFastRacks(t, 8) }
