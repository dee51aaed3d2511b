package recording_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/recording/recordingtest"
	"github.com/lpmos/lpmos/agent/wire"
)

// planted is all that identifies the machine of plantedMachine. Hex is also looked for as bytes.
var planted = []string{
	"7XK4Q93", "BKRTWPZ", "PSU55Q1977", "oem-77ab31", "b7c04f513933", "36b1c9e7", "S45PNC0T612873", "ZL2KQ8RW", "diskb", "WFK3HB7T0000", "PHLJ912301AB",
	"5002538e41c7d2a9", "5000c500b3e91f47", "5000c500c81d77e3", "500056b3a1f2e4ff", "b49691d3a7c4", "b49691d3a7c5", "8e17c2aa93f1", "d08e79c4b1a6",
	"3c2c30e8f59b", "10.84.213.57", "192.168.117.204", "172.22.190.14", "2001:db8:77a1", "leaf-fra3-r12", "zyxqorp", "billing", "payroll", "moonbase",
	"9f3c1a7e52d4", "01JXK3V9W2M8", "KB99120344", "d1e2f3a4b5c6", "6f1d77c2",
}

func tlv(kind int, value string) string {
	return string([]byte{byte(kind << 1), byte(len(value))}) + value
}

func ownersKey(t testing.TB) string {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(7), Subject: pkix.Name{CommonName: "moonbase signing key", Organization: []string{"Zyxqorp"}}}
	der, err := x509.CreateCertificate(nil, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	list := []byte("\x07\x00\x00\x00\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72")
	for _, size := range []int{28 + 16 + len(der), 0, 16 + len(der)} {
		list = binary.LittleEndian.AppendUint32(list, uint32(size))
	}
	return string(list) + strings.Repeat("o", 16) + string(der)
}

