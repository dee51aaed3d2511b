//go:build system

package journey

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/ui/api/client"
)

const (
	// lpmos setup at a terminal, declining the backups that the test schedules later.
	answerSetup = `printf 'eno1\ndhcp\nall\nno\n' | script -qec 'lpmos setup' /dev/null`
	// The version of the process, which need not be that of the file.
	runningVersion = `/proc/$(systemctl show -P MainPID lpmos)/exe --version`
	// Nothing runs, nothing will at the next boot, and no UDP port is open.
	notServing = `test $(systemctl show -P ActiveState lpmos) = inactive; test -z "$(find /etc/systemd -name lpmos.service)"; test $(wc -l </proc/net/udp) = 1`
)

// TestPackages takes one host through the life of each kind of package, as docs/install.md and
// docs/upgrade.md describe it. Each part leaves the host clean for the next.
//
//tier:no-qemu
func TestPackages(t *testing.T) {
	needDebian(t)
	packagesOf(t, "last")
	packagesOf(t, "next")
	isolated(t, func() {
		d := bootDebian(t)
		d.lifeOfTheDeb()
		d.run("dpkg -i /mnt/later/*.deb >/dev/null")
		d.fromTarballToDeb()
		d.lifeOfTheRPM()
	})
}

func (d *debianRoot) lifeOfTheDeb() {
	d.run("apt install -qy /mnt/last/*.deb", "1 newly installed", "sudo lpmos setup")
	d.run("ls /usr/share/man/man1/lpmos-up.1.gz /usr/share/bash-completion/completions/lpmos")
	d.run("! lpmos setup", "no network is configured")
	d.run(notServing)
	d.run(answerSetup, "The node is running")
	d.run("lpmos status --json", `"168h0m0s"`) // permanent_lease_time
	d.run("systemctl is-enabled lpmos; lpmos login-link; lpmos setup-code; lpmos image import --name tiny /root/tiny.raw")
	d.installMachine(0, func() {})

	d.useOwnKey()
	d.run("systemctl reload lpmos; sha256sum /etc/lpmos/* >/root/sums")
	d.installMachine(1, func() {
		d.upgradeWithASlip("apt install -qy /mnt/next/*.deb")
		d.run("dpkg -i /mnt/next/*.deb 2>&1", "no backup was made")
		d.run(runningVersion, "v0.0.2")
	})

	d.run("test ! -e /etc/systemd/system/lpmos-backup.timer; lpmos status", "none; see lpmos backup")
	d.run("lpmos setup --backup-dir /srv/backups; systemctl is-active lpmos-backup.timer; lpmos status", "minute ago")
	d.run("mv /srv/backups /srv/away; dpkg -i /mnt/next/*.deb 2>&1; mv /srv/away /srv/backups", "no backup was made")
	d.run("dpkg -i /mnt/next/*.deb; systemctl start lpmos-backup; rm /srv/backups/before-upgrade-*.age")

	d.run("apt remove -qy lpmos; test ! -e /usr/bin/lpmos")
	d.run(`test -z "$(find /etc/systemd -name 'lpmos-backup*')"; rm /srv/backups/lpmos-*.age`)
	d.run(notServing)
	d.run("apt install -qy /mnt/next/*.deb; lpmos setup; sha256sum -c /root/sums")
	d.installMachine(2, func() {})
	d.run("apt purge -qy lpmos")
	d.nothingLeft()
}

func (d *debianRoot) fromTarballToDeb() {
	d.run("tar -C /usr/local --strip-components=1 --no-overwrite-dir -xf /mnt/last/*.tar.gz; lpmos unit >/etc/systemd/system/lpmos.service")
	d.run(answerSetup)
	d.run("lpmos image import --name tiny /root/tiny.raw; readlink /var/lib/lpmos; getent passwd lpmos", "private/lpmos", "Dynamic User")
	d.installMachine(0, func() {})

	d.run("apt install -qy /mnt/next/*.deb; apt purge -qy lpmos", "were kept")
	d.run("apt install -qy /mnt/next/*.deb", "manually installed node")
	d.run(runningVersion, "v0.0.1")
	d.run("systemctl disable --now lpmos; rm /etc/systemd/system/lpmos.service /usr/local/bin/lpmos; /usr/bin/lpmos setup")
	d.run(runningVersion, "v0.0.2")
	d.run("stat -c '%F of %U' /var/lib/lpmos", "directory of lpmos")
	d.installMachine(1, func() {})
	d.run("apt purge -qy lpmos; find /usr/local/share -name '*lpmos*' -prune -exec rm -r {} +")
	d.nothingLeft()
}

// Debian's rpm knows nothing of what dpkg has installed, hence --nodeps.
func (d *debianRoot) lifeOfTheRPM() {
	d.run("rpm -i --nodeps /mnt/last/*.rpm", "sudo lpmos setup")
	d.run(notServing)
	d.run(answerSetup)
	d.run("lpmos image import --name tiny /root/tiny.raw")
	d.installMachine(0, func() {
		d.upgradeWithASlip("rpm -U --nodeps /mnt/next/*.rpm")
		d.run("lpmos config check && lpmos setup --upgrade && systemctl try-restart lpmos")
		d.run("rpm -V --nodeps lpmos; systemctl is-enabled lpmos")
		d.run(runningVersion, "v0.0.2")
	})
	d.run("rpm -e lpmos; ls /etc/lpmos/lpmos.yaml /var/lib/lpmos/trust")
	d.run(notServing)
	d.run("rm -rf /var/lib/lpmos /etc/lpmos /etc/systemd/system/lpmos.service.d; userdel lpmos")
	d.nothingLeft()
}

