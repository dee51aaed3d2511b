package filter

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// Hardware is what a filter sees of a machine that has reported. The page's list gets it as it is.
type Hardware struct {
	MemoryBytes uint64          `json:"memory_bytes" doc:"Total size of all memory modules"`
	Cores       int             `json:"cores"`
	Threads     int             `json:"-"` // the dashboard reads it from the machine's summary
	Arch        string          `json:"arch,omitempty" doc:"amd64 or arm64"`
	GPUs        []GPUs          `json:"gpus,omitempty" doc:"GPUs and other accelerators, excluding the BMC's display adapter"`
	Parts       []HardwareParts `json:"parts,omitempty"`
	Switches    []string        `json:"switches,omitempty" doc:"Switches that the machine is connected to"`
	Ports       []string        `json:"ports,omitempty" doc:"IDs of the connected switch ports, followed by any port names that differ from the IDs"`
	Cables      []HardwareCable `json:"cables,omitempty" doc:"Switch and port of each NIC that has an LLDP neighbor"`
}

// HardwareParts counts the parts of one kind and size.
type HardwareParts struct {
	Kind  string `json:"kind" enum:"dimm,nvme,ssd,hdd,link"`
	Count int    `json:"count"`
	Size  uint64 `json:"size" doc:"Size of each memory module or disk in bytes, or speed of each network link in Mbit/s; 0 if unknown"`
}

// The kinds of parts.
const (
	KindDIMM = "dimm"
	KindNVMe = "nvme"
	KindSSD  = "ssd" // other than NVMe
	KindHDD  = "hdd"
	KindLink = "link"
)

// scale is how the sizes of one kind of thing are written and compared.
type scale struct {
	units     map[string]float64 // by their first letter
	tolerance float64            // within which two sizes count as equal
}

var (
	plain       = scale{units: map[string]float64{"": 1}}
	memorySizes = scale{units: map[string]float64{"m": 1 << 20, "g": 1 << 30, "t": 1 << 40}}
	diskSizes   = scale{units: map[string]float64{"m": 1e6, "g": 1e9, "t": 1e12}, tolerance: 0.03}
	linkSpeeds  = scale{units: map[string]float64{"m": 1, "g": 1e3}}
)

// quantity is a field that holds a number. It counts the parts of some kinds, or GPUs, or it has an amount.
type quantity struct {
	scale   scale
	example string
	kinds   []string
	gpus    bool
	amount  func(*Hardware) uint64 // 0 if unknown
	unit    unit                   // of a column with the total size, if that is of use
}

type unit struct {
	name string
	size uint64
}

var gigabytes = unit{"gb", 1e9}

var quantities = map[string]quantity{
	"memory":  {scale: memorySizes, example: "256G", unit: unit{"mib", 1 << 20}, amount: func(h *Hardware) uint64 { return h.MemoryBytes }},
	"cores":   {scale: plain, example: "32", amount: func(h *Hardware) uint64 { return uint64(max(h.Cores, 0)) }},
	"threads": {scale: plain, example: "64", amount: func(h *Hardware) uint64 { return uint64(max(h.Threads, 0)) }},
	"speed":   {scale: linkSpeeds, example: "25G", unit: unit{"mbps", 1}, amount: slowestLink},
	"dimms":   {scale: memorySizes, example: "16 or 16x32G", kinds: []string{KindDIMM}},
	"disks":   {scale: diskSizes, example: "2 or 2x960G", unit: gigabytes, kinds: []string{KindNVMe, KindSSD, KindHDD}},
	"nvme":    {scale: diskSizes, example: "2 or 2x960G", unit: gigabytes, kinds: []string{KindNVMe}},
	"ssd":     {scale: diskSizes, example: "2 or 2x960G", unit: gigabytes, kinds: []string{KindNVMe, KindSSD}},
	"hdd":     {scale: diskSizes, example: "2 or 2x8T", unit: gigabytes, kinds: []string{KindHDD}},
	"gpus":    {example: "8 or 8xnvidia", gpus: true},
	"links":   {scale: linkSpeeds, example: "2 or 2x25G", kinds: []string{KindLink}},
}

func slowestLink(h *Hardware) (slowest uint64) {
	for _, p := range h.Parts {
		known := p.Kind == KindLink && p.Size > 0
		if known && (slowest == 0 || p.Size < slowest) {
			slowest = p.Size
		}
	}
	return slowest
}

var (
	compared   = lazyregexp.New(`^([a-z]+)(>=|<=|>|<|=|:)(.*)$`)
	amountText = lazyregexp.New(`^(\d{1,9}(?:\.\d{1,9})?) ?(?:([mgt])(i?b?|be|bps|bit|bit/s|b/s))?$`)
	countText  = lazyregexp.New(`^(\d{1,9})(?:[x×](.+))?$`)
)

