//go:build linux

package answers

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// runScript runs a format's commands on files in a temporary directory, and compares the files afterwards.
func runScript(t *testing.T, format string, link wire.Link, hostname string, before, want map[string]string) {
	t.Helper()
	root := t.TempDir()
	for name, text := range before {
		if err := os.MkdirAll(filepath.Dir(root+name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	script, err := Network(format, link, hostname)
	if err != nil {
		t.Fatal(err)
	}
	script = strings.NewReplacer("{{mac}}", mac, "/target/etc/", "target/etc/", " /sys/", " ./sys/",
		"source /etc/", "source /etc/", "/etc/", "etc/").Replace(script)
	cmd := exec.Command("sh", "-ec", "ifreload() { echo yes >reloaded; }\n"+script)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Fatalf("%v: %s\n%s", err, out, script)
	}
	for name, text := range want {
		got, _ := os.ReadFile(root + name) // a missing file counts as empty
		if string(got) != text {
			t.Errorf("%s is\n%s\nwant\n%s", name, got, text)
		}
	}
}

func withEverything(l *wire.Link) {
	l.MTU = 9000
	l.DNS = []string{"10.0.0.53", "10.0.0.54"}
	l.Search = []string{"a.example", "b.example"}
	l.Routes = append(l.Routes, wire.LinkRoute{To: "172.16.0.0/12", Via: "192.0.2.9", OnLink: true, Metric: 7})
}

const (
	fullResolver = "search a.example b.example\nnameserver 10.0.0.53\nnameserver 10.0.0.54\n"
	fullRoute    = "\tpost-up ip route replace 172.16.0.0/12 via 192.0.2.9 dev $IFACE metric 7 onlink\n"
)

func TestDebianScriptConfiguresTheBootNIC(t *testing.T) {
	t.Parallel()
	const interfaces, resolver = "/target/etc/network/interfaces", "/target/etc/resolv.conf"
	const start = "source /etc/network/interfaces.d/*\n\nauto lo\niface lo inet loopback\n\nauto eno2\niface eno2 inet "
	const options = "\tpre-up ip link set dev $IFACE mtu 9000\n" + fullRoute
	installed := map[string]string{interfaces: "netcfg's", resolver: "netcfg's", "/target/etc/dhcp/dhclient.conf": "old\n",
		"/target/etc/hosts":           "127.0.1.1\tweb1.dhcp.example\tweb1\n",
		"/sys/class/net/eno1/address": "52:54:00:00:00:02\n", "/sys/class/net/eno2/address": mac + "\n"}
	dhcp := wire.Link{MAC: "{{mac}}", DHCP: true}
	runScript(t, "debian-script", dhcp, "web1", installed, installed)
	runScript(t, "debian-script", static(withEverything), "web1", installed, map[string]string{resolver: fullResolver,
		interfaces: start + "static\n\taddress 10.0.0.5/22\n\tgateway 10.0.0.1\n" + options})
	withEverything(&dhcp)
	runScript(t, "debian-script", dhcp, "web1.example.org", installed, map[string]string{interfaces: start + "dhcp\n" + options,
		"/target/etc/hosts": "127.0.1.1 web1.example.org web1\n", "/target/etc/dhcpcd.conf": "",
		"/target/etc/dhcp/dhclient.conf": "old\nsupersede domain-name-servers 10.0.0.53, 10.0.0.54;\n" +
			"supersede domain-search \"a.example\", \"b.example\";\n"})
}

func TestProxmoxScriptConfiguresTheBridgeAndItsPort(t *testing.T) {
	t.Parallel()
	const interfaces, resolver = "/etc/network/interfaces", "/etc/resolv.conf"
	file := func(port, bridge string) string {
		return "iface eno1 inet manual\n" + port + "\nauto vmbr0\niface vmbr0 inet static\n\taddress 10.0.0.5/22\n" + bridge +
			"\tbridge-ports eno1\n\niface eno10 inet manual\n"
	}
	const gateway = "\tgateway 10.0.0.1\n"
	installed := map[string]string{interfaces: file("", gateway), resolver: "search home.arpa\nnameserver 10.0.0.53\n"}
	runScript(t, "proxmox-script", wire.Link{MAC: mac, DHCP: true}, "pve1", installed, installed)
	runScript(t, "proxmox-script", static(nil), "pve1", installed, installed)
	runScript(t, "proxmox-script", static(withEverything), "pve1", installed, map[string]string{resolver: fullResolver,
		interfaces: file("\tmtu 9000\n", "\tmtu 9000\n"+fullRoute+gateway), "/reloaded": "yes\n"})
	runScript(t, "proxmox-script", wire.Link{MAC: mac, Addresses: []string{"10.0.0.5/22"}}, "pve1", installed,
		map[string]string{resolver: "search home.arpa\n", interfaces: file("", ""), "/reloaded": "yes\n"})
}
