//go:build system

package netboot

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// Only a DISCOVER holds up another server and its machines. So this node does not begin with one, and
// sends none once it knows the server, which real ones let it do by answering its INFORM.
//
//tier:no-qemu
func TestNobodyWaitsForTheSearch(t *testing.T) {
	testkit.Slow(t)
	long, err := time.ParseDuration(orDefault(os.Getenv(besideEnv), "4s"))
	if err != nil {
		t.Fatal(err)
	}
	dnsmasq := func(t *testing.T, w *ethernet) {
		testkit.Need(t, "dnsmasq")
		startBeside(t, w, []string{"DHCP, IP range"}, "dnsmasq", "-d", "--port=0", "--conf-file=/dev/null", "--interface=d1", "--bind-interfaces",
			"--dhcp-range=10.77.0.200,10.77.0.220,255.255.255.0,1h", "--dhcp-leasefile="+filepath.Join(t.TempDir(), "leases"), "--user=root", "--log-facility=-")
	}
	for _, c := range []struct {
		name  string
		start func(*testing.T, *ethernet)
	}{
		{"dnsmasq", dnsmasq},
		{"kea", func(t *testing.T, w *ethernet) { startKea(t, w) }},
		{"isc", func(t *testing.T, w *ethernet) { startISC(t, w, "") }},
		{"isc authoritative", func(t *testing.T, w *ethernet) { startISC(t, w, "authoritative;\n") }},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newEthernet(t)
			c.start(t, w)
			client := w.tenant(t)
			s := newSetup(t, ModeProxy)
			s.timePasses()
			if newSetup(t, ModeProxy).watch(s.link).mustDiscover(1) {
				t.Error("the search begins with a DISCOVER")
			}
			w.start(s)
			o := s.others[0]
			s.await(t, "the server is known", func() bool {
				o.mu.Lock()
				defer o.mu.Unlock()
				for _, k := range o.known {
					if k.informs || c.name == "isc" { // which answers no INFORM
						return true
					}
				}
				return false
			})
			client.keepsRenewing(t, long)
			if o.mustDiscover(probeFirst) {
				t.Errorf("the search goes on with a DISCOVER: %v", s.Stats())
			}
			if !s.othersHeard().Any || len(s.alarmTexts()) != 0 {
				t.Errorf("the network's server is known: %v, alarms: %q", s.othersHeard().Any, s.alarmTexts())
			}
		})
	}
}

// besideEnv is how long a client asks beside this node and another server, as in 10m.
const besideEnv = "LPMOS_TEST_BESIDE"
