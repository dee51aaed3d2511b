package journey

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
)

// netboots is how often a finished machine is made to netboot again.
const netboots = 3

// A machine with BIOS and one with UEFI, 512 MB of memory, a clock of 1970 and a disk
// without serial number are installed at the same time, from an image with the loaders of
// a distribution, under its publisher's name and in its format. What was written is what
// the image holds; from then on they boot their own disks, however often they netboot, and
// ask the network first each time.
func TestFromPowerOnToInstalledSystem(t *testing.T) {
	image := vendorImage(t)
	r := emptyRack(t, lab.Options{Machines: 2, Firmware: []string{"bios", "uefi"}, RTC: "1970-01-01", NoSerials: true})
	r.importImage(shared.ImageName(vendorFile), packed(t, image))
	machines := r.state().Machines
	ids := map[string]string{} // machine → task
	var order []string         // the UEFI machine's boot order
	for _, m := range machines {
		r.powerOn(m.Name)
	}
	for _, m := range machines {
		r.reportedAsBuilt(m)
		// The agent's restart stops the machine, so that its clock and its disk can be
		// looked at before the installed system touches them.
		if _, err := r.c.QMP(r.ctx, m.Name, "set-action", map[string]string{"reboot": "shutdown", "shutdown": "pause"}); err != nil {
			t.Fatal(err)
		}
		ids[m.Name] = r.approveImage("debian", m.MAC, "web-"+m.Firmware, "").ID
	}
	for _, m := range machines {
		done := r.until(ids[m.Name], "completes", completed)
		t.Logf("%s: approve to installed %.1f s", m.Firmware, done.FinishedAt.Sub(done.Approval.At).Seconds())
		r.stoppedOnTime(m.Name)
		if err := r.c.PowerOff(r.ctx, m.Name); err != nil {
			t.Fatal(err)
		}
		sameAsImage(t, m.Disks[0].Path, image)
		if m.Firmware == "uefi" {
			order = bootOrder(t, m)
		}
	}
	for _, m := range machines {
		before := r.lines(m.Name)
		r.powerOn(m.Name)
		on := r.since(m.Name)
		login := r.waitSerial(m.Name, `web-`+m.Firmware+` login:`, before)
		up := r.until(ids[m.Name], "comes up", cameUp)
		if up.CameUp.Hostname != "web-"+m.Firmware {
			t.Errorf("%s came up as %q", m.Name, up.CameUp.Hostname)
		}
		t.Logf("%s: power-on to login prompt from its own disk %.1f s", m.Firmware, login.At.Sub(on).Seconds())
	}
	r.bootsItsOwnDisk(machines)
	if len(order) < 2 || !strings.Contains(order[0], "PXE") || order[1] != `LPMOS \EFI\debian\shimx64.efi` {
		t.Errorf("after the install the machine tries %q", order)
	}
	if now := bootOrder(t, machines[1]); !slices.Equal(now, order) {
		t.Errorf("after %d boots from its disk the machine tries %q, it was to try %q", netboots, now, order)
	}
}

