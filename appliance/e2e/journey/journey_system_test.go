//go:build system

package journey

import (
	"bytes"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// Only the approved one of two disks is written, even if they swap places; replacing a disk voids the
// approval.
func TestTheRightDisk(t *testing.T) {
	r := newRack(t, lab.Options{Machines: 2, Disks: 2, NodeConfig: holdsUsedMachines})
	for _, m := range r.state().Machines {
		for _, d := range m.Disks {
			fill(t, d.Path, d.Bytes)
		}
		r.powerOn(m.Name)
	}
	swapped, exchanged := r.state().Machines[0], r.state().Machines[1]

	keep, write := swapped.Disks[0], swapped.Disks[1]
	kept := hashFile(t, keep.Path)
	id := r.approvedThenOff(swapped, write.Serial)
	if err := r.c.SetDisks(r.ctx, swapped.Name, []lab.Disk{write, keep}); err != nil {
		t.Fatal(err)
	}

	gone := exchanged.Disks[1]
	other := gone
	other.Path, other.Serial = gone.Path+".other", "ANOTHER-DISK"
	fill(t, other.Path, other.Bytes)
	hashes := []string{hashFile(t, exchanged.Disks[0].Path), hashFile(t, other.Path)}
	voided := r.approvedThenOff(exchanged, gone.Serial)
	if err := r.c.SetDisks(r.ctx, exchanged.Name, []lab.Disk{exchanged.Disks[0], other}); err != nil {
		t.Fatal(err)
	}
	r.powerOn(swapped.Name)
	r.powerOn(exchanged.Name)

	r.until(id, "completes", completed)
	if hashFile(t, keep.Path) != kept {
		t.Error("the disk that was not approved was written")
	}
	back := r.until(voided, "needs review", func(t task) bool { return t.Status == wire.StatusNeedsReview })
	why := ""
	for _, l := range back.Logs {
		why += l.Text + "\n"
	}
	if !strings.Contains(why, "the approval was cancelled") || back.Problem == "" {
		t.Errorf("nobody says why: problem %q, log\n%s", back.Problem, why)
	}
	if err := r.c.PowerOff(r.ctx, exchanged.Name); err != nil {
		t.Fatal(err)
	}
	for i, path := range []string{exchanged.Disks[0].Path, other.Path} {
		if hashFile(t, path) != hashes[i] {
			t.Errorf("%s was written", path)
		}
	}
}

// approvedThenOff approves a machine's plan while it cannot act on it, and powers it off.
func (r *rack) approvedThenOff(m lab.MachineState, disk string) (taskID string) {
	r.t.Helper()
	r.machineOf(m.MAC)
	if _, err := r.c.QMP(r.ctx, m.Name, "stop", nil); err != nil {
		r.t.Fatal(err)
	}
	made := r.approve(m.MAC, "", disk)
	if made.Plan.Erase.Serial != disk || len(made.Plan.Untouched) != 1 {
		r.t.Fatalf("the plan erases %s and leaves %d disks", made.Plan.Erase, len(made.Plan.Untouched))
	}
	if err := r.c.PowerOff(r.ctx, m.Name); err != nil {
		r.t.Fatal(err)
	}
	return made.ID
}

// Beside a real DHCP server the node gives no address: machines keep the one
// dnsmasq gave them and still boot from the node.
func TestBesideAnotherDHCPServer(t *testing.T) {
	testkit.Need(t, "dnsmasq")
	r := newRack(t, lab.Options{Machines: 2, Firmware: []string{"bios", "uefi"}, NativePXE: true, ExternalDHCP: true})
	ids := map[string]string{}
	for _, m := range r.state().Machines {
		r.powerOn(m.Name)
	}
	for _, m := range r.state().Machines {
		addr, err := netip.ParseAddr(r.machineOf(m.MAC).Addresses[m.MAC])
		if err != nil || addr.Less(netip.MustParseAddr("10.77.0.50")) || netip.MustParseAddr("10.77.0.99").Less(addr) {
			t.Errorf("%s has address %v (%v), which is not dnsmasq's to give", m.Name, addr, err)
		}
		ids[m.Name] = r.approve(m.MAC, "proxy-"+m.Firmware, "").ID
	}
	for name, id := range ids {
		done := r.until(id, "comes up", cameUp)
		t.Logf("%s came up as %s", name, done.CameUp.Hostname)
	}
}

// fill fills a disk with a pattern that is not a partition table.
func fill(t *testing.T, path string, size int64) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	block := bytes.Repeat([]byte("not to be erased "), 1<<16)
	for at := int64(0); at < size; at += 64 << 20 { // a block every 64 MiB keeps the file sparse
		if _, err := f.WriteAt(block[:min(int64(len(block)), size-at)], at); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Truncate(size); err != nil {
		t.Fatal(err)
	}
}
