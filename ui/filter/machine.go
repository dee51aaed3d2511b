package filter

import (
	"maps"
	"slices"
)

// Machine is what a filter sees of a machine and its task.
type Machine struct {
	ID, Name, Region, State   string
	Serial, UUID, PairingCode string
	MACs                      []string // as 52:54:00:12:34:56
	Addresses                 []string // without prefix length
	Vendor, Product, Firmware string
	BIOSVersion, BMCVersion   string
	Disks                     []string // serials and models
	WWNs                      []string
	Image, Task, Batch        string
	Power                     string // on, off or unknown
	Labels                    map[string]string
	Pool, PoolState, Holder   string
	HolderType                string // user or group
	Note, OutOfService        string
	Health                    string    // good, bad or unknown
	Storage                   string    // the state of its arrays and data disks, if it has any
	Hardware                  *Hardware // nil until it has reported

	NeedsYou, Stalled, Protected, Unseen bool
	OldImage, Drifted, Encrypted, Booted bool
}

// field is something that a term can name.
type field struct {
	name    string
	values  func(*Machine) []string
	choices []string // if set, any other value is a mistake
	whole   bool     // field:text compares like field=text
	bare    int      // the length from which a bare word is looked for here; 0 for never
	noLabel bool     // a label of its name does not count
	// later are further values, which bare words skip so that they select what they always have.
	later func(*Machine) []string
}

// opaque keeps a short word such as "db" from matching random identifiers.
const opaque = 4

var states = []string{"expected", "discovered", "waiting", "queued", "erasing", "installing", "installed", "erased", "failed", "lost"}

var fields = []field{
	{name: "name", bare: 1, values: func(m *Machine) []string { return []string{m.Name} }},
	{name: "state", bare: opaque, whole: true, choices: states, values: func(m *Machine) []string { return []string{m.State} }},
	{name: "label", bare: 1, values: labels},
	{name: "serial", bare: opaque, values: func(m *Machine) []string { return []string{m.Serial} }},
	{name: "mac", bare: opaque, values: func(m *Machine) []string { return m.MACs }},
	{name: "ip", bare: 1, values: func(m *Machine) []string { return m.Addresses }},
	{name: "address", values: func(m *Machine) []string { return m.Addresses }},
	{name: "disk", bare: opaque, values: func(m *Machine) []string { return m.Disks }},
	{name: "image", bare: 1, values: func(m *Machine) []string { return []string{m.Image} }},
	{name: "vendor", bare: 1, values: func(m *Machine) []string { return []string{m.Vendor, m.Product} }},
	{name: "firmware", bare: opaque, whole: true, choices: []string{"bios", "uefi"}, values: func(m *Machine) []string { return []string{m.Firmware} }},
	{name: "power", whole: true, choices: []string{"on", "off", "unknown"}, values: func(m *Machine) []string { return []string{m.Power} }},
	{name: "note", bare: 1, values: func(m *Machine) []string { return []string{m.Note, m.OutOfService} }},
	{name: "code", bare: opaque, values: func(m *Machine) []string { return []string{m.PairingCode} }},
	{name: "uuid", bare: opaque, values: func(m *Machine) []string { return []string{m.UUID} }},
	{name: "id", bare: opaque, values: func(m *Machine) []string { return []string{m.ID} }},
	{name: "task", bare: opaque, whole: true, values: func(m *Machine) []string { return []string{m.Task} }},
	{name: "batch", whole: true, values: func(m *Machine) []string { return []string{m.Batch} }},
	{name: "region", whole: true, values: func(m *Machine) []string { return []string{m.Region} }},
	{name: "needs", whole: true, choices: []string{"you"}, values: func(m *Machine) []string { return []string{flag(m.NeedsYou, "you")} }},
	{name: "is", bare: opaque, whole: true, choices: []string{"stalled", "protected", "out-of-service", "unseen", "degraded", "rebuilding", "unreported", "free", "held", "returning", "old-image", "drifted", "encrypted", "booted"},
		values: flags, later: laterFlags},
}

// hardwareFields are the fields about hardware that hold text. Those with numbers are the quantities.
var hardwareFields = []field{
	{name: "health", noLabel: true, whole: true, choices: []string{"good", "bad", "unknown"}, values: func(m *Machine) []string { return []string{m.Health} }},
	{name: "switch", noLabel: true, whole: true, values: switches},
	{name: "port", noLabel: true, whole: true, values: switchPorts},
	{name: "gpu", noLabel: true, whole: true, values: gpuNames},
	{name: "arch", noLabel: true, whole: true, choices: []string{"amd64", "arm64"}, values: arch},
	// These are as late as those, and so yield to labels in the same way.
	{name: "pool", noLabel: true, whole: true, values: func(m *Machine) []string { return []string{m.Pool} }},
	{name: "holder", noLabel: true, whole: true, values: func(m *Machine) []string { return []string{m.Holder} }},
	{name: "holdertype", noLabel: true, whole: true, choices: []string{"user", "group"},
		values: func(m *Machine) []string { return []string{m.HolderType} }},
	{name: "biosversion", noLabel: true, values: func(m *Machine) []string { return []string{m.BIOSVersion} }},
	{name: "bmcversion", noLabel: true, values: func(m *Machine) []string { return []string{m.BMCVersion} }},
}

var allFields = slices.Concat(fields, hardwareFields)

// fieldNamed returns the zero field if there is none.
func fieldNamed(name string) field {
	for _, f := range allFields {
		if f.name == name {
			return f
		}
	}
	return field{}
}

func fieldNames() (names []string) {
	for _, f := range allFields {
		names = append(names, f.name)
	}
	return append(names, slices.Sorted(maps.Keys(quantities))...)
}

func labels(m *Machine) (out []string) {
	for key, value := range m.Labels {
		out = append(out, key+"="+value)
	}
	return out
}

func flags(m *Machine) []string {
	return []string{flag(m.Stalled, "stalled"), flag(m.Protected, "protected"), flag(m.OutOfService != "", "out-of-service"), flag(m.Unseen, "unseen"),
		flag(m.Storage != "planned" && m.Storage != "whole", m.Storage), flag(m.PoolState != "unavailable", m.PoolState)}
}

func laterFlags(m *Machine) []string {
	return []string{flag(m.OldImage, "old-image"), flag(m.Drifted, "drifted"), flag(m.Encrypted, "encrypted"), flag(m.Booted, "booted")}
}

func flag(set bool, name string) string {
	if set {
		return name
	}
	return ""
}
