//go:build system

package journey

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// One guest with NVMe, SATA, SCSI behind a MegaRAID, a USB network card, a BMC and a switch is recorded three
// times: in the agent, under Debian, and after a failed erase. Debian gets a fourth disk.
//
//tier:full-debian
func TestAGuestIsRecorded(t *testing.T) {
	testkit.Need(t, "lldpd")
	image, agent, key := quickDebian(t), testkit.Made(t, "bin/lpmos-agent"), newKey(t)
	simDir, kcs := listenForKCS(t)
	r := emptyRack(t, lab.Options{MemoryMB: 1024, USBCard: true, BMCSocket: kcs.Addr().String(), NodeConfig: holdsUsedMachines})
	r.startIPMISim(simDir)
	guest := r.state().Machines[0]
	disks := []lab.Disk{
		{Bus: "virtio", Serial: "VQ7SYSTEM4K", Bytes: 2 << 30},
		{Bus: "nvme", Serial: "S4EVNX0M902114", Bytes: 65 << 20},
		{Bus: "ahci", Serial: "ZC13KWQ8R", WWN: "0x5000c500b7e19a3d", Bytes: 65 << 20},
		{Bus: "megaraid", Serial: "W0M1HX5T", WWN: "0x5000cca2531fd86c", Bytes: 65 << 20},
	}
	contents := map[string]string{}
	for i := range disks {
		disks[i].Path = filepath.Join(r.dir, fmt.Sprint("disk", i, ".raw"))
		if i > 0 {
			fill(t, disks[i].Path, disks[i].Bytes)
			contents[disks[i].Path] = hashFile(t, disks[i].Path)
		}
	}
	r.do(r.c.SetDisks(r.ctx, guest.Name, disks))
	r.powerOn(guest.Name)
	r.plugKCS(kcs)
	defer r.startLLDPD(guest.Tap)()
	r.importImage("debian", image)
	m := r.stored(guest.MAC, "the switch and the USB card are known", func(m *fleet.Machine) bool {
		hasNeighbour := func(p wire.Port) bool { return p.Neighbour != nil }
		return len(m.Inventory.NICs) == 2 && len(m.Readings.Disks) == len(disks) && slices.ContainsFunc(m.Readings.Ports, hasNeighbour)
	})
	inv := *m.Inventory
	drivers := fmt.Sprint(inv.PCI, inv.NICs)
	if !strings.Contains(drivers, "megaraid_sas") || !strings.Contains(drivers, "cdc_ether") || inv.BMC == nil || inv.BMC.IP != simAddress {
		t.Fatalf("the guest is not as meant: %+v", inv)
	}
	const hostname = "tenant-ledger7"
	planted := []string{guest.Serial, guest.UUID, inv.BMC.MAC, simAddress, m.Inventory.NICs[0].MAC, m.Inventory.NICs[1].MAC,
		r.machineOf(guest.MAC).Addresses[guest.MAC], "leaf-7", hostname, "by-hand", "not to be erased"}
	for _, d := range disks {
		planted = append(planted, d.Serial, strings.TrimPrefix(d.WWN, "0x"))
	}

	booted := anonymous(t, r.record(m.ID), planted)
	replayed, readings := booted.Replay()
	if diff := cmp.Diff(asJSON(t, booted.Inventory), asJSON(t, replayed)) + cmp.Diff(asJSON(t, booted.Readings), asJSON(t, readings)); diff != "" {
		t.Errorf("the replay differs from what the file concludes (-file +replay):\n%s", diff)
	}
	if len(replayed.Disks) != len(inv.Disks) || len(replayed.NICs) != len(inv.NICs) || len(readings.Ports) != len(m.Readings.Ports) || replayed.BMC == nil {
		t.Fatalf("the replay gives %+v and %+v", replayed, readings)
	}
	original := originals(replayed, inv, readings, m.Readings.Readings)
	replayed.CPU.MHz = inv.CPU.MHz // the kernel measures it anew
	for what, both := range map[string][2]any{
		"inventory": {inv, replayed},
		"health":    {m.Readings.Readings, readings},
		"plan":      {planToErase(t, inv), planToErase(t, replayed)},
	} {
		if diff := cmp.Diff(asJSON(t, both[0]), original.Replace(asJSON(t, both[1]))); diff != "" {
			t.Errorf("the %s differs (-node +replay):\n%s", what, diff)
		}
	}
	if len(booted.KernelLog) < 100 {
		t.Errorf("the kernel's log is %q", booted.KernelLog)
	}

	var made task
	r.mustCall("POST", "/api/v1/tasks", map[string]any{"target_mac": guest.MAC, "network_config": map[string]any{"hostname": hostname},
		"settings": map[string]any{"image": "debian", "disk": disks[0].Serial, "ssh_keys": []string{key.public}}}, &made)
	r.mustCall("PUT", "/api/v1/tasks/"+made.ID+"/approve", made.approval(), nil)
	r.until(made.ID, "comes up", cameUp)
	debian := r.awaitLogin(guest.MAC, key)
	living := debian.command(r.ctx, key, "cat >lpmos-agent && chmod +x lpmos-agent && sudo ./lpmos-agent --record living.json >&2 && sudo cat living.json")
	living.Stdin, living.Stderr = open(t, agent), testWriter{t}
	file, err := living.Output()
	r.do(err)
	underDebian, _ := anonymous(t, file, planted).Replay()
	if diff := cmp.Diff(disksAndCards(replayed), disksAndCards(underDebian)); diff != "" {
		t.Errorf("the disks and cards differ (-agent +Debian):\n%s", diff)
	}
	out, err := debian.run(key, "sync")
	if err != nil {
		t.Fatal(err, out)
	}
	for path, before := range contents {
		if hashFile(t, path) != before {
			t.Errorf("%s was written", path)
		}
	}

	r.failedEraseIsRecorded(guest, m.ID, disks[0].Serial, planted)
}

