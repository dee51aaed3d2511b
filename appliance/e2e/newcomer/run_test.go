//go:build system

package newcomer

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/appliance/testkit"
)

//tier:full-debian
func TestMakeRunOnDebian12(t *testing.T) { makeRun(t, "bookworm") }

//tier:full-debian
func TestMakeRunOnDebian13(t *testing.T) { makeRun(t, "trixie") }

// untouched prints what a guest has to leave alone. D-Bus starts some of systemd's own services on demand.
const untouched = `
systemctl list-unit-files --state=enabled --no-legend
systemctl --global list-unit-files --state=enabled --no-legend | sort # alone, it fails if there are none
systemctl list-units --type=service --state=running --no-legend --plain | cut -d' ' -f1 | grep -vE '^(systemd-|console-getty)'
ls /boot/initrd.img-* /etc/grub.d/10_linux
find /boot /etc/grub.d -printf '%p %T@\n' -type f -exec sha256sum {} \; | sort`

// mostPackages leaves room for libraries that this small server lacks and a usual one has.
const mostPackages = 70

func makeRun(t *testing.T, release string) {
	testkit.Need(t, "node", "chromium")
	testkit.Made(t, "ui/e2e/node_modules/.installed")
	h := boot(t, release)
	packages := func() int { return strings.Count(h.run("root", "dpkg-query --show"), "\n") }
	before, packagesBefore := h.run("root", untouched), packages()
	h.run("newcomer", "git clone -q /srv/lpmos.git; ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519")

	began := time.Now()
	term := h.open("cd lpmos && make run LISTEN=127.0.0.1:0")
	term.await(`qemu-system-x86 +emulator for the virtual machines`)
	term.await(`open http://127.0.0.1:\d+/#login=`)
	t.Logf("the link came after %s", time.Since(began).Round(time.Second))
	if strings.Contains(term.await(`debian-12 is ready|failed to add debian-12`), "failed") {
		t.Fatal("the image did not follow")
	}
	t.Logf("the image came after %s", time.Since(began).Round(time.Second))
	term.await(`m1 +reported`)
	term.await(`m2 +reported`)

	r := h.rack()
	pc, server := r.machine("m1").MAC, r.machine("m2").MAC
	r.makePC("m1")
	r.installInDashboard(server+"=server", pc+"=pc")
	r.awaitLogin(server, "server")
	r.awaitLogin(pc, "pc")

	r.lpmos("reinstall " + pc + " --next-boot --names again --confirm 1")
	r.awaitLogin(pc, "pc")
	r.bootFromNetworkOnce("m1")
	r.awaitLogin(pc, "again")

	term.press("\x03")
	testkit.Until(t, "Ctrl-C ends the command", term.hasEnded)
	ours := regexp.MustCompile(`lpmos|qemu|make|sudo|run-rack`)
	processes := func() string { return h.run("root", "ps -eo pid,stat,comm") }
	testkit.Wait{Every: time.Second, Explain: processes}.Until(t, "nothing of it is left", func() bool {
		return !ours.MatchString(processes())
	})
	changes := cmp.Diff(before, h.run("root", untouched))
	if changes != "" {
		t.Errorf("make run has changed the host:\n%s", changes)
	}
	added := packages() - packagesBefore
	t.Logf("%d packages were installed", added)
	if added > mostPackages {
		t.Errorf("that is more than %d", mostPackages)
	}
	foreign := h.run("root", "find /home/newcomer ! -user newcomer | head")
	if foreign != "" {
		t.Errorf("the user does not own these:\n%s", foreign)
	}
}
