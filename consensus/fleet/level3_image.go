package fleet

import "github.com/lpmos/lpmos/agent/wire"

// factsAtLevel returns those facts of an image that every node of the cluster can store.
func (s *State) factsAtLevel(f *wire.ImageFacts) *wire.ImageFacts {
	switch {
	case f == nil || s.level < LevelRacks:
		return nil
	case s.level >= LevelHistory:
		return f
	case s.level >= LevelHosts:
		return imageFactsOfLevel10(f)
	case s.level >= LevelPlans:
		return imageFactsOfLevel5(f)
	case s.level >= LevelConsent:
		known := *imageFactsOfLevel5(f)
		known.UUIDs, known.CPULevel, known.Drivers, known.Initramfs, known.Preparation = nil, 0, nil, nil, nil
		return &known
	}
	return &wire.ImageFacts{Table: f.Table, Partitions: f.Partitions, BIOS: f.BIOS, UEFI: f.UEFI,
		Root: f.Root, Fixed: f.Fixed, NoSeed: f.NoSeed, Kernel: f.Kernel, Lacks: f.Lacks, OS: f.OS}
}
