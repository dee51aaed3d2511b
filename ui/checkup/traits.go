package checkup

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/filter"
)

// trait is one thing in which machines can differ.
type trait struct {
	topic string // machines are compared by the traits that have the same topic
	text  string // completes "it has"
}

// build is what a machine was ordered with. Machines with the same build are one configuration.
type build struct {
	processors string
	memory     stock
	disks      stock
	cards      stock
	gpus       stock
}

// stock is a number of parts, and what they are.
type stock struct {
	count int
	text  string
	kinds string // the text without its numbers
}

func (b build) stocks() [4]stock { return [4]stock{b.memory, b.disks, b.cards, b.gpus} }

// traitsOf describes a machine that has reported. A trait that is not known is left out.
func traitsOf(m *fleet.Machine) (build, []trait) {
	inv, h, cards := m.Inventory, Hardware(m), quirks.NICs(m.Inventory)
	b := build{
		processors: strconv.Itoa(inv.CPU.Sockets) + " × " + cmp.Or(inv.CPU.Model, "CPU") + " with " + plain.Count(inv.CPU.Cores, "core"),
		memory:     stockOf(h, MemorySize(h.MemoryBytes)+" of memory", filter.KindDIMM),
		disks:      stockOf(h, "no disk", filter.KindNVMe, filter.KindSSD, filter.KindHDD),
		cards:      stock{count: len(cards), text: plain.Count(len(cards), "network port")},
		gpus:       stockOfGPUs(h.GPUs),
	}
	traits := []trait{{"processors", b.processors}, {"memory", b.memory.text}, {"disks", b.disks.text}, {"cards", b.cards.text}, {"gpus", b.gpus.text}}
	if m.Readings != nil { // at the time of a report, links may still be coming up
		traits = append(traits, trait{"links", stockOf(h, "no link", filter.KindLink).text})
	}
	if inv.CPU.Cores > 0 {
		traits = append(traits, trait{"threads", plain.Count(inv.CPU.Threads/inv.CPU.Cores, "thread") + " per core"})
	}
	var settings versions
	settings.add("CPU model", inv.CPU.Name) // no part of the build, since released agents give none
	settings.add("BIOS", inv.Firmware.Version)
	if inv.BMC != nil {
		settings.add("BMC firmware", inv.BMC.Firmware)
	}
	for _, dimm := range quirks.Modules(inv.Memory) {
		if dimm.SpeedMTs > 0 {
			settings.add("DIMMs at", strconv.Itoa(dimm.SpeedMTs)+" MT/s")
		}
	}
	for _, d := range fixedDisks(inv) {
		settings.add(strings.TrimSpace(d.Model+" disks with firmware"), d.Firmware)
	}
	for _, nic := range cards {
		settings.add(strings.TrimSpace(nic.Driver+" NICs with firmware"), nic.Firmware)
	}
	return b, append(traits, settings.traits()...)
}

var partNouns = map[string]string{filter.KindDIMM: "DIMM", filter.KindNVMe: "NVMe disk", filter.KindSSD: "SSD", filter.KindHDD: "hard disk", filter.KindLink: "link"}

// stockOf words the parts of some kinds: "2 NVMe disks of 960 GB and 1 SSD of 480 GB".
func stockOf(h *filter.Hardware, none string, kinds ...string) (s stock) {
	var texts []string
	for _, p := range h.Parts {
		if slices.Contains(kinds, p.Kind) {
			s.count += p.Count
			s.kinds += p.Kind + ofSize(p)
			texts = append(texts, plain.Count(p.Count, partNouns[p.Kind])+ofSize(p))
		}
	}
	s.text = cmp.Or(strings.Join(texts, " and "), none)
	return s
}

// stockOfGPUs words them: "8 GPUs of type NVIDIA 10de:2330".
func stockOfGPUs(kinds []filter.GPUs) (s stock) {
	var texts []string
	for _, g := range kinds {
		s.count += g.Count
		s.kinds += g.ID
		texts = append(texts, plain.Count(g.Count, "GPU")+" of type "+g.Name())
	}
	s.text = cmp.Or(strings.Join(texts, " and "), "no GPU")
	return s
}

func ofSize(p filter.HardwareParts) string {
	switch {
	case p.Size == 0:
		return ""
	case p.Kind == filter.KindDIMM:
		return " of " + MemorySize(p.Size)
	case p.Kind == filter.KindLink:
		return " of " + Speed(int(p.Size))
	}
	return " of " + plain.Bytes(p.Size)
}

// versions collects the values that a machine's parts have for each topic.
type versions []trait

func (v *versions) add(topic, value string) {
	if t := (trait{topic, value}); value != "" && !slices.Contains(*v, t) {
		*v = append(*v, t)
	}
}

// traits has one trait for each topic: "BIOS 2.1", or "DIMMs at 2933 MT/s and 3200 MT/s".
func (v versions) traits() (traits []trait) {
	slices.SortFunc(v, func(a, b trait) int { return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.text, b.text)) })
	for i, t := range v {
		if i > 0 && v[i-1].topic == t.topic {
			traits[len(traits)-1].text += " and " + t.text
		} else {
			traits = append(traits, trait{t.topic, t.topic + " " + t.text})
		}
	}
	return traits
}
