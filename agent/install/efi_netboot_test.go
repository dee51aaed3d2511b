package install

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// firmwareEntry encodes an active boot entry, given its device path in hex.
func firmwareEntry(t *testing.T, name, nodes string) []byte {
	t.Helper()
	path, err := hex.DecodeString(nodes + "7fff0400")
	must(t, err)
	return slices.Concat(binary.LittleEndian.AppendUint16([]byte{1, 0, 0, 0}, uint16(len(path))), ucs2(name), path)
}

func entryList(numbers ...uint16) (list []byte) {
	for _, n := range numbers {
		list = binary.LittleEndian.AppendUint16(list, n)
	}
	return list
}

func TestAnInstallKeepsVendorNetworkEntriesFirst(t *testing.T) {
	t.Parallel()
	const vendor = "01041400" + "0123456789abcdef0123456789abcd" // a GUID without its last byte
	const ours, nic, unnamed, hardDisk, copied, temporary, sata, partition, nicByPCI, invalid, missing = 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10
	const amiNetwork, amiRemovable, legacyDisk, optionROM = 11, 12, 13, 14
	bbs := func(deviceType string) string { return "05010900" + deviceType + "00000000" }
	entries := map[uint16][]byte{
		ours:      loadOption(entryName, testESP, usualLoader()),
		nic:       firmwareEntry(t, "Embedded NIC 1 Port 1", vendor+"01"),
		unnamed:   firmwareEntry(t, "Slot 2", vendor+"02"),
		hardDisk:  firmwareEntry(t, "Hard Disk", vendor+"03"),
		copied:    firmwareEntry(t, "Once", vendor+"02"),
		temporary: netOption(),
		sata:      firmwareEntry(t, "Network tools", "03120a00"+"0000ffff0000"),
		partition: loadOption("iPXE", testESP, usualLoader()),
		nicByPCI:  firmwareEntry(t, "Slot 3", "010106000003"),
		invalid:   {1, 2, 3},

		amiNetwork:   firmwareEntry(t, "UEFI:Network Device", bbs("83")),
		amiRemovable: firmwareEntry(t, "UEFI:Removable Device", bbs("82")),
		legacyDisk:   firmwareEntry(t, "Hard Drive", bbs("02")),
		optionROM:    firmwareEntry(t, "Slot 4", bbs("80")),
	}
	type list = []uint16
	src := newSource(t, gptImage(t, 17*mib), 512)
	for _, c := range []struct {
		name                 string
		order, current, want list
		withoutPXE           bool
	}{
		{"first install", list{unnamed, hardDisk}, list{unnamed}, list{unnamed, ours, hardDisk}, false},
		{"only a PCI address", list{nicByPCI, sata}, list{nicByPCI}, list{nicByPCI, ours, sata}, false},
		{"repair", list{ours, hardDisk, unnamed}, list{unnamed}, list{unnamed, ours, hardDisk}, false},
		{"override by a copy", list{ours, hardDisk, unnamed}, list{copied}, list{unnamed, ours, hardDisk}, false},
		{"override by a new entry", list{ours, nic, hardDisk}, list{temporary}, list{temporary, nic, ours, hardDisk}, false},
		{"override by a deleted entry", list{ours, nic, hardDisk}, list{missing}, list{nic, ours, hardDisk}, false},
		{"no BootCurrent", list{ours, nic, hardDisk}, nil, list{nic, ours, hardDisk}, false},
		{"no BootCurrent, disks first", list{sata, hardDisk, nic}, nil, list{ours, sata, hardDisk, nic}, false},
		{"an invalid entry", list{invalid, hardDisk}, list{invalid}, list{ours, invalid, hardDisk}, false},
		{"iPXE on a whole disk", list{sata, hardDisk}, list{sata}, list{ours, sata, hardDisk}, false},
		{"iPXE on a partition", list{partition}, list{partition}, list{ours, partition}, false},
		{"AMI", list{ours, amiRemovable, amiNetwork}, list{amiNetwork}, list{amiNetwork, ours, amiRemovable}, false},
		{"AMI, no BootCurrent", list{amiNetwork, legacyDisk}, nil, list{amiNetwork, ours, legacyDisk}, false},
		{"AMI, over SSH", list{amiNetwork, partition}, list{partition}, list{amiNetwork, ours, partition}, true},
		{"AMI, iPXE on a stick", list{amiRemovable}, list{amiRemovable}, list{ours, amiRemovable}, false},
		{"iPXE on a legacy disk", list{legacyDisk}, list{legacyDisk}, list{ours, legacyDisk}, false},
		{"an unknown BBS type", list{optionROM, legacyDisk}, list{optionROM}, list{optionROM, ours, legacyDisk}, false},
		{"SSH or a boot ISO", list{hardDisk, unnamed}, list{hardDisk}, list{ours, hardDisk, unnamed}, true},
	} {
		dir := t.TempDir()
		for n, entry := range entries {
			must(t, writeVar(dir, entryVar(n), entry))
		}
		must(t, writeVar(dir, "BootOrder", entryList(c.order...)))
		if c.current != nil {
			must(t, writeVar(dir, "BootCurrent", entryList(c.current...)))
		}
		options := func(o *Options) { o.EFIVars, o.WithoutPXE = dir, c.withoutPXE }
		must(t, installTo(t.Context(), grantFor(src.man, 32*mib, wire.Contents{}), src, newMemDisk(32*mib, 512), options))
		got, err := readVar(dir, "BootOrder")
		must(t, err)
		if want := entryList(c.want...); !slices.Equal(got, want) {
			t.Errorf("%s: BootOrder is % x, want % x", c.name, got, want)
		}
	}
}