func plantedMachine(t testing.TB) recording.Machine {
	m := recordingtest.New(t)
	m.SMBIOS("7XK4Q93", "\x44\x45\x4c\x4c\x58\x00\x4b\x10\x80\x34\xb7\xc0\x4f\x51\x39\x33", "36B1C9E7",
		recordingtest.Structure(2, 15, map[int]string{7: "\x01"}, "To be filled by O.E.M."),
		recordingtest.Structure(3, 9, map[int]string{7: "\x01\x02"}, "7XK4Q93", "BKRTWPZ"),
		recordingtest.Structure(39, 22, map[int]string{8: "\x01"}, "PSU55Q1977"),
		recordingtest.Structure(209, 12, map[int]string{4: "\xd1\xe2\xf3\xa4\xb5\xc6"}, "oem-77ab31"))
	m.Write("sys/firmware/efi/efivars", "MokListRT-605dab50-e046-4300-abb6-3dd810dd8b23", ownersKey(t))

	ahci := m.PCI("0000:00:17.0", "8086:a182", "010601", "ahci")
	m.SATA("sda", ahci, &recordingtest.Disk{Model: "EXAMPLE SSD 480", Serial: "S45PNC0T612873", WWN: "5002538e41c7d2a9", Sectors: 937703088, PercentUsed: 12})
	hiding := erasetest.New(1 << 20)
	hiding.Hidden.HPA = 4096
	m.SATA("sdb", ahci, &recordingtest.Disk{Disk: hiding, Model: "EXAMPLE HDD", Serial: "ZL2KQ8RW", WWN: "5000c500b3e91f47", Sectors: 937703088, Rotational: true})
	sas := m.PCI("0000:18:00.0", "1000:00ac", "010700", "mpt3sas")
	m.SCSI("sdc", sas+"/host9/port-9:0/end_device-9:0/target9:0:0", "9:0:0:0", "EXAMPLE",
		&recordingtest.Disk{Model: "SAS 1200", Serial: "WFK3HB7T0000", WWN: "5000c500c81d77e3", Sectors: 2344225968, Rotational: true})
	m.Write("sys/class/sas_device/end_device-9:0", "sas_address", "0x5000c500c81d77e1\n", "bay_identifier", "3\n", "enclosure_identifier", "0x500056b3a1f2e4ff\n")
	m.NVMe("nvme0", m.PCI("0000:5e:00.0", "144d:a808", "010802", "nvme"), &recordingtest.Disk{Model: "Example NVMe", Serial: "diskb", Sectors: 1875385008})
	m.NVMe("nvme1", m.PCI("0000:5f:00.0", "144d:a808", "010802", "nvme"), &recordingtest.Disk{Model: "Example NVMe", Serial: "PHLJ912301AB"})
	m.Contents["sda"] = inventory.Stored{
		Contents: wire.Contents{Table: "gpt", OS: "Debian 12", Marker: &wire.Marker{MachineID: "01JXK3V9W2M8N4P6Q7R5S3T1VA"}, Partitions: []wire.Partition{
			{Number: 1, Filesystem: "vfat", FSLabel: "CIDATA"}, {Number: 2, Filesystem: "ext4", Label: "payroll", FSLabel: wire.DataPrefix + "billing"}}},
		UUIDs:  []wire.VolumeUUIDs{{Partition: 1, UUID: "6f1d-77c2"}, {Partition: 2, UUID: "0b7e44c1-93aa-4f02-8d61-9f3c1a7e52d4"}},
		Arrays: []wire.ArrayPart{{Kind: "lvm2", Array: "billing", Member: "1"}},
	}

	m.Interface("eth0", m.PCI("0000:3b:00.0", "8086:159b", "020000", "ice"), "b4:96:91:d3:a7:c4")
	m.Interface("enxb49691d3a7c5", m.PCI("0000:3b:00.1", "8086:159b", "020000", "ice"), "b4:96:91:d3:a7:c5")
	m.USBCard("usb0", m.PCI("0000:00:14.0", "8086:a1af", "0c0330", "xhci_hcd"), "8e:17:c2:aa:93:f1")
	m.Cards["eth0"] = inventory.Card{Firmware: "4.20", IP: "10.84.213.57"}
	m.BMCAddress, m.BMCMAC = "\xc0\xa8\x75\xcc", "\xd0\x8e\x79\xc4\xb1\xa6"
	const switchMAC = "\x3c\x2c\x30\xe8\xf5\x9b"
	m.LLDP["eth0"] = []byte("\x01\x80\xc2\x00\x00\x0e" + switchMAC + "\x88\xcc" + tlv(1, "\x04"+switchMAC) + tlv(2, "\x05Ethernet1/7") + tlv(3, "\x00\x78") +
		tlv(4, "to billing db") + tlv(5, "leaf-fra3-r12.zyxqorp.example") + tlv(8, "\x05\x01\xac\x16\xbe\x0e\x02\x00\x00\x00\x01\x00") +
		tlv(127, "\x00\x80\xc2\x01\x00\x2a") + tlv(127, "\x00\x80\xc2\x03\x00\x2a\x07payroll") + "\x00\x00")
	m.KernelLog = []string{
		"[    1.100] ice 0000:3b:00.0 eth0: MAC B4-96-91-D3-A7-C4, firmware 4.20",
		"[    1.200] usb 1-2: SerialNumber: KB99120344",
		"[    1.300] mpt3sas_cm0: handle(0x9), sas_addr(0x5000c500c81d77e3), enclosure logical id (0x500056b3a1f2e4ff)",
		"[    1.400] eth0: duplicate address 2001:db8:77a1::5 used by d1:e2:f3:a4:b5:c6 on moonbase, from 10.84.213.57.",
		"[    1.450] Linux version 6.12.1 (a@zyxqorp) mask 0x0000ffffffffffff, NQN \"nqn.2020-01.example:payroll\"",
		"[    1.500] nvme0: serial diskb; mem 0x0000000000100000",
	}
	recorded := m.Recorded()
	recorded.BootMAC = "b4:96:91:d3:a7:c4"
	recorded.Private = recording.Private{Names: []string{"moonbase"}, Secrets: []string{"CLAIM-4f9a77d0"}}
	recorded.Failure = &recording.Failure{Error: `disk ZL2KQ8RW failed: Get "https://boot.zyxqorp.example:8443/x"`}
	return recorded
}

func parse(t testing.TB, file []byte, err error) *recording.Recording {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	r, err := recording.Parse(file)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func asJSON(v ...any) string {
	text, _ := json.MarshalIndent(v, "", " ")
	return string(text)
}

func wantSame(t *testing.T, what, got, want string) {
	t.Helper()
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			t.Fatalf("%s has %s, and not %s", what, gotLines[i], wantLines[i])
		}
	}
}

