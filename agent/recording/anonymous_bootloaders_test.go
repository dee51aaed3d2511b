package recording_test

import (
	"reflect"
	"testing"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/recording/recordingtest"
	"github.com/lpmos/lpmos/agent/sbat"
	"github.com/lpmos/lpmos/agent/sbat/sbattest"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestARecordingKeepsRevokedBootloadersButNotTheirOwner(t *testing.T) {
	t.Parallel()
	const attributes, machineID = "\x06\x00\x00\x00", "5d1c0a77e3b94f02a8c6d41be9f07733"
	m := recordingtest.New(t)
	m.Write("sys/firmware/efi/efivars", "SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c", attributes+"\x01",
		sbat.Variable, attributes+sbattest.Level+"grub.proxmox,2\n")
	m.SATA("sda", m.PCI("0000:00:17.0", "8086:a182", "010601", "ahci"),
		&recordingtest.Disk{Model: "EXAMPLE SSD", Serial: "S45PNC0T612873", Sectors: 937703088})
	m.Contents["sda"] = inventory.Stored{Bootloaders: []inventory.Bootloader{
		{Path: "EFI/debian/grubx64.efi", SBAT: sbat.Parse([]byte("grub,4"))},
		{Path: "EFI/zyxqorp/grubx64.efi", SBAT: sbat.Parse([]byte("grub,5\ngrub.moonbase,1\ngrub.proxmox,1"))},
		{Path: "EFI/Linux/" + machineID + "-6.1.efi", SBAT: sbat.Parse([]byte("systemd-stub,1"))},
	}}
	file, err := recording.Take(t.Context(), m.Recorded()).Anonymous(recording.Private{})
	r := parse(t, file, err)
	for _, private := range []string{"zyxqorp", "moonbase", machineID} {
		if holds(file, private) {
			t.Errorf("%s is in the file", private)
		}
	}

	replayed, _ := r.Replay()
	got := replayed.Disks[0].RevokedBootloaders
	want := wire.RevokedBootloader{Path: "EFI/debian/grubx64.efi", Component: "grub", Generation: 4, Required: 5}
	if len(got) != 2 || got[0] != want || replayed.SBATLevel.Date != "2025021800" {
		t.Errorf("the replay has %+v at level %+v, want %+v and one more", got, replayed.SBATLevel, want)
	}
	if recorded := r.Inventory.Disks[0].RevokedBootloaders; !reflect.DeepEqual(got, recorded) {
		t.Errorf("the replay has %+v, want what was recorded: %+v", got, recorded)
	}
}

func TestARecordingHasNoSecureBootKeys(t *testing.T) {
	t.Parallel()
	m := recordingtest.New(t)
	m.Write("sys/firmware/efi/efivars", "SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c", "\x06\x00\x00\x00\x01",
		"db-d719b2cb-3d3a-4596-a3bc-dad00e67656f", ownersKey(t))
	taken := recording.Take(t.Context(), m.Recorded())
	if taken.Inventory.SecureBootKeys == nil {
		t.Fatal("the machine reports no keys")
	}
	file, err := taken.Anonymous(recording.Private{})
	r := parse(t, file, err)
	replayed, _ := r.Replay()
	if r.Inventory.SecureBootKeys != nil || replayed.SecureBootKeys != nil {
		t.Errorf("got %+v, and %+v in the replay, want no keys", r.Inventory.SecureBootKeys, replayed.SecureBootKeys)
	}
}
