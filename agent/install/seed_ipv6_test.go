package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestOnlyAnIPv6OnlyNetworkGetsItsHook(t *testing.T) {
	t.Parallel()
	for config, want := range map[string]bool{wire.IPv6Only: true, "dhcp4: false": false} {
		var g wire.Grant
		g.Plan.FirstBoot.NetworkConfig = config
		if got := strings.Contains(vendorData(g, hostKey{}), "lpmos-ipv6-only"); got != want {
			t.Errorf("%s: has the hook: %v, want %v", config, got, want)
		}
	}
}

func TestTheIPv6OnlyHookDisablesIPv4Once(t *testing.T) {
	t.Parallel()
	for profile, added := range map[string]string{
		"[ipv6]\nmethod=manual\n":                      "\n[ipv4]\nmethod=disabled\n",
		"[ipv4]\nmethod=auto\n[ipv6]\nmethod=manual\n": "",
		"[connection]\nslave-type=bond\n":              "",
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "cloud-init-nic1.nmconnection")
		if err := os.WriteFile(file, []byte(profile), 0o600); err != nil {
			t.Fatal(err)
		}
		script := strings.NewReplacer("/etc/NetworkManager/system-connections", dir, "nmcli", "true").Replace(ipv6OnlyHook)
		for range 2 {
			out, err := exec.Command("sh", "-c", script).CombinedOutput()
			if err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		got, err := os.ReadFile(file)
		if err != nil || string(got) != profile+added {
			t.Errorf("got %q (%v), want %q", got, err, profile+added)
		}
	}
}