// decoded returns all text of a file, with its escapes undone.
func decoded(file []byte) (all []byte) {
	for decoder := json.NewDecoder(bytes.NewReader(file)); ; {
		token, err := decoder.Token()
		if err != nil {
			return all
		}
		var data recording.Data
		if text, ok := token.(string); ok && data.UnmarshalText([]byte(text)) == nil {
			all = append(append(all, data...), '\n')
		}
	}
}

func swap(data []byte) []byte {
	out := bytes.Clone(data)
	for i := 0; i+1 < len(out); i += 2 {
		out[i], out[i+1] = out[i+1], out[i]
	}
	return out
}

func holds(file []byte, value string) bool {
	all := decoded(file)
	raw, err := hex.DecodeString(value)
	if addr, notAddress := netip.ParseAddr(value); notAddress == nil {
		raw, err = addr.AsSlice(), nil
	}
	for _, view := range [][]byte{all, swap(all), swap(all[1:])} {
		text := strings.NewReplacer(":", "", "-", "").Replace(strings.ToLower(string(view)))
		bare := strings.NewReplacer(":", "", "-", "").Replace(strings.ToLower(value))
		if strings.Contains(text, bare) || strings.Contains(text, hex.EncodeToString([]byte(value))) || err == nil && bytes.Contains(view, raw) {
			return true
		}
	}
	return false
}

func TestNothingPlantedIsInTheFile(t *testing.T) {
	t.Parallel()
	m := plantedMachine(t)
	taken := recording.Take(t.Context(), m)
	before := asJSON(taken)
	file, err := taken.Anonymous(m.Private)
	r := parse(t, file, err)
	for _, value := range planted {
		if !holds([]byte(before), value) {
			t.Errorf("%s was not planted, or the test cannot find it", value)
		}
		if holds(file, value) {
			t.Errorf("%s is in the file", value)
		}
	}
	wantSame(t, "the original", asJSON(taken), before)
	for _, kept := range []string{"To be filled by O.E.M.", "CIDATA", "Ethernet1/7", "EXAMPLE SSD 480", "Debian 12", "0000:3b:00.0 eth0", "mem 0x0000000000100000"} {
		if !bytes.Contains(file, []byte(kept)) {
			t.Errorf("%q is lost", kept)
		}
	}

	inv := r.Inventory
	if inv.System.Serial != inv.System.ChassisSerial || len(inv.System.Serial) != 7 {
		t.Errorf("equal serial numbers have become %q and %q", inv.System.Serial, inv.System.ChassisSerial)
	}
	if card := inv.NICs[0]; card.Name != "enx"+strings.ReplaceAll(card.MAC, ":", "") || !inv.NICs[1].Boot {
		t.Errorf("the cards are %+v", inv.NICs)
	}
	sda := inv.Disks[slices.IndexFunc(inv.Disks, func(d wire.Disk) bool { return d.Name == "sda" })]
	port, _ := r.Port("sda")
	id, err := diskcmd.IdentifyATA(port)
	if err != nil || id.Serial() != sda.Serial || fmt.Sprintf("naa.%04x%04x%04x%04x", id[108], id[109], id[110], id[111]) != sda.WWN {
		t.Errorf("IDENTIFY DEVICE does not agree with %+v: %v", sda.ID(), err)
	}
	if !strings.Contains(r.KernelLog[3], inv.NICs[1].IP+".") || !strings.Contains(r.Failure.Error, inv.Disks[2].Serial) {
		t.Errorf("other stand-ins are in %q and %q", r.KernelLog[3], r.Failure.Error)
	}
}

// order lists the disks and cards by their identities.
func order(inv wire.Inventory) (names []string) {
	var keys []string
	for i, d := range inv.Disks {
		keys = append(keys, fmt.Sprint("wwn ", d.WWN, "/", d.Serial, "|", i), fmt.Sprint("serial ", d.Serial, "|", i))
	}
	for i, card := range inv.NICs {
		keys = append(keys, fmt.Sprint("mac ", card.MAC, "|", i))
	}
	slices.Sort(keys)
	for _, key := range keys {
		names = append(names, key[strings.Index(key, "|"):])
	}
	return names
}

