//go:build long

package netboot

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// Another server hands out addresses just as quickly with this node beside it: a
// machine with a lease is answered at once, whatever this node does to find servers.
func TestNobodyWaitsForTheSearch(t *testing.T) {
	slow(t)
	long, err := time.ParseDuration(orDefault(os.Getenv(besideEnv), "4s"))
	if err != nil {
		t.Fatal(err)
	}
	dnsmasq := func(t *testing.T, w *ethernet) {
		path, err := exec.LookPath("dnsmasq")
		if err != nil {
			t.Skip("dnsmasq is not installed")
		}
		startBeside(t, w, []string{"DHCP, IP range"}, path, "-d", "--port=0", "--conf-file=/dev/null", "--interface=d1", "--bind-interfaces",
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
			before := client.slowest(t, time.Second)
			s := newSetup(t, ModeProxy)
			s.timePasses()
			w.start(s)
			if got := client.slowest(t, long); got > before+time.Second {
				t.Errorf("an answer took %s, and without this node %s", got, before)
			} else {
				t.Logf("for %s no answer took longer than %s, and without this node %s; %v", long, got, before, s.Stats())
			}
			if !s.othersHeard().Any || len(s.Alarms()) != 0 {
				t.Errorf("the network's server is known: %v, alarms: %q", s.othersHeard().Any, s.Alarms())
			}
		})
	}
}

// besideEnv is how long a client asks beside this node and another server, as in 10m.
const besideEnv = "LPMOS_TEST_BESIDE"
