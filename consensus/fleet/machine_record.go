package fleet

import (
	"reflect"
	"slices"
	"strings"
)

// MaxLabels is how many labels a machine can have.
const MaxLabels = maxLabels

// Record is what people say about a machine, as opposed to what its agent reports.
type Record struct {
	Labels       map[string]string `json:"labels,omitempty"`
	Note         string            `json:"note,omitempty"`
	OutOfService string            `json:"out_of_service,omitempty"` // the reason
	Address      string            `json:"address,omitempty"`        // 10.0.0.5, or 10.0.0.5/24
	Gateway      string            `json:"gateway,omitempty"`
	DNS          []string          `json:"dns,omitempty"`
	Disk         string            `json:"disk,omitempty"`     // as in Settings; it overrides a preset's
	Preset       string            `json:"preset,omitempty"`   // what a reinstall uses
	BootsBy      string            `json:"boots_by,omitempty"` // empty means by the network
	Address6     string            `json:"address6,omitempty"` // 2001:db8::5, or 2001:db8::5/64
	Gateway6     string            `json:"gateway6,omitempty"`
	// Bootloader is what a network boot loads first. If it is empty or "auto", LPMOS finds one that works.
	Bootloader string `json:"bootloader,omitempty"`
	// Region is the region that somebody has set. Machine.RegionID is the one that applies.
	Region string `json:"region,omitempty"`
	// OtherAddresses are those of its further cards, by MAC.
	OtherAddresses map[string]string `json:"other_addresses,omitempty"`
	// WaitingAddresses are like OtherAddresses, but DHCP does not serve them yet.
	WaitingAddresses map[string]string `json:"waiting_addresses,omitempty"`
	// BondMACs lists the NICs that share an address: "MAC MAC", or "MAC MAC; MAC MAC" for two bonds.
	BondMACs string `json:"bond_macs,omitempty"`
	// DHCP are its own DHCP options, as the flag --reservations writes them: mtu → 9000.
	DHCP map[string]string `json:"dhcp,omitempty"`
	// Reserved is what the reservations of nodes have added, by MAC.
	Reserved map[string]Reserved `json:"reserved,omitempty"`
}

// IP is the address without its prefix length.
func (r Record) IP() string {
	ip, _, _ := strings.Cut(r.Address, "/")
	return ip
}

// RecordFields are the fields of a record that hold one text, in the order of exports. The rules, the API,
// host lists, sites, flags and the page all go by this table.
var RecordFields = []RecordField{
	{Key: "address", Name: "Address", Title: "Address", Help: "static IP address, such as 10.0.0.5 or 10.0.0.5/24"},
	{Key: "gateway", Name: "Gateway", Title: "Gateway", Help: "default gateway, for presets with --static"},
	{Key: "disk", Name: "Disk", Title: "Disk", Help: "OS disk, as a serial number, WWN, path or `rule`; overrides the preset"},
	{Key: "preset", Name: "Preset", Title: "Preset", Help: "`name` of the preset that lpmos reinstall uses for this machine", Level: LevelConsent},
	{Key: "note", Name: "Note", Title: "Note", Help: "free-form note", limit: maxNote},
	{Key: "out_of_service", Name: "OutOfService", Title: "Out of service", Help: "block installs on this machine and record the `reason`"},
	{Key: "bmc", Name: "BMC", Title: "BMC", Help: "BMC `address` (admins only)", OfBMC: true},
	{Key: "bmc_user", Name: "BMCUser", Title: "BMC user", Help: "BMC user `name`", OfBMC: true},
	{Key: "boots_by", Name: "BootsBy", Title: "Boots by", Help: "boot `method`: network, virtual-media (the BMC mounts a boot ISO), or disk (like network, but boots the agent only on request)",
		Choices: []string{"network", "virtual-media", bootsByDisk}, Level: LevelPlans},
	{Key: "address6", Name: "Address6", Title: "IPv6 address", Help: "IPv6 `address` for presets with --ipv6, such as 2001:db8::5/64", Level: LevelPlans},
	{Key: "gateway6", Name: "Gateway6", Title: "IPv6 gateway", Help: "IPv6 gateway `address`, for presets with --ipv6", Level: LevelPlans},
	{Key: "region", Name: "Region", Title: "Region", Help: "region `name`; if empty, the region is derived from the IP address", Level: LevelHosts, limit: maxRegion},
	{Key: "bond_macs", Name: "BondMACs", Title: "Bonded NICs", Level: LevelHosts, limit: maxBondText,
		Help: "`MACs` of NICs that share one DHCP address, separated by commas; a semicolon starts another bond"},
	{Key: "bootloader", Name: "Bootloader", Title: "Bootloader", Level: LevelVerified,
		Help:    "`bootloader` for network boots: auto, ipxe, ipxe-2019, ipxe-drivers or shim; overrides uefi_loader",
		Choices: []string{"auto", "ipxe", "ipxe-2019", "ipxe-drivers", BootloaderShim}},
}

// RecordField describes one of RecordFields.
type RecordField struct {
	Key     string   // in JSON, YAML and CSV, and with dashes as a flag
	Name    string   // in every struct that holds a record or an edit of one
	Title   string   // on the page
	Help    string   // of its flag
	Choices []string // none if any text will do
	Level   int      // from which the rules store it
	OfBMC   bool     // so only admins set and see it

	limit int // in bytes; 0 for maxRecordText
}

// FurtherRecordFields have no place of their own in the audit, in machine show or on the page. They follow the others.
func FurtherRecordFields() []RecordField { return furtherRecordFields }

var furtherRecordFields = slices.DeleteFunc(slices.Clone(RecordFields), func(f RecordField) bool { return f.Level <= LevelConsent })

// RecordFieldOf finds a field by its key.
func RecordFieldOf(key string) (f RecordField, found bool) {
	i := slices.IndexFunc(RecordFields, func(f RecordField) bool { return f.Key == key })
	if i < 0 {
		return f, false
	}
	return RecordFields[i], true
}

// Choice returns the choice that a text means, such as virtual-media for "Virtual Media", or else the text.
func (f RecordField) Choice(text string) string {
	for _, choice := range f.Choices {
		if strings.EqualFold(withoutSeparators.Replace(text), withoutSeparators.Replace(choice)) {
			return choice
		}
	}
	return text
}

var withoutSeparators = strings.NewReplacer(" ", "", "-", "", "_", "")

// Get returns the field's text. holder points to a struct with a record, such as a Machine or a host of a list.
func (f RecordField) Get(holder any) string { return *f.in(holder).Addr().Interface().(*string) }

// Set is the opposite of Get.
func (f RecordField) Set(holder any, text string) { f.in(holder).SetString(text) }

// Given returns the text that an edit gives the field, or nil if it leaves the field alone. edit points to
// a MachineEdit, or to its like in the API.
func (f RecordField) Given(edit any) *string { return f.in(edit).Interface().(*string) }

// Give is the opposite of Given.
func (f RecordField) Give(edit any, text *string) { f.in(edit).Set(reflect.ValueOf(text)) }

func (f RecordField) in(holder any) reflect.Value {
	m, isMachine := holder.(*Machine)
	if isMachine && !f.OfBMC {
		holder = &m.Record // reflect is many times slower at finding a field of an embedded struct
	}
	return reflect.ValueOf(holder).Elem().FieldByName(f.Name)
}

const bootsByDisk = "disk"

// IsAdopted reports whether the machine has never reported, and its record says that it runs a system of its own.
func (m *Machine) IsAdopted() bool { return m.Expected() && m.BootsBy == bootsByDisk }
