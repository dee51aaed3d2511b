//go:build system

package journey

import (
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// backends are the packages of each network backend that Debian serves, and of the common combinations.
var backends = []struct {
	packages string
	evidence string // the file that shows that cloud-init has chosen this backend
}{
	{"ifupdown", "/etc/network/interfaces.d/50-cloud-init"},
	{"ifupdown+network-manager", "/etc/network/interfaces.d/50-cloud-init"},
	{"ifupdown+systemd-resolved", "/etc/network/interfaces.d/50-cloud-init"},
	{"network-manager", "/etc/NetworkManager/system-connections/cloud-init-*"},
	{"netplan.io+udev", "/etc/netplan/50-cloud-init.yaml"},
	{"systemd", "/etc/systemd/network/10-cloud-init-*"},
}

// effectiveNetwork prints what the kernel and the resolver use. systemd-resolved lists its servers in a file of its own.
const effectiveNetwork = `ip -o address show scope global | awk '{ print $4 }'
{ ip -4 route; ip -6 route; } | grep ' via ' | cut -d' ' -f1-3
file=/etc/resolv.conf
if grep -q '^nameserver 127.0.0.53' $file; then file=/run/systemd/resolve/resolv.conf; fi
grep -E '^(nameserver|search)' $file | sort -u
systemctl --failed --no-legend`

const wantedNetwork = `192.0.2.10/24
2001:db8::10/64
default via 192.0.2.1
198.51.100.0/24 via 192.0.2.2
2001:db8:9::/48 via fe80::1
default via 2001:db8::1
nameserver 192.0.2.53
nameserver 192.0.2.54
search example.org
`

var ipv6Route = regexp.MustCompile(`(?m)^.* via .*::.*\n`)

// cloud-init reports success even if nothing applies what it wrote. So each prepared OS boots on the first-boot data of
// a real install, in a network namespace of its own.
//
//tier:no-qemu
func TestEveryNetworkBackendAppliesAStaticAddress(t *testing.T) {
	t.Parallel()
	releases := []string{"bookworm", "trixie"}
	for _, release := range releases { // before the rack takes cores
		for _, b := range backends {
			builtImage(t, "backends/"+release+"/"+b.packages)
		}
	}
	r := newContainerRack(t)
	r.run(r.lpmos("machine", "set", "web-01", "--address", "192.0.2.10/24", "--gateway", "192.0.2.1",
		"--address6", "2001:db8::10/64", "--gateway6", "2001:db8::1"))
	r.run(r.lpmos("install", "web-01", "--image", "cloud", "--ssh-keys", newKey(t).file+".pub", "--confirm", "1", "--static", "--ipv6",
		"--dns", "192.0.2.53,192.0.2.54", "--search", "example.org", "--route", "198.51.100.0/24 via 192.0.2.2",
		"--route", "2001:db8:9::/48 via fe80::1"))
	r.awaitWrittenDisk()
	for _, release := range releases {
		for _, b := range backends {
			t.Run(release+"/"+b.packages, func(t *testing.T) {
				inside := r.bootAlone(t, builtImage(t, "backends/"+release+"/"+b.packages))
				got, want := "", wantedNetwork
				// The manual lists this limit of cloud-init 22.4.
				losesIPv6Routes := release == "bookworm" && (b.packages == "network-manager" || b.packages == "systemd")
				wait := testkit.Wait{Every: time.Second, Explain: func() string {
					return "the OS has\n" + got + "want\n" + want + inside("journalctl -b | tail -n 100")
				}}
				wait.Until(t, "the OS has booted", func() bool { return inside("systemctl is-active cloud-config") == "active\n" })
				wait.Patience = 30 * time.Second
				wait.Until(t, "it has the network of the install", func() bool {
					got = inside(effectiveNetwork)
					if losesIPv6Routes {
						got, want = ipv6Route.ReplaceAllString(got, ""), ipv6Route.ReplaceAllString(want, "")
					}
					return got == want
				})
				if out := inside("ls " + b.evidence + " >/dev/null"); out != "" {
					t.Errorf("cloud-init has chosen another backend: %s", out)
				}
			})
		}
	}
}

// usedScript makes a root look as if somebody had set it up: with another DNS server, and with networkd enabled if
// nothing else manages the network.
const usedScript = `cd "$1"
[ -L etc/resolv.conf ] || echo 'nameserver 203.0.113.53' >etc/resolv.conf
[ -e sbin/ifup ] || [ -e usr/bin/nmcli ] || systemctl --quiet --root . enable systemd-networkd`

// vethScript lets netplan find the NIC, which it matches by a permanent MAC address that a veth does not have.
const vethScript = `mkdir -p "$1/etc/systemd/network/10-netplan-nic1.network.d"
printf '[Match]\nPermanentMACAddress=\nMACAddress=%s\n' "$2" >"$1/etc/systemd/network/10-netplan-nic1.network.d/veth.conf"`

// bootAlone boots an image with the machine's first-boot data and MAC address, and with nothing else on its link.
// The result runs a script in that OS, and returns what it has printed.
func (r *containerRack) bootAlone(t *testing.T, image string) (inside func(script string) string) {
	do := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	files := t.TempDir()
	do(shell(`mount -o ro,loop,offset=1048576 "$1" "$2"`, image, files))
	t.Cleanup(func() { do(shell(`umount --lazy "$1"`, files)) })
	root := r.seededRoot(t, files)
	mac := r.machineNamed("web-01").BootMAC
	do(shell(usedScript, root))
	do(shell(vethScript, root, mac))

	network, link := testkit.NewNetwork(t), testkit.NewNetwork(t)
	do(shell(`nsenter -t "$1" -n ip link add eth0 address "$3" type veth peer name switch0 netns "$2"
nsenter -t "$2" -n ip link set switch0 up`, network.PID, link.PID, mac))
	// systemd stops when a console that nobody reads is full.
	nspawn, _ := bootContainer(t, root, network.PID, "--capability=CAP_NET_ADMIN", "--console=read-only")
	return func(script string) string {
		// Until systemd runs, there is nothing to enter, and the output says so.
		pid, _ := exec.Command("pgrep", "-x", "-P", strconv.Itoa(nspawn), "systemd").Output()
		out, _ := exec.Command("nsenter", "-t", strings.TrimSpace(string(pid)), "--all", "sh", "-c", script).CombinedOutput()
		return string(out)
	}
}
