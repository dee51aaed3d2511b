//go:build system

package journey

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
)

// What a plan promises holds for an image that is made as its publisher makes it: after a fast boot, and after
// a boot through the firmware.
//
//tier:full-debian
func TestDebian13KeepsThePromisesOfItsPlan(t *testing.T) {
	t.Parallel()
	s, disks := newMirrored(t, lab.Options{}, builtImage(t, "trixie"), 8<<30)
	s.wantVerdict(finding.WillComeBack, "")
	s.run(s.besideNode("sh", "-ec", `ip address add 2001:db8:7::1/64 nodad dev "$(ip -o route get "$0" | sed 's/.* dev //; s/ .*//')"`, s.machineOf(s.mac).Addresses[s.mac]))
	s.run(s.lpmos("machine", "set", s.id, "--address6", "2001:db8:7::5", "--gateway6", "2001:db8:7::1"))
	waiting := len(s.console(s.name))
	s.until(s.approveBy("install", s.id, "--image", "debian", "--fast-boot", "--keep-root-size", "--names", "db-01.example.com", "--ssh-keys", s.key.file+".pub",
		"--ipv6", "--route", "2001:db8:9::/48 via fe80::1", "--dns", "2001:db8:7::53", "--confirm", "1"), "comes up", cameUp)
	s.notThroughFirmware(s.name, waiting)

	knownHosts := filepath.Join(t.TempDir(), "known_hosts")
	s.do(os.WriteFile(knownHosts, []byte(s.run(s.lpmos("machine", "known-hosts"))), 0o600))
	check := func() {
		t.Helper()
		s.expect("cloud-init status --wait | tail -n 1; systemctl --failed --no-legend; cat /sys/block/vda/vda1/size", "status: done\n6027264")
		s.expect("grep -h ClientIdentifier /run/systemd/network/*.network", "ClientIdentifier=mac")
		s.expect("ip -6 route | grep via | cut -d' ' -f1-3; resolvectl dns | grep -o 2001.*53", "2001:db8:9::/48 via fe80::1\ndefault via 2001:db8:7::1\n2001:db8:7::53")
		name := s.run(s.besideNode("ssh", "-F", "none", "-i", s.key.file, "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=yes",
			"-o", "UserKnownHostsFile="+knownHosts, "debian@2001:db8:7::5", "hostname -f"))
		if name != "db-01.example.com\n" {
			t.Errorf("hostname -f prints %q", name)
		}
	}
	check()
	fingerprint := s.root("ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d' ' -f2")
	if !strings.Contains(s.run(s.lpmos("machine", "show", s.id)), "ssh-ed25519 "+fingerprint) {
		t.Errorf("machine show lacks the fingerprint %s", fingerprint)
	}
	s.shutDown()
	s.startWith(disks...)
	check()
	s.shutDown()

	// The fence is no reason to ask again about a reinstall that was approved in advance.
	again := s.approveBy("reinstall", s.id, "--restart", "--erase-data", "--confirm", "1")
	s.powerOn(s.name)
	s.until(again, "completes", completed)
}

// One run of image prepare has made a golden image: for servers and a mirror, with a package, a script, kernel
// arguments and the partitions of CIS. appliance/testkit/fixtures.mk has the command.
//
//tier:full-debian
func TestDebian13OnAMirrorWithSecureBoot(t *testing.T) {
	t.Parallel()
	s, disks := newMirrored(t, secureBoot, builtImage(t, "trixie-ready"), 7<<30, 7<<30)
	s.wantVerdict(finding.WillComeBack, "")
	shown := s.run(s.lpmos("image", "show", "debian"))
	if strings.Contains(shown, "bnx2") {
		t.Error("the image still lacks Broadcom's firmware")
	}
	script, err := os.ReadFile("testdata/golden.sh")
	s.do(err)
	for _, want := range []string{"--split /home=", fmt.Sprintf("--run golden.sh (SHA-256 %x)", sha256.Sum256(script))} {
		if !strings.Contains(shown, want) {
			t.Errorf("image show lacks %q:\n%s", want, shown)
		}
	}

	waiting := len(s.console(s.name))
	id := s.approveBy("install", s.id, "--image", "debian", "--mirror", "--fast-boot",
		"--ssh-keys", s.key.file+".pub", "--confirm", "2")
	s.until(id, "completes", completed)
	s.until(id, "comes up", cameUp)
	s.notThroughFirmware(s.name, waiting)
	s.checkGoldenImage()
	s.awaitStorage(types.StorageWhole)
	s.booted("a fast boot")

	s.root("rm /boot/grub/grub.cfg; update-grub")
	s.shutDown()
	s.startWith(disks[1])
	s.checkGoldenImage()
	s.awaitStorage(types.StorageDegraded, disks[0].Serial)
	s.booted("disk 1 pulled after update-grub")
}

func (s *mirrored) checkGoldenImage() {
	s.t.Helper()
	checks := []struct{ script, want string }{
		{"cloud-init status --wait | tail -n 1", "status: done"},
		{"od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-*", "1"},
		{"command -v tree; command -v hello", "/usr/bin/tree /usr/bin/hello"},
		{"systemctl is-active golden; uname -r | diff - /run/golden", "active"},
		{"findmnt --verify >/tmp/verify 2>&1 || cat /tmp/verify", ""},
		{"findmnt -no VFS-OPTIONS /var/log/audit; stat -c %a /var/tmp", "rw,nosuid,nodev,noexec,relatime 1777"},
		{"[ $(findmnt -bno SIZE /var) -gt 2000000000 ] || df /var", ""},
		{"ls /var/log/cloud-init.log", "/var/log/cloud-init.log"},
		// The image's own consoles are gone, and its norandmaps has stayed.
		{"grep -o 'console=.*' /proc/cmdline", "console=tty1 console=ttyS0,115200n8 iommu=pt norandmaps"},
	}
	for _, c := range checks {
		out, err := s.tryRoot(c.script)
		got := strings.Join(strings.Fields(out), " ")
		if err != nil || got != c.want {
			s.t.Errorf("%s\nprints %q (%v), want %q", c.script, got, err, c.want)
		}
	}
	s.checkArrays(map[string]string{"/": "root", "/boot/efi": "esp", "/home": "home", "/var": "var",
		"/var/log": "var-log", "/var/log/audit": "var-log-audit", "/var/tmp": "var-tmp"})
}