// upgradeWithASlip upgrades while the configuration has a tab in it, and then corrects the file.
func (d *debianRoot) upgradeWithASlip(upgrade string) {
	d.run(`cp /etc/lpmos/lpmos.yaml /root/good.yaml; printf 'hosts:\n  \t- lpmos.test\n' >>/etc/lpmos/lpmos.yaml`)
	d.run(upgrade+" 2>&1", "indented with a tab", "was not restarted")
	d.run(runningVersion, "v0.0.1")
	d.run("cat /root/good.yaml >/etc/lpmos/lpmos.yaml; rm /root/good.yaml")
}

// installMachine installs machine number n, which waits at its first write until meanwhile has returned.
// Afterwards the node has to know of this install and of the n before it.
func (s *site) installMachine(n int, meanwhile func()) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Minute)
	var machine sync.WaitGroup
	defer machine.Wait()
	defer cancel()
	held, release := context.WithCancel(ctx)
	defer release()
	writing, ended := make(chan struct{}), make(chan error, 1)
	begin := sync.OnceFunc(func() { close(writing) })
	o := sim.Options{Device: "eth0", Dir: s.TempDir(), First: n, Machines: 1, Install: 1, Quick: true, Approve: (&load{site: s}).approve, Say: s.say,
		BeforeWrite: func(string) { begin(); <-held.Done() }}
	machine.Go(func() {
		_, err := sim.Run(ctx, o)
		ended <- err
	})
	select {
	case <-writing:
	case err := <-ended:
		s.Fatalf("machine %d never wrote to its disk: %v", n, err)
	}
	meanwhile()
	release()
	s.must(<-ended)
	// Simulated machines leave their addresses on the card.
	s.must(shell("ip addr flush dev eth0; ip addr add 10.0.0.2/24 dev eth0"))

	tasks, err := s.hosts[0].Tasks(ctx, client.TaskFilter{})
	if err != nil || len(tasks) != n+1 {
		s.Fatalf("the node knows %d installs, want %d: %v", len(tasks), n+1, err)
	}
	for _, t := range tasks {
		if t.Status != wire.StatusCompleted || t.Generation != 1 {
			s.Fatalf("the install of %s is %s after %d attempts", t.TargetMAC, t.Status, t.Generation)
		}
	}
	s.say("machine %d is installed", n)
}

// useOwnKey gives the dashboard a key that only root and the service can read.
func (d *debianRoot) useOwnKey() {
	donor := httptest.NewTLSServer(nil)
	donor.Close()
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	d.must(err)
	d.must(os.WriteFile(d.dir+"/root/key.pem", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	d.must(os.WriteFile(d.dir+"/root/cert.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}), 0o600))
	d.run(`install -g lpmos -m 640 /root/cert.pem /root/key.pem /etc/lpmos/
		printf 'listen: 10.0.0.1:8443\ntls_cert: /etc/lpmos/cert.pem\ntls_key: /etc/lpmos/key.pem\n' >>/etc/lpmos/lpmos.yaml
		lpmos config check; systemctl restart lpmos`)
	roots := x509.NewCertPool()
	roots.AddCert(donor.Certificate())
	conn, err := tls.Dial("tcp", "10.0.0.1:8443", &tls.Config{RootCAs: roots, ServerName: donor.Certificate().DNSNames[0]})
	d.must(err)
	d.must(conn.Close())
}

func (d *debianRoot) nothingLeft() {
	d.Helper()
	d.run(notServing)
	if left := d.run(`find / /tmp -xdev -path /sys -prune -o -path /mnt -prune -o \( -iname '*lpmos*' -o -nouser -o -nogroup \) -print
		grep lpmos /etc/passwd /etc/shadow /etc/group /etc/gshadow /var/lib/dpkg/status || true`); left != "" {
		d.Fatal("that was left behind")
	}
}

//tier:no-qemu
func TestPackagesSortInTheOrderOfCommits(t *testing.T) {
	described := []string{"1a2b3c4", "v0.4.0", "v0.4.0+dev", "v0.4.0+20261230120545.ffffffff", "v0.4.0+20261231090000.11111111",
		"v0.4.0+20261231090000.11111111.dirty", "v1.2.0-rc1", "v1.2.0-rc1-3-gffff", "v1.2.0-rc1+20270101000000.11111111",
		"v1.2.0-rc2", "v1.2.0", "v1.2.0-9-gffff", "v1.2.0-10-g1111", "v1.2.0-10-g1111-dirty", "v1.2.0+20270102000000.11111111",
		"v1.10.0"}
	for i, next := range described[1:] {
		if err := shell(`export SOURCE_DATE_EPOCH=1; a=$(../../host/packaging/version "$1"); b=$(../../host/packaging/version "$2"); dpkg --compare-versions "$a" lt "$b"`, described[i], next); err != nil {
			t.Errorf("%s does not come before %s: %v", described[i], next, err)
		}
	}
}
