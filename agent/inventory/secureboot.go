package inventory

import (
	"slices"
	"strconv"

	"github.com/lpmos/lpmos/agent/efikeys"
	"github.com/lpmos/lpmos/agent/wire"
)

// The namespaces of the variables in which firmware and shim keep their signature databases.
const (
	firmwareGUID = "-d719b2cb-3d3a-4596-a3bc-dad00e67656f"
	shimGUID     = "-605dab50-e046-4300-abb6-3dd810dd8b23"
)

const (
	maxBootKeys     = 32
	maxKeyListBytes = 128 << 10
)

// bootKeys returns the names of the signers that the firmware or shim trusts on this machine.
func (m machine) bootKeys() (names []string) {
	for _, key := range append(m.keyList("db", firmwareGUID).Keys, m.keyList("MokListRT", shimGUID).Keys...) {
		if key.Name != "" {
			names = append(names, key.Name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), maxBootKeys)]
}

// secureBootKeys returns nil if Secure Boot is off or db has no usable entry, as in an anonymized recording.
func (m machine) secureBootKeys() *wire.SecureBootKeys {
	if !m.secureBoot() {
		return nil
	}
	keys := &wire.SecureBootKeys{
		DB:   m.keyList("db", firmwareGUID),
		DBX:  m.keyList("dbx", firmwareGUID),
		MOK:  m.keyList("MokListRT", shimGUID),
		MOKX: m.keyList("MokListXRT", shimGUID),
	}
	for _, list := range keys.Lists() {
		list.Limit()
	}
	hasKey := func(k wire.BootKey) bool { return k.Key != nil }
	if len(keys.DB.Hashes) == 0 && !slices.ContainsFunc(keys.DB.Keys, hasKey) {
		return nil
	}
	return keys
}

// keyList reads a signature database. shim continues a long one in the variables NAME1, NAME2 and so on.
func (m machine) keyList(name, guid string) wire.KeyList {
	const folder, attributeBytes = "sys/firmware/efi/efivars/", 4
	var data []byte
	file := folder + name + guid
	for part := 1; len(data) < maxKeyListBytes; part++ {
		variable := m.bytes(file, maxKeyListBytes)
		if len(variable) <= attributeBytes {
			break
		}
		data = append(data, variable[attributeBytes:]...)
		file = folder + name + strconv.Itoa(part) + guid
	}
	list := efikeys.Parse(data)
	if m.exists(file) { // it is unreadable, or over the limit
		list.Incomplete = true
	}
	return list
}
