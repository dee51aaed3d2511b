//go:build system

package journey

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
)

// These tests install against the verdict, to see whether it was right.

// wantVerdict asks lpmos image fits.
func (s *mirrored) wantVerdict(verdict, why string) {
	s.t.Helper()
	var fits types.ImageFits
	s.do(json.Unmarshal([]byte(s.run(s.lpmos("image", "fits", "debian", "--json"))), &fits))
	if len(fits.Machines) != 1 || fits.Machines[0].Verdict != verdict || !strings.Contains(fits.Machines[0].Why, why) {
		s.t.Fatalf("want %s, because of %q", verdict, why)
	}
}

// failsToComeBack installs a system that is refused without the override, and waits for the console to show the failure.
func (s *mirrored) failsToComeBack(why, failure string) {
	s.t.Helper()
	s.wantVerdict(finding.WillNotComeBack, why)
	line := s.lines(s.name)
	install := []string{"install", s.id, "--image", "debian", "--ssh-keys", s.key.file + ".pub", "--confirm", "1"}
	s.rack.expect(s.lpmos(install...), 1, "--allow-lockout", "the OS will not boot")
	id := s.approveBy(append(install, "--allow-lockout")...)
	s.until(id, "completes", completed)
	s.waitSerial(s.name, failure, line)
	if cameUp(s.task(id)) {
		s.t.Error("it has come up")
	}
}

func (s *mirrored) comesBack() {
	s.t.Helper()
	s.wantVerdict(finding.WillComeBack, "")
	id := s.approveBy("install", s.id, "--image", "debian", "--ssh-keys", s.key.file+".pub", "--restart", "--erase-data", "--confirm", "1")
	if !s.state().Machines[0].Power {
		s.powerOn(s.name)
	}
	s.until(id, "comes up", cameUp)
	s.expect("id -u", "0")
}

// changedCloud is a copy of that image, which a script has changed. The script finds it in $image.
func changedCloud(t *testing.T, script string) string {
	image := filepath.Join(t.TempDir(), "changed.raw")
	err := shell(`image=$2; cd "${2%/*}"; cp --sparse=always "$1" "$2"`+"\n"+script, builtImage(t, "cloud"), image)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

//tier:full-debian
func TestVerdictOnACardWithoutADriver(t *testing.T) {
	t.Parallel()
	s, _ := newMirrored(t, lab.Options{NIC: "e1000e"}, builtImage(t, "cloud"), 4<<30)
	s.failsToComeBack("(e1000e, 8086:10d3), so the OS would have no network; "+
		"add server drivers and firmware with lpmos image prepare debian --for-metal",
		"Failed to start.*Wait for Network")
	s.do(s.c.PowerOff(s.ctx, s.name))
	s.run(s.lpmos("image", "prepare", "debian", "--for-metal"))
	s.comesBack()
}

// TestDebian13OnAMirrorWithSecureBoot has the loader that is signed.
//
//tier:full-debian
func TestVerdictOnAnUnsignedLoader(t *testing.T) {
	t.Parallel()
	image := changedCloud(t, `printf '%s\n' 'search --file --set=root /boot/grub/grub.cfg' 'set prefix=($root)/boot/grub' >early.cfg
grub-mkimage -O x86_64-efi -c early.cfg -p /boot/grub -o grub.efi part_gpt ext2 search normal linux serial test echo gzio loadenv
mdeltree -i "$image@@4M" ::EFI/debian
mcopy -o -i "$image@@4M" grub.efi ::EFI/BOOT/BOOTX64.EFI`)
	s, _ := newMirrored(t, secureBoot, image, 2<<30)
	s.failsToComeBack("BOOTX64.EFI in image debian: it is not signed", "Access Denied|Security Violation|bad shim signature")
}

// needsLevel3 is an image whose process 1 is built for x86-64-v3, as all programs of Rocky Linux 10 are.
func needsLevel3(t *testing.T) string {
	return changedCloud(t, `printf '%s\n' '#include <unistd.h>' 'int main(int n, char **args) { return execv("/lib/systemd/systemd", args); }' >init.c
gcc -march=x86-64-v3 -Wl,-z,x86-64-v3 -o init init.c
printf '%s\n' 'cd /usr/sbin' 'rm init' 'write init init' | debugfs -w -f - "$image?offset=$((128 << 20))"`)
}

//tier:full-debian
func TestVerdictOnAProcessorThatIsTooOld(t *testing.T) {
	t.Parallel()
	s, _ := newMirrored(t, lab.Options{CPUModel: lab.QuickCPU}, needsLevel3(t), 2<<30)
	s.failsToComeBack("requires an x86-64-v3 CPU, and this CPU lacks", "CPU ISA level is lower than required")
}

//tier:full-debian
func TestVerdictOnAProcessorThatIsNewEnough(t *testing.T) {
	t.Parallel()
	s, _ := newMirrored(t, lab.Options{CPUModel: "max"}, needsLevel3(t), 2<<30)
	s.comesBack()
}
