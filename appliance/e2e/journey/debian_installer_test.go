//go:build system

package journey

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/images/initramfs"
)

// debianProbe runs beside Debian's installer, and changes nothing. Once the installer has saved the preseed's answers
// and turns to its mirror, the probe POSTs the installer's state to @URL@.
const debianProbe = `#!/bin/sh
(
  until pidof choose-mirror && grep -q partman-auto/disk /var/lib/cdebconf/questions.dat; do sleep 2; done
  {
    echo "hostname: $(cat /etc/hostname)"
    echo "DHCP client: [$(pidof udhcpc dhclient)]"
    ip -4 addr; ip route
    cat /etc/resolv.conf /etc/network/interfaces
    grep -E '^(Name|Value):' /var/lib/cdebconf/questions.dat
  } >/tmp/state
  wget -O /dev/null --post-file=/tmp/state @URL@
) >/dev/null 2>&1 </dev/null &
`

// Debian's installer runs with the built-in preseed until it needs its mirror, which the rack does not have.
// So it never loads its disk drivers, and the test reads the chosen disk from its debconf database.
func TestDebiansInstallerTakesItsSettingsFromAnInstall(t *testing.T) {
	t.Parallel()
	r := emptyRack(t, lab.Options{Disks: 2, MemoryMB: 1024})
	m := r.state().Machines[0]
	r.powerOn(m.Name)

	var state atomic.Value
	mux := http.NewServeMux()
	mux.HandleFunc("POST /state", func(_ http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body) // a short body fails the checks
		state.Store("from " + req.RemoteAddr + "\n" + string(body))
	})
	server := r.serve(mux)
	probe := initramfs.New()
	probe.File("lib/debian-installer-startup.d/S99probe", 0o755, []byte(strings.Replace(debianProbe, "@URL@", server+"/state", 1)))
	var archive bytes.Buffer
	_, err := probe.WriteTo(&archive)
	r.do(err)
	probeFile := filepath.Join(t.TempDir(), "probe.cpio")
	r.do(os.WriteFile(probeFile, archive.Bytes(), 0o600))

	add := r.lpmos("profile", "add", "debian", "--from-debian", "--mirror", server+"/debian", "--initrd", probeFile)
	add.Env = append(add.Env, "XDG_CACHE_HOME="+filepath.Join(repository(t), "build/cache"))
	r.run(add)
	r.declareStaticMachine(m, "deb-01", newKey(t))
	r.run(r.lpmos("install", "deb-01", "--profile", "debian", "--confirm", "1"))
	r.waitSerial(m.Name, "LPMOS: booting profile debian, once", 0)
	r.await("the installer reaches its mirror", func() bool { return state.Load() != nil })

	got, disk := state.Load().(string), "/dev/disk/by-id/virtio-"+m.Disks[1].Serial
	for _, want := range []string{
		"from " + staticAddress + ":",
		"hostname: deb-01\n",
		"DHCP client: []\n",
		"inet " + staticAddress + "/24 ",
		"default via " + staticGateway + " ",
		"nameserver " + staticDNS + "\n",
		" inet static\n",
		"Name: partman-auto/disk\nValue: " + disk + "\n",
		"Name: grub-installer/bootdev\nValue: " + disk + "\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the installer's state lacks %q", want)
		}
	}
	if status := r.task(r.machineNamed("deb-01").TaskID).Status; status != wire.StatusInstalling {
		t.Errorf("the task is %s, want %s", status, wire.StatusInstalling)
	}
	if t.Failed() {
		t.Logf("the installer's state:\n%s", got)
	}
}
