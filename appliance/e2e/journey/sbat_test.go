//go:build system

package journey

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/ui/api/types"
)

// writeESP gives a disk an ESP with Debian's shim and the GRUB of a package, as Debian's installer lays them out.
func (r *rack) writeESP(disk, grubPackage string) {
	r.t.Helper()
	packages := debian.Cache{Dir: filepath.Join(repository(r.t), "build", "cache"), Arch: "amd64", Log: r.t.Logf}
	_, shim, err := packages.Unpack(r.ctx, "shim-signed")
	r.do(err)
	_, grub, err := packages.Unpack(r.ctx, grubPackage)
	r.do(err)
	r.do(shell(`set -e
		truncate -s 1G "$1"
		printf 'label: gpt\nstart=2048, size=100MiB, type=uefi\n' | sfdisk -q "$1"
		mkfs.fat -F 32 -s 1 --offset 2048 "$1" 102400
		mmd -i "$1@@1M" ::EFI ::EFI/debian
		mcopy -i "$1@@1M" "$2/usr/lib/shim/shimx64.efi.signed" ::EFI/debian/shimx64.efi
		mcopy -i "$1@@1M" "$3/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed" ::EFI/debian/grubx64.efi`, disk, shim, grub))
}

func TestAnOldGRUBIsReportedAsRevokedUnderSecureBoot(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "sfdisk", "mkfs.fat", "mcopy")
	o := secureBoot
	o.Disks = 2
	o.DiskBytes = 1 << 30
	r := newRack(t, o)
	m := r.state().Machines[0]
	old, current := m.Disks[0], m.Disks[1]
	r.writeESP(old.Path, "grub-efi-amd64-signed=1+2.06+13+deb12u1")
	r.writeESP(current.Path, "grub-efi-amd64-signed")
	r.run(r.lpmos("machine", "add", "behind", "--mac", m.MAC))
	show := func() (shown types.Machine) {
		r.call("GET", "/api/v1/machines/behind", nil, &shown)
		return shown
	}

	// The variable store is fresh, so it is the agent's own shim that raises the level.
	r.powerOn(m.Name)
	r.await("the agent has reported", func() bool { return show().Inventory != nil })
	want := "bootloader EFI/debian/grubx64.efi in partition 1 of disk " + old.Serial + " is revoked: it has grub,4, " +
		"and SBAT level " + bootimage.SBATLevel + " requires grub,5"
	if got := show().Revocation; got == nil || !slices.Equal(got.Bootloaders, []string{want}) {
		t.Fatalf("got %+v, want only %q", got, want)
	}
	r.expect(r.lpmos("machine", "show", "behind"), 0, "REVOKED", want, "disable Secure Boot")
	r.expect(r.lpmos("machine", "list", "needs:attention"), 0, "behind")
	r.expect(r.lpmos("machine", "check", "behind", "--no-test"), 0, want)
	if status, _ := r.lpmos("status").CombinedOutput(); !strings.Contains(string(status), "behind: a bootloader is revoked") {
		t.Errorf("lpmos status does not name the machine:\n%s", status)
	}

	// The tiny image is not signed, and does not have to boot here.
	var made task
	r.mustCall("POST", "/api/v1/tasks", map[string]any{"target_mac": m.MAC, "settings": map[string]any{"image": "tiny", "disk": old.Serial}}, &made)
	approval := made.approval()
	approval["allow_lockout"] = true
	r.mustCall("PUT", "/api/v1/tasks/"+made.ID+"/approve", approval, nil)
	r.until(made.ID, "the install has completed", completed)
	if got := show(); got.Revocation != nil || got.Verdict.NeedsPerson {
		t.Errorf("after an install on that disk: got %+v and %+v, want no need for attention", got.Revocation, got.Verdict)
	}
}
