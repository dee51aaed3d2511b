//go:build system

package journey

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
)

// debianWatcher copies the installer's log to the serial port, and the screen whenever it changes.
const debianWatcher = `#!/bin/sh
tail -f /var/log/syslog >/dev/ttyS0 2>&1 </dev/null &
while sleep 15; do
  screen=$(tr -cs 'A-Za-z0-9<>!/.:' ' ' </dev/vcs1)
  [ "$screen" = "$shown" ] || printf '\nSCREEN: %s\n' "$screen"
  shown=$screen
done >/dev/ttyS0 2>&1 </dev/null &
`

// debianFailure matches the help line of a dialog, at which the installer would wait forever, and other dead ends.
const debianFailure = `SCREEN: .*(<Tab> moves|nothing was written)|Menu item .* failed|Kernel panic`

// The DVD has no udebs with disk drivers, and the approved disk is blank.
//
//tier:full-debian
func TestDebiansInstallerEndsInALoginFromADVDWithBIOS(t *testing.T) {
	media := debianMedia(t)
	r := newDebianRack(t, "bios", "ahci")
	watcher := r.extraInitrd(map[string]string{startupScript: debianWatcher})
	r.addDebianProfile("--from-iso", filepath.Join(media, "dvd.iso"), "--initrd", watcher, "--args", emulatedInstallerArgs)
	r.installDebian()
}

// The approved disk has an array and a volume group. After partman has removed them, it scans the disks again.
//
//tier:full-debian
func TestDebiansInstallerEndsInALoginFromAMirrorWithUEFI(t *testing.T) {
	media := debianMedia(t)
	r := newDebianRack(t, "uefi", "ahci") // OVMF finds only the first disk on virtio-scsi
	approved := r.state().Machines[0].Disks[1]
	writeOldOS(t, approved.Path, "system", approved.Bytes)
	keyring, err := os.ReadFile(filepath.Join(media, "keyring.gpg"))
	r.do(err)
	extra := r.extraInitrd(map[string]string{
		startupScript: debianWatcher,
		"usr/share/keyrings/debian-archive-keyring.gpg": string(keyring),
	})
	mirror := r.serve(http.FileServer(http.Dir(media))) + "/debian"
	r.addDebianProfile("--from-debian", "--mirror", mirror, "--initrd", extra, "--args", emulatedInstallerArgs)
	r.installDebian("--erase-data")
}

// newDebianRack has one machine with two disks. The first disk has an old OS, and must be kept.
func newDebianRack(t *testing.T, firmware, bus string) *rack {
	r := emptyRack(t, lab.Options{Firmware: []string{firmware}, Disks: 2, DiskBus: bus, DiskBytes: 4 << 30, MemoryMB: 1024,
		NodeConfig: holdsUsedMachines})
	r.silence = installerSilence
	writeOldOS(t, r.state().Machines[0].Disks[0].Path, "data", 128<<20)
	return r
}

// installDebian installs the profile "debian" on the second disk with a static address, and checks the result.
func (r *rack) installDebian(flags ...string) {
	m := r.state().Machines[0]
	kept, approved := m.Disks[0], m.Disks[1]
	keptBefore := hashFile(r.t, kept.Path)
	key := newKey(r.t)
	r.powerOn(m.Name)
	r.declareStaticMachine(m, "deb-01", key)
	installed := r.start(r.lpmos(append([]string{"install", "deb-01", "--profile", "debian", "--confirm", "1", "--wait"}, flags...)...))

	// Each of these waits has its own timeout. OVMF tries SATA disks before the network, so there may be no further netboot.
	line := 0
	for _, pattern := range []string{"LPMOS: booting profile debian, once", "SCREEN: .*Installing the base system",
		"grub-install ran successfully", "Running /usr/lib/finish-install.d/94save-logs"} {
		match := r.waitSerial(m.Name, pattern+"|"+debianFailure, line)
		if regexp.MustCompile(debianFailure).MatchString(match.Text) {
			r.t.Fatalf("the console shows %q, want %q", match.Text, pattern)
		}
		line = match.Line
	}
	r.await("the OS reports its first boot", func() bool {
		var is profiled
		r.mustCall("GET", "/api/v1/machines/deb-01", nil, &is)
		return is.Phase == "installed" && is.LastBoot.CameUp != nil
	})
	installed()

	// lpmos machine ssh accepts only a host key that the OS has reported.
	got := r.run(r.machineSSH(key, "deb-01", `echo "hostname: $(hostname)"
		echo disks: $(for part in $(findmnt --fstab --evaluate -no SOURCE); do lsblk -ndo WWN $part; done | sort -u)
		ip -4 addr; ip route; cat /etc/resolv.conf /etc/network/interfaces; apt-config dump | grep Insecure`))
	for _, want := range []string{
		"hostname: deb-01\n",
		"disks: " + approved.WWN + "\n",
		"inet " + staticAddress + "/24 ",
		"default via " + staticGateway + " ",
		"nameserver " + staticDNS + "\n",
		" inet static\n",
		`Acquire::AllowInsecureRepositories "0"`,
	} {
		if !strings.Contains(got, want) {
			r.t.Errorf("the state of the installed OS lacks %q", want)
		}
	}
	r.do(r.c.PowerOff(r.ctx, m.Name))
	if hashFile(r.t, kept.Path) != keptBefore {
		r.t.Error("the disk that was not approved has changed")
	}
}
