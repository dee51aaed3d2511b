package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// levelFlags are what each level of x86-64 adds (psABI, table 3.1), as /proc/cpuinfo names it. SSE3 is implied by SSSE3.
var levelFlags = [][]string{
	2: {"cx16", "lahf_lm", "popcnt", "sse4_1", "sse4_2", "ssse3"},
	3: {"avx", "avx2", "bmi1", "bmi2", "f16c", "fma", "abm", "movbe", "xsave"},
	4: {"avx512f", "avx512bw", "avx512cd", "avx512dq", "avx512vl"},
}

// CPULevelOf returns the x86-64 level that an OS needs. Not every distribution marks its binaries with the level, so
// announced requirements count too.
func CPULevelOf(f *wire.ImageFacts) int {
	announced, release := 1, enterpriseRelease(f.Kernel)
	switch {
	case release >= 10 && strings.HasSuffix(f.Kernel, ".x86_64"):
		announced = 3
	case release >= 9 && strings.Contains(f.Kernel, ".x86_64"), f.BIOS && strings.HasPrefix(f.OS, "openSUSE Leap 16"):
		announced = 2
	}
	return min(max(f.CPULevel, announced), len(levelFlags)-1)
}

func (o *bootCheck) checkProcessor() {
	cpu, level := o.m.Inventory.CPU, CPULevelOf(o.img.Facts)
	if level < 2 || cpu.Arch == "arm64" {
		return
	}
	lacking := slices.DeleteFunc(slices.Concat(levelFlags[:level+1]...), func(flag string) bool { return slices.Contains(cpu.Flags, flag) })
	switch {
	case !slices.Contains(cpu.Flags, "lm"): // every 64-bit processor has it
		o.unknown(found("processor_unknown", "image", o.img.Name, "level", level))
	case len(lacking) > 0:
		instead := ""
		if enterpriseRelease(o.img.Facts.Kernel) == 10 && !shareName(lacking, levelFlags[2]) {
			instead = "alma-10-v2"
		}
		o.obstacle(found("processor_too_old", "image", o.img.Name, "level", level, "flags", strings.Join(lacking, ", "), "instead", instead))
	}
}
