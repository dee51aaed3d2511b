//go:build system

package swarm

import "testing"

//tier:no-qemu
func TestRacksWithMoreSeeds(t *testing.T) { runRacks(t, 8) }

//tier:no-qemu
func TestASlowSenderCostsTheOthersLittleWithMoreSeeds(t *testing.T) { runWithASlowSender(t, 8) }

//tier:no-qemu
func TestFastRacksWithMoreSeeds(t *testing.T) { runFastRacks(t, 8) }