func TestAReplayConcludesWhatTheAgentDid(t *testing.T) {
	t.Parallel()
	m := plantedMachine(t)
	taken := recording.Take(t.Context(), m)
	if inv := taken.Inventory; len(inv.Disks) != 4 || len(inv.Hidden) != 2 || inv.BMC.IP == "" || len(inv.BootKeys) != 1 || taken.Readings.Ports[1].Neighbour == nil {
		t.Fatalf("the machine is not as it was made: %s", asJSON(inv, taken.Readings))
	}
	if strings.Contains(asJSON(taken), recording.ErrNotAQuestion.Error()) {
		t.Error("the agent sends a command that ReadOnly does not know")
	}
	serials := map[string]bool{}
	for range 20 { // the stand-ins are random
		file, err := taken.Anonymous(m.Private)
		r := parse(t, file, err)
		wantSame(t, "the replay", asJSON(r.Replay()), asJSON(r.Inventory, r.Readings))
		if !slices.Equal(order(r.Inventory), order(taken.Inventory)) {
			t.Fatalf("the order has changed: %s", asJSON(r.Inventory))
		}
		serials[r.Inventory.System.Serial] = true
	}
	if len(serials) < 19 {
		t.Errorf("the stand-ins follow from the original: %v", serials)
	}
}

func TestOrdinaryWordsAsNamesBreakNothing(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"device", "4096", "00000001", "sda", "A", "ATA", "序列号", "1234567890"} {
		m := recordingtest.New(t)
		m.SMBIOS(word, strings.Repeat("\x00", 15)+"\x01", word)
		m.SATA("sda", m.PCI("0000:00:01.0", "8086:a182", "010601", "ahci"), &recordingtest.Disk{Model: "SSD", Serial: word, WWN: "5000000000000001", Sectors: 4096})
		m.PCI("0000:00:02.0", "1000:005d", "010400", "megaraid_sas")
		m.Interface("eth0", m.PCI("0000:00:03.0", "8086:159b", "020000", "ice"), "02:00:00:00:00:01")
		recorded := m.Recorded()
		recorded.Private.Names = []string{word, "storage", "example-processor"}
		file, err := recording.Make(t.Context(), recorded)
		r := parse(t, file, err)
		wantSame(t, "the replay with "+word, asJSON(r.Replay()), asJSON(r.Inventory, r.Readings))
		if d := r.Inventory.Disks[0]; d.PhysicalSector != 4096 || d.Path != "pci-0000:00:01.0-ata-1" || r.Readings.Disks[0].Grade != wire.GradeGood {
			t.Errorf("with %s, the disk is %+v", word, d)
		}
	}
}

