package fleet

import "github.com/lpmos/lpmos/agent/wire"

// factsVersionLevel10 is the newest version of image facts that nodes at LevelDefaults store whole.
const factsVersionLevel10 = 4

// imageFactsOfLevel10 returns a copy without the fields that nodes below LevelHistory do not store.
func imageFactsOfLevel10(f *wire.ImageFacts) *wire.ImageFacts {
	known := *f
	known.Network = nil
	return &known
}
