//go:build system

package journey

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
)

// debianProbe runs beside Debian's installer, and changes nothing. Once the installer has saved the preseed's answers
// and turns to its mirror, the probe POSTs the installer's state to @URL@.
const debianProbe = `#!/bin/sh
(
  until pidof choose-mirror && grep -q partman-auto/disk /var/lib/cdebconf/questions.dat; do sleep 2; done
  {
    echo "hostname: $(cat /etc/hostname)"
    echo "console: $(cat /var/run/console-devices)"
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
// The node's kernel_args move the installer to the serial console.
func TestDebiansInstallerTakesItsSettingsFromAnInstall(t *testing.T) {
	t.Parallel()
	r := emptyRack(t, lab.Options{Disks: 2, MemoryMB: 1024,
		NodeConfig: map[string]any{"kernel_args": "no_timer_check console=ttyS0,115200"}})
	m := r.state().Machines[0]
	r.powerOn(m.Name)

	var state atomic.Value
	mux := http.NewServeMux()
	mux.HandleFunc("POST /state", func(_ http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body) // a short body fails the checks
		state.Store("from " + req.RemoteAddr + "\n" + string(body))
	})
	server := r.serve(mux)
	probe := r.extraInitrd(map[string]string{startupScript: strings.Replace(debianProbe, "@URL@", server+"/state", 1)})
	r.addDebianProfile("--from-debian", "--mirror", server+"/debian", "--initrd", probe)
	r.declareStaticMachine(m, "deb-01", newKey(t))
	r.run(r.lpmos("install", "deb-01", "--profile", "debian", "--confirm", "1"))
	r.waitSerial(m.Name, "LPMOS: booting profile debian, once", 0)
	r.await("the installer reaches its mirror", func() bool { return state.Load() != nil })

	got, disk := state.Load().(string), "/dev/disk/by-id/virtio-"+m.Disks[1].Serial
	for _, want := range []string{
		"from " + staticAddress + ":",
		"hostname: deb-01\n",
		"console: /dev/ttyS0 \n",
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