func TestTheLastSearchRefusesWhatWasMissed(t *testing.T) {
	t.Parallel()
	for name, hidden := range map[string]string{
		"a secret":          "x claim-4F9A77D0",
		"UTF-16":            "S\x004\x005\x00P\x00N\x00C\x000\x00T\x006\x001\x002\x008\x007\x003\x00",
		"swapped":           "xLZK28QWR",
		"a serial in hex":   "x" + hex.EncodeToString([]byte("7XK4Q93")),
		"a swapped MAC":     "\x96\xb4\xd3\x91\xc4\xa7",
		"a binary address":  "\x0a\x54\xd5\x39",
		"a MAC with spaces": "d0_8e_79_c4_b1_a6",
	} {
		m := plantedMachine(t)
		taken := recording.Take(t.Context(), m)
		taken.Answers.Files["sys/new"] = recording.Data(hidden)
		file, err := taken.Anonymous(m.Private)
		if file != nil || err == nil || !strings.Contains(err.Error(), "failed to redact") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAMachineWithoutAnswersReplaysItsConclusions(t *testing.T) {
	t.Parallel()
	taken := recording.Take(t.Context(), plantedMachine(t))
	file, err := recording.FromConclusions("1", taken.Inventory, taken.Readings)
	inv, readings := parse(t, file, err).Replay()
	if len(inv.Disks) != 4 || readings.Disks[1].Disk != inv.Disks[1].ID() {
		t.Errorf("the replay gives %s", asJSON(inv, readings))
	}
	for _, value := range planted {
		if holds(file, value) {
			t.Errorf("%s is in the file", value)
		}
	}
}

func TestACommandThatWasNotRecordedIsRefused(t *testing.T) {
	t.Parallel()
	port, err := recording.Take(t.Context(), plantedMachine(t)).Port("nvme0n1")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := diskcmd.LogPage(port, 0x06, 512); !errors.Is(err, recording.ErrNotRecorded) {
		t.Errorf("the answer is %v", err)
	}
}

func TestParseSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		`{"lpmos_recording":1`:  "truncated",
		`{"disks":[]}`:          "not a hardware recording",
		`{"lpmos_recording":2}`: "upgrade LPMOS",
		`{"lpmos_recording":1,"answers":{"files":{"a":"%{100}"}}}`:                                      "corrupt",
		`{"lpmos_recording":1,"answers":{"directories":{"a":[""` + strings.Repeat(`,""`, 4096) + `]}}}`: "more than",
		strings.Repeat(" ", recording.MaxBytes+1):                                                       "exceeds the limit",
	} {
		if _, err := recording.Parse([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: %v", file, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	file, err := os.ReadFile("testdata/machines/plain.json")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(file)
	f.Add([]byte(`{"lpmos_recording":1,"answers":{"directories":{"sys/block":["sda"]},"files":{"sys/block/sda/size":"8"},"disks":{"sda":null},"cards":{"a":null},"bmc":[{"command":{"ipmi":"06 01"},"length":-1}]}}`))
	f.Add([]byte(`{"lpmos_recording":1,"answers":{"directories":{"sys/block":["a"]},"files":{"sys/block/a/size":"8"},"links":{"sys/block/a":"../devices/a",
		"sys/devices/a/subsystem":"pci","sys/devices/subsystem":"pci","sys/subsystem":"pci","subsystem":"pci"}}}`))
	f.Fuzz(func(_ *testing.T, file []byte) {
		if r, err := recording.Parse(file); err == nil {
			r.Replay()
		}
	})
}

// FuzzAnswers gives the same bytes to everything that looks for identities.
func FuzzAnswers(f *testing.F) {
	f.Add([]byte("\x00\x83\x00\x0c\x01\x03\x00\x08\x50\x00\xc5\x00\xa1\xb2\xc3\xd4"))
	f.Add([]byte(recordingtest.Structure(1, 27, map[int]string{7: "\x01"}, "AB12345")))
	f.Add([]byte("a@b.cd @ iqn.2020-01.a:b wwn 0x5000c500:0xfa8b41c2 fw 1.2.3.4: a-1.2.3.4.bin cert '"))
	f.Add([]byte("wwn 5 000c50 0fa8b41c2 v1.2.3.4"))
	f.Add([]byte("serial é\xffİ1 ::ffff:10.0.0.1 fe80::1%eth0 nvme.1-6162-63-1 ://a.b 00:11:22:33:44:55:66"))
	f.Add([]byte("123456789012\x88\xcc" + tlv(1, "\x05\x01") + tlv(2, "\x07\x01\x02") + tlv(8, "\x20\x01") + "\xfe\xff"))
	f.Fuzz(func(_ *testing.T, data []byte) {
		a := &recording.Answers{Files: map[string]recording.Data{}, Cards: map[string]*recording.Card{"a": {LLDP: []recording.Data{data}}}}
		for _, name := range []string{"sys/firmware/dmi/tables/DMI", "sys/firmware/efi/efivars/db", "vpd_pg83", "serial", "wwid", "inquiry"} {
			a.Files[name] = data
		}
		_, _ = (&recording.Recording{Answers: a, KernelLog: []string{string(data)}}).Anonymous(recording.Private{Names: []string{string(data)}})
	})
}

func FuzzData(f *testing.F) {
	f.Add(append([]byte("100 %\n\xff\x00a"), make([]byte, 250)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, _ := recording.Data(data).MarshalText()
		var back recording.Data
		if err := back.UnmarshalText(text); err != nil || !bytes.Equal(back, data) {
			t.Errorf("%q comes back as %q: %v", text, back, err)
		}
	})
}

func TestSenseDataIsParsedAnew(t *testing.T) {
	t.Parallel()
	e := recording.Exchange{SCSIStatus: &recording.SCSIStatus{Status: 2, Raw: "\x72\x05\x24\x00\x00\x00\x00\x00", Sense: diskcmd.Sense{Key: 1}}}
	var back recording.Exchange
	text, _ := json.Marshal(e)
	if err := json.Unmarshal(text, &back); err != nil || !reflect.DeepEqual(back, e) || back.Err().Error() != (&diskcmd.SCSIError{Sense: diskcmd.Sense{Key: 5, ASC: 0x24}}).Error() {
		t.Errorf("%s gives %v, %v", text, back.Err(), err)
	}
}
