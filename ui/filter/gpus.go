package filter

import (
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// GPUs counts the GPUs or accelerators of one type.
type GPUs struct {
	Count int    `json:"count"`
	Maker string `json:"maker,omitempty" doc:"GPU vendor, such as NVIDIA. Omitted if unknown"`
	ID    string `json:"id" doc:"PCI vendor and device ID, such as 10de:2330"`
}

// Name is such as "NVIDIA 10de:2330".
func (g GPUs) Name() string { return strings.TrimSpace(g.Maker + " " + g.ID) }

// gpuType is what may follow the x of gpus=8xnvidia. A misspelled maker would count 0 in every machine.
var gpuType = lazyregexp.New(`^(nvidia|amd|intel|[0-9a-f]{4}:[0-9a-f]{4})?$`)

// testGPUs compares the number of those with a maker or an id, or of all. It is nil for any other type.
func testGPUs(sign string, want int, ofType string) func(*Hardware) bool {
	if !gpuType.MatchString(ofType) {
		return nil
	}
	return func(h *Hardware) bool {
		have := 0
		for _, g := range h.GPUs {
			if ofType == "" || ofType == g.ID || strings.EqualFold(ofType, g.Maker) {
				have += g.Count
			}
		}
		return plain.holds(float64(have), sign, float64(want))
	}
}

func describeGPUs(h *Hardware) string {
	var types []string
	for _, g := range h.GPUs {
		types = append(types, strconv.Itoa(g.Count)+"x"+g.ID)
	}
	return listOrNone(types)
}

// gpuNames are the makers and ids of a machine's GPUs.
func gpuNames(m *Machine) (names []string) {
	if m.Hardware == nil {
		return nil
	}
	for _, g := range m.Hardware.GPUs {
		names = append(names, g.Maker, g.ID)
	}
	return names
}