// failedEraseIsRecorded takes the first disk away in the middle of its overwrite.
func (r *rack) failedEraseIsRecorded(guest lab.MachineState, machineID, serial string, planted []string) {
	var made task
	r.mustCall("POST", "/api/v1/tasks", map[string]any{"target_mac": guest.MAC, "settings": map[string]any{"erase": "clear", "erase_disks": []string{serial}}}, &made)
	erasing, from := made.ID, r.lines(guest.Name)
	_, err := r.c.QMP(r.ctx, guest.Name, "system_reset", nil)
	r.do(err)
	r.waitSerial(guest.Name, `waiting: task \S+ is waiting for approval`, from)
	r.limitFirstDisk(guest.Name)
	approval := r.task(erasing).approval()
	approval["disks"] = 1
	r.mustCall("PUT", "/api/v1/tasks/"+erasing+"/approve", approval, nil)
	r.until(erasing, "has flushed a part", hasFlushed)
	if out, err := r.lpmos("machine", "record", machineID, "--output", "-").CombinedOutput(); err == nil || !bytes.Contains(out, []byte("task is installing")) {
		r.t.Errorf("during the erase, a recording gives %v: %.300s", err, out)
	}
	_, err = r.c.QMP(r.ctx, guest.Name, "human-monitor-command", map[string]string{"command-line": "drive_del disk0"})
	r.do(err)
	r.until(erasing, "fails", func(now task) bool { return now.Status == wire.StatusFailed })
	shown := r.run(r.lpmos("task", "show", erasing))
	for _, want := range []string{"vda: write ", "errno 5", "kernel: ", "lpmos machine record"} {
		if !strings.Contains(shown, want) {
			r.t.Errorf("the failed task does not say %q", want)
		}
	}
	if failure := anonymous(r.t, r.record(machineID), planted).Failure; failure == nil || len(failure.Steps) <= wire.MaxTraceLines {
		r.t.Errorf("the recording has the failure %+v", failure)
	}
}

func (r *rack) record(machine string) []byte {
	r.t.Helper()
	path := filepath.Join(r.t.TempDir(), "recording.json")
	r.run(r.lpmos("machine", "record", machine, "--output", path))
	file, err := os.ReadFile(path)
	r.do(err)
	return file
}

