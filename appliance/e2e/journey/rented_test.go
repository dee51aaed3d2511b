//go:build system

package journey

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

//tier:full-debian
func TestARentedServerWithAMirroredRootIsReplacedOverSSH(t *testing.T) {
	t.Parallel()
	s := newRentedServer(t, "md", "22")
	s.bootOldOS()

	refusal, err := s.typed(s.manualCommand("root@" + remoteAddress)).CombinedOutput()
	t.Logf("%s", refusal)
	if err == nil {
		t.Fatal("the command succeeded on a mirrored root, want it to stop and suggest --mirror")
	}
	suggested := s.find(string(refusal), `(lpmos install .*--mirror.*)`)
	s.checkNewOS(s.run(s.typed(suggested + " --confirm 2")))

	// The old arrays are gone, and both drives are in the new one.
	arrays := s.run(s.ssh("debian", remoteAddress, "cat /proc/mdstat; sudo blkid; findmnt -no SOURCE /"))
	if strings.Contains(arrays, "rescue:") || strings.Contains(arrays, "[2/1]") || !strings.Contains(arrays, "\n/dev/md") {
		t.Errorf("got\n%s\nwant / on a whole mirror, and no member of the old arrays", arrays)
	}
}

// The owner logs in over IPv6 and uses sudo. The server also has an NVMe drive that is passed through to a guest.
//
//tier:full-debian
func TestARentedServerWithLVMOnLUKSAndAnotherPortIsReplacedOverSSH(t *testing.T) {
	t.Parallel()
	s := newRentedServer(t, "luks", "2222")
	s.addDataDisk("GUEST", "nvme")
	s.bootOldOS()
	s.run(s.ssh("root", remoteAddress, `set -e; modprobe pci-stub
		device=$(realpath $(dirname $(grep -l GUEST /sys/class/nvme/*/serial))/device)
		echo pci-stub >$device/driver_override
		basename $device >$device/driver/unbind
		basename $device >/sys/bus/pci/drivers_probe
		test $device/driver -ef /sys/bus/pci/drivers/pci-stub`))

	out := s.run(s.typed(s.manualCommand("admin@["+rentedIPv6+"]:2222") + " --confirm 1"))
	s.checkNewOS(out)
	s.find(out, `(is passed through to a guest)`)
}

// manualCommand is the command of docs/without-pxe.md.
func (s *rentedServer) manualCommand(host string) string {
	return fmt.Sprintf("lpmos install --ssh '%s' --image debian --ssh-keys %s.pub --erase-data --fast-boot --wait", host, s.key.file)
}

// find returns the first group of a pattern that has to be in a command's output.
func (s *rentedServer) find(out, pattern string) string {
	s.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if match == nil {
		s.t.Fatalf("got\n%s\nwant a match of %s", out, pattern)
	}
	return match[1]
}

// checkNewOS takes the output of the install.
func (s *rentedServer) checkNewOS(out string) {
	s.t.Helper()
	if want := `ext4 "archive", mounted at /srv`; !strings.Contains(out, want) {
		s.t.Errorf("the review does not describe the data disk as %s", want)
	}
	const isNewOS = `test ! -e /old-os && test $(hostname -f) = rented.example.org`
	s.awaitBoot("debian", "true")
	s.followLastLines(out)
	s.checkEveryAddress("debian", isNewOS)

	bootID := strings.TrimSpace(s.run(s.ssh("debian", remoteAddress, "cat /proc/sys/kernel/random/boot_id")))
	line := s.lines(s.machine.Name)
	_ = s.ssh("debian", remoteAddress, "sudo systemctl reboot").Run() // the connection may end first
	s.waitSerial(s.machine.Name, `BdsDxe: starting`, line)
	s.waitSerial(s.machine.Name, ` login:`, line)
	s.awaitBoot("debian", "! grep -q "+bootID+" /proc/sys/kernel/random/boot_id")
	s.checkEveryAddress("debian", isNewOS)

	for _, disk := range s.dataDisks {
		if err := shell(`cmp "$1" "$2"`, s.data, disk.Path); err != nil {
			s.t.Errorf("disk %s has changed: %v", disk.Serial, err)
		}
	}
}

// followLastLines types the commands with which the install ends.
func (s *rentedServer) followLastLines(out string) {
	s.t.Helper()
	login := s.find(out, `log in to \S+ +(ssh .*)`)
	if said, err := s.typed(login + " true").CombinedOutput(); err == nil {
		s.t.Errorf("%s succeeded with the old host key in known_hosts, want a refusal: %s", login, said)
	}
	s.run(s.typed(s.find(out, `(ssh-keygen -R .*)\n$`)))
	s.run(s.typed(login + " true"))
	accepted := s.find(s.run(s.typed("ssh-keygen -l -f "+s.home+"/known_hosts")), `(SHA256:\S+)`)
	s.find(out, `new host key .*(`+regexp.QuoteMeta(accepted)+`)`)
}
