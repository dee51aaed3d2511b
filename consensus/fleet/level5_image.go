package fleet

import "github.com/lpmos/lpmos/agent/wire"

// factsVersionLevel5 is the newest version of image facts that nodes at LevelPlans store whole.
const factsVersionLevel5 = 3

// imageFactsOfLevel5 returns a copy without the fields that nodes below LevelHosts do not store.
func imageFactsOfLevel5(f *wire.ImageFacts) *wire.ImageFacts {
	known := *imageFactsOfLevel10(f)
	known.BootChain = nil
	known.PrepareRuns = nil
	return &known
}