// anonymous parses a recording that must not have the planted values, in its text or in the bytes that it escapes.
func anonymous(t testing.TB, file []byte, planted []string) *recording.Recording {
	t.Helper()
	parsed, err := recording.Parse(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("a recording of %d bytes, from the %s", len(file), parsed.Origin)
	texts := []string{string(file)}
	tokens := json.NewDecoder(bytes.NewReader(file))
	for token, err := tokens.Token(); err == nil; token, err = tokens.Token() {
		var data recording.Data
		if text, isText := token.(string); isText && data.UnmarshalText([]byte(text)) == nil {
			texts = append(texts, string(data))
		}
	}
	whole := lowerASCII(strings.Join(texts, "\n"))
	for _, value := range planted {
		for _, form := range formsOf(value) {
			if at := strings.Index(whole, lowerASCII(form)); at >= 0 {
				t.Errorf("%s is in the recording from the %s: %q", value, parsed.Origin, whole[max(0, at-80):min(len(whole), at+80)])
			}
		}
	}
	return parsed
}

func lowerASCII(text string) string {
	lower := []byte(text)
	for i, c := range lower {
		if c >= 'A' && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return string(lower)
}

// formsOf returns a value as text and, if it is an id or an address, as bytes; each also in hex, in base64 and in
// ATA's byte order.
func formsOf(value string) (forms []string) {
	if value == "" {
		return nil
	}
	plain := [][]byte{[]byte(value)}
	if id, err := hex.DecodeString(strings.NewReplacer(":", "", "-", "").Replace(value)); err == nil {
		plain = append(plain, id[max(0, len(id)-8):]) // SMBIOS turns the first half of a UUID round
	}
	if address, err := netip.ParseAddr(value); err == nil {
		forms = append(forms, string(address.AsSlice()), hex.EncodeToString(address.AsSlice()))
	}
	for _, b := range plain {
		forms = append(forms, string(b), hex.EncodeToString(b), fmt.Sprintf("% x", b))
		for skip := range 3 {
			if whole := b[skip:][:(len(b)-skip)/3*3]; len(whole) >= 6 {
				forms = append(forms, base64.StdEncoding.EncodeToString(whole))
			}
		}
		for skip := range 2 {
			var swapped []byte
			for i := skip; i+1 < len(b); i += 2 {
				swapped = append(swapped, b[i+1], b[i])
			}
			if len(swapped) >= 6 {
				forms = append(forms, string(swapped), hex.EncodeToString(swapped))
			}
		}
	}
	return forms
}

// originals takes the stand-ins back that a replay has in the places of the real machine's values.
func originals(replayed, real wire.Inventory, heard, really wire.Readings) *strings.Replacer {
	identities := func(inv wire.Inventory, readings wire.Readings) []string {
		s := inv.System
		all := []string{s.Serial, s.BoardSerial, s.ChassisSerial, s.AssetTag, s.UUID, inv.BMC.IP, inv.BMC.MAC}
		for _, d := range inv.Memory.DIMMs {
			all = append(all, d.Serial)
		}
		for _, d := range inv.Disks {
			all = append(all, d.Serial, d.WWN)
		}
		for _, n := range inv.NICs {
			all = append(all, n.MAC, n.IP)
		}
		for _, p := range readings.Ports {
			if n := p.Neighbour; n != nil {
				all = append(all, n.Switch, n.Chassis, n.Port, n.Description)
			}
		}
		return all
	}
	standIns, values := identities(replayed, heard), identities(real, really)
	var pairs [][]string
	for i := range min(len(standIns), len(values)) {
		if len(standIns[i]) >= 4 {
			pairs = append(pairs, []string{standIns[i], values[i]})
		} else { // so short that it could be a part of any word
			pairs = append(pairs, []string{`"` + standIns[i] + `"`, `"` + values[i] + `"`})
		}
	}
	slices.SortStableFunc(pairs, func(a, b []string) int { return len(b[0]) - len(a[0]) })
	return strings.NewReplacer(slices.Concat(pairs...)...)
}

// planToErase returns what would be done to each disk, and what would not be reached.
func planToErase(t *testing.T, inv wire.Inventory) any {
	plan, err := planner.Make(planning.Input{Machine: &planning.Machine{ID: "m-1", Name: "m1", Inventory: &inv}, Settings: settings.Settings{Erase: wire.EraseClear}})
	if err != nil {
		t.Fatal(err)
	}
	byName := map[string]wire.PlanDisk{} // the plan's own order may go by serial numbers
	for _, planned := range plan.Disks() {
		at := slices.IndexFunc(inv.Disks, func(d wire.Disk) bool { return d.ID() == planned.DiskID })
		byName[inv.Disks[at].Name] = planned
	}
	return []any{byName, plan.Erasure}
}

// disksAndCards describes them without the kernel's names, and without stand-ins, which differ from file to file.
func disksAndCards(inv wire.Inventory) (all []string) {
	for _, d := range inv.Disks {
		var offer wire.EraseOffer
		if d.Erasing != nil {
			offer = *d.Erasing
		}
		all = append(all, fmt.Sprintf("disk %s %s at %s: %d bytes in sectors of %d, a serial of %d, %v %s",
			d.Transport, d.Model, d.Path, d.SizeBytes, d.LogicalSector, len(d.Serial), offer.Commands, offer.RAID))
	}
	for _, n := range inv.NICs {
		all = append(all, fmt.Sprintf("card %s %s at %s, to the BMC: %t", n.Driver, n.USBVendor, n.Bus, quirks.LeadsToBMC(n)))
	}
	slices.Sort(all)
	return all
}

func asJSON(t *testing.T, v any) string {
	text, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A simulated machine is recorded through a node that its agent may not be waiting at. Copies of a server with
// large disks are then installed and erased.
//
//tier:no-qemu
func TestRecordedMachinesJoinTheRack(t *testing.T) {
	r := newRack(t, lab.Options{Simulated: true, Nodes: 2, NodeConfig: holdsUsedMachines})
	simulate := func(machines int, args ...string) (stop func()) {
		fleet := r.lpmos(append([]string{"lab", "sim", "--dir", r.dir, "--quick", "--short", "0.1"}, args...)...)
		fleet.Stdout = testWriter{t}
		wait := r.start(fleet)
		r.await("all machines have sent readings", func() bool {
			var all []machine
			r.list("/api/v1/machines?select=health=bad", "machines", &all)
			return len(all) == machines
		})
		return func() {
			r.do(fleet.Process.Signal(os.Interrupt))
			wait()
		}
	}
	stop := simulate(1, "--machines", "1", "--disks", "ssd:1T,nvme:4G,hdd:8G:used", "--plant", "0=failing-disk")
	path := filepath.Join(t.TempDir(), "server.json")
	for _, node := range r.Nodes() {
		record := r.lpmos("machine", "record", "sim00000", "--output", "-")
		record.Env = append(record.Env, "LPMOS_DATA_DIR="+node.DataDir())
		file, err := record.Output()
		r.do(err)
		anonymous(t, file, []string{"SIM00000", "SIMD00000", "52:54:01:77:00:00", "leaf-1"})
		r.do(os.WriteFile(path, file, 0o600))
	}
	stop()

	defer simulate(3, "--from", path, "--machines", "2")()
	first, second := r.machineOf("52:54:01:77:00:01"), r.machineOf("52:54:01:77:00:02")
	installing := r.approve("52:54:01:77:00:01", "copy", first.Inventory.Disks[1].Serial)
	r.until(installing.ID, "comes up", cameUp)
	r.until(r.erase(second.ID, "--confirm", "3"), "completes", completed)
	r.await("the erased disks are blank", func() bool {
		return !slices.ContainsFunc(r.machineOf("52:54:01:77:00:02").Inventory.Disks, func(d wire.Disk) bool { return !d.Removable && !d.Contents.Blank() })
	})
	if second.Inventory.Disks[2].Contents.Blank() {
		t.Error("the copy's used disk was blank before its erase")
	}
}