// read returns a size such as 256G.
func (s scale) read(text string) (float64, bool) {
	m := amountText.FindStringSubmatch(text)
	if m == nil || s.units[m[2]] == 0 {
		return 0, false
	}
	unit := s.units[m[2]]
	if strings.HasPrefix(m[3], "i") {
		unit = memorySizes.units[m[2]]
	}
	number, err := strconv.ParseFloat(m[1], 64)
	return number * unit, err == nil
}

// write is the opposite of read.
func (s scale) write(size uint64) string {
	letter := ""
	for _, l := range []string{"m", "g", "t"} {
		if unit := s.units[l]; unit > 0 && (letter == "" || float64(size) >= unit) {
			letter = l
		}
	}
	number := math.Round(float64(size)/s.units[letter]*100) / 100
	return strconv.FormatFloat(number, 'f', -1, 64) + strings.ToUpper(letter)
}

// holds compares what a machine has with what is written.
func (s scale) holds(have float64, sign string, want float64) bool {
	if math.Abs(have-want) <= want*s.tolerance {
		return sign != "<" && sign != ">"
	}
	if have < want {
		return sign[0] == '<'
	}
	return sign[0] == '>'
}

// test returns the comparison with one value, or nil if that cannot be read.
func (q quantity) test(sign, text string) func(*Hardware) bool {
	if q.amount != nil {
		want, ok := q.scale.read(text)
		if !ok {
			return nil
		}
		return func(h *Hardware) bool { return q.amount(h) > 0 && q.scale.holds(float64(q.amount(h)), sign, want) }
	}
	m := countText.FindStringSubmatch(text)
	if m == nil {
		return nil
	}
	want, _ := strconv.Atoi(m[1]) // nine digits fit
	if q.gpus {
		return testGPUs(sign, want, m[2])
	}
	size, sized := q.scale.read(m[2])
	if m[2] != "" && !sized {
		return nil
	}
	return func(h *Hardware) bool {
		have := 0
		for _, p := range h.Parts {
			fits := !sized || q.scale.holds(float64(p.Size), "=", size)
			if fits && slices.Contains(q.kinds, p.Kind) {
				have += p.Count
			}
		}
		return plain.holds(float64(have), sign, float64(want))
	}
}

// describe says what a machine has, as a filter would write it.
func (q quantity) describe(h *Hardware) string {
	if h == nil {
		return "none"
	}
	if q.gpus {
		return describeGPUs(h)
	}
	var parts []string
	if q.amount != nil && q.amount(h) > 0 {
		parts = append(parts, q.scale.write(q.amount(h)))
	}
	for _, p := range h.Parts {
		switch {
		case !slices.Contains(q.kinds, p.Kind):
		case p.Size == 0:
			parts = append(parts, strconv.Itoa(p.Count))
		default:
			parts = append(parts, strconv.Itoa(p.Count)+"x"+q.scale.write(p.Size))
		}
	}
	return listOrNone(parts)
}

func listOrNone(all []string) string {
	all = slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s == "" })
	if len(all) == 0 {
		return "none"
	}
	return strings.Join(all, " and ")
}

// parse reads the values of a term such as memory>128G.
func (q quantity) parse(key, sign, rest string) (values []value, err error) {
	if hasRange(rest) && (sign == "=" || sign == ":") {
		rest, err = expandAmounts(rest)
		if err != nil {
			return nil, err
		}
	}
	for _, p := range patterns(rest) {
		text := strings.Join(p, "*")
		test := q.test(sign, text)
		if test == nil {
			return nil, fmt.Errorf(`invalid term "%s"; for %s, use a value like %s`, key+sign+text, key, q.example)
		}
		match := func(m *Machine) bool { return m.Hardware != nil && test(m.Hardware) }
		values = append(values, value{text: key + sign + text, choice: true, match: match})
	}
	return values, nil
}

// switches are the names of a machine's switches, with and without their domains.
func switches(m *Machine) (names []string) {
	if m.Hardware == nil {
		return nil
	}
	for _, name := range m.Hardware.Switches {
		names = append(names, name)
		if host, _, dotted := strings.Cut(name, "."); dotted {
			names = append(names, host)
		}
	}
	return names
}

func arch(m *Machine) []string {
	if m.Hardware == nil {
		return nil
	}
	return []string{m.Hardware.Arch}
}

func switchPorts(m *Machine) []string {
	if m.Hardware == nil {
		return nil
	}
	return m.Hardware.Ports
}