// stoppedOnTime waits for a machine to halt after its install, and checks its hardware clock.
func (r *rack) stoppedOnTime(name string) {
	r.t.Helper()
	ask := func(out any, command string, arguments any) {
		r.t.Helper()
		answer, err := r.c.QMP(r.ctx, name, command, arguments)
		if err == nil {
			err = json.Unmarshal(answer, out)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	r.await(name+" has restarted", func() bool {
		var state struct{ Status string }
		ask(&state, "query-status", nil)
		return state.Status == "shutdown"
	})
	var clock struct {
		Year  int `json:"tm_year"`
		Month int `json:"tm_mon"`
		Day   int `json:"tm_mday"`
		Hour  int `json:"tm_hour"`
		Min   int `json:"tm_min"`
		Sec   int `json:"tm_sec"`
	}
	ask(&clock, "qom-get", map[string]string{"path": "/machine", "property": "rtc-time"})
	shows := time.Date(clock.Year+1900, time.Month(clock.Month+1), clock.Day, clock.Hour, clock.Min, clock.Sec, 0, time.UTC)
	if off := time.Since(shows); off.Abs() > 5*time.Minute {
		r.t.Errorf("%s: after the install the hardware clock shows %s, off by %s", name, shows, off)
	}
}

// reportedAsBuilt checks that the agent found the machine the rack built.
func (r *rack) reportedAsBuilt(m lab.MachineState) {
	r.t.Helper()
	found := r.machineOf(m.MAC)
	r.t.Logf("%s: power-on to report %.1f s", m.Firmware, found.ReportedAt.Sub(r.since(m.Name)).Seconds())
	inv := found.Inventory
	if inv.System.Serial != m.Serial || !strings.EqualFold(inv.System.UUID, m.UUID) || inv.Firmware.Mode != m.Firmware {
		r.t.Errorf("%s reports serial %q, uuid %q, firmware %q", m.Name, inv.System.Serial, inv.System.UUID, inv.Firmware.Mode)
	}
	if inv.CPU.Threads != m.CPUs || inv.Virtualization == "" || len(inv.Memory.DIMMs) == 0 || len(inv.PCI) == 0 {
		r.t.Errorf("%s reports too little: cpu %+v, %d DIMMs, %d PCI functions, virtualisation %q", m.Name, inv.CPU, len(inv.Memory.DIMMs), len(inv.PCI), inv.Virtualization)
	}
	if len(inv.Disks) != len(m.Disks) {
		r.t.Fatalf("%s reports %d disks, it has %d", m.Name, len(inv.Disks), len(m.Disks))
	}
	for i, d := range m.Disks {
		if inv.Disks[i].Serial != d.Serial || inv.Disks[i].Path == "" || inv.Disks[i].SizeBytes != uint64(d.Bytes) {
			r.t.Errorf("%s reports disk %q at %q of %d bytes, built was %q of %d", m.Name, inv.Disks[i].Serial, inv.Disks[i].Path, inv.Disks[i].SizeBytes, d.Serial, d.Bytes)
		}
	}
}

// bootsItsOwnDisk netboots finished machines again and again: each time they
// come up from their disks, and not a byte of those changes.
func (r *rack) bootsItsOwnDisk(machines []lab.MachineState) {
	r.t.Helper()
	before := map[string]string{}
	for _, m := range machines {
		if err := r.c.PowerOff(r.ctx, m.Name); err != nil {
			r.t.Fatal(err)
		}
		before[m.Name] = hashFile(r.t, m.Disks[0].Path)
	}
	for n := range netboots {
		from := map[string]int{}
		for _, m := range machines {
			from[m.Name] = r.lines(m.Name)
			if n == 0 {
				r.powerOn(m.Name)
			} else if err := r.c.Reset(r.ctx, m.Name); err != nil {
				r.t.Fatal(err)
			}
		}
		for _, m := range machines {
			r.waitSerial(m.Name, `web-`+m.Firmware+` login:`, from[m.Name])
		}
	}
	for _, m := range machines {
		if err := r.c.PowerOff(r.ctx, m.Name); err != nil {
			r.t.Fatal(err)
		}
		if got := hashFile(r.t, m.Disks[0].Path); got != before[m.Name] {
			r.t.Errorf("%s: the disk changed over %d netboots", m.Name, netboots)
		}
	}
	r.t.Logf("%d netboots each, disks unchanged", netboots)
}

// The whole journey as a person sees it, in a real browser.
func TestInTheBrowser(t *testing.T) {
	needBrowser(t)
	r := newRack(t, lab.Options{})
	r.powerOn(r.state().Machines[0].Name)
	shots := filepath.Join(repository(t), "build/screenshots")
	if err := os.MkdirAll(shots, 0o755); err != nil {
		t.Fatal(err)
	}
	code, err := client.AtTheNode(r.Nodes()[0].DataDir()).NewLoginCode(r.ctx, "")
	if err != nil {
		t.Fatal(err)
	}
	cmd := browserScript(t, "journey.mjs")
	cmd.Env = append(os.Environ(), "LPMOS_URL="+client.LoginLink(r.URL(), code.Code), "LPMOS_IMAGE=tiny", "LPMOS_SHOTS="+shots)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
}

// sameAsImage checks the written disk against the image. The agent changes on
// purpose: the partition table at the front (protective MBR, GPT header and
// entries: 34 sectors), the image's own backup table at its end (33 sectors,
// moved to the end of the disk), and what lies beyond the image (the grown root,
// the seed partition, the backup table).
func sameAsImage(t testing.TB, disk, image string) {
	t.Helper()
	testkit.Need(t, "sgdisk")
	a, b := open(t, disk), open(t, image)
	info, err := b.Stat()
	if err != nil {
		t.Fatal(err)
	}
	const sector, buffer = 512, 1 << 20
	from, to := int64(34*sector), info.Size()-33*sector
	x, y := make([]byte, buffer), make([]byte, buffer)
	for at := from; at < to; at += buffer {
		n := min(buffer, to-at)
		if _, err := io.ReadFull(io.NewSectionReader(a, at, n), x[:n]); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(io.NewSectionReader(b, at, n), y[:n]); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(x[:n], y[:n]) {
			t.Fatalf("%s differs from the image between %d and %d", disk, at, at+n)
		}
	}
	t.Logf("%s: bytes %d to %d equal the image", filepath.Base(disk), from, to)
	if out, err := exec.Command("sgdisk", "-v", disk).CombinedOutput(); err != nil || !strings.Contains(string(out), "No problems found") {
		t.Errorf("the partition table is not in order: %v\n%s", err, out)
	}
}

func open(t testing.TB, path string) *os.File {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func hashFile(t testing.TB, path string) string {
	t.Helper()
	h := sha256.New()
	if _, err := io.Copy(h, open(t, path)); err != nil {
		t.Fatal(err)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (r *rack) lines(name string) int {
	m, err := r.c.Machine(r.ctx, name)
	if err != nil {
		r.t.Fatal(err)
	}
	return m.Lines
}

func (r *rack) since(name string) time.Time {
	m, err := r.c.Machine(r.ctx, name)
	if err != nil {
		r.t.Fatal(err)
	}
	return m.Since
}
