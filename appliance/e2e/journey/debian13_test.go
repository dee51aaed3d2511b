//go:build system

package journey

import (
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

// One run of image prepare has made it ready for servers and for a mirror, and has added a package.
func TestDebian13OnAMirrorWithSecureBoot(t *testing.T) {
	t.Parallel()
	s, _ := newMirrored(t, secureBoot, builtImage(t, "trixie-ready"), 4<<30, 4<<30)
	s.wantVerdict(finding.WillComeBack, "")
	if strings.Contains(s.run(s.lpmos("image", "show", "debian")), "bnx2") {
		t.Error("the image still lacks Broadcom's firmware")
	}
	s.until(s.approveBy("install", s.id, "--image", "debian", "--mirror", "--ssh-keys", s.key.file+".pub", "--confirm", "2"), "comes up", cameUp)
	s.checkArrays(cloudMounts)
	s.expect("od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-*; command -v tree", "1\n/usr/bin/tree")
	s.awaitStorage(types.StorageWhole)
}
