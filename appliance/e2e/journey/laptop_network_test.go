//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// These addresses exist only in the test's network namespaces.
const (
	homeRouterAddress = "198.51.100.2"
	jumpHostAddress   = "192.0.2.2"
	hostedAddress     = "203.0.113.10"
	hostedGateway     = "203.0.113.1"
)

// laptopNetwork is the path from a laptop to a hosted server. Each field is the file of a network namespace.
//
//	laptop ── home router (NAT) ── firewall ── server
//	                                  └── jump host
type laptopNetwork struct{ laptop, homeRouter, firewall, jumpHost string }

func (l *laptopRig) newNamespace() string {
	ns, err := netns.New()
	l.do(err)
	l.t.Cleanup(func() { _ = ns.Close() })
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), ns.Fd())
}

// inNamespace returns the output of a script that has to succeed.
func (l *laptopRig) inNamespace(namespace, script string) string {
	l.t.Helper()
	out, err := exec.Command("nsenter", "--net="+namespace, "sh", "-ec", script).CombinedOutput()
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// buildNetwork takes the server off the rack's switch. The firewall admits only the SSH port, and only from the given
// address. It lets the server open no connection, and has no route to the laptop's own address.
func (l *laptopRig) buildNetwork(admitted string) {
	l.net = laptopNetwork{
		laptop: l.newNamespace(), homeRouter: l.newNamespace(), jumpHost: l.newNamespace(),
		firewall: fmt.Sprintf("/proc/%d/ns/net", l.state().PID),
	}
	connect := func(router, port, gateway, host, address string) {
		l.inNamespace(router, fmt.Sprintf(`echo 1 >/proc/sys/net/ipv4/ip_forward
			ip link add %[1]s up type veth peer name uplink netns %[2]s
			ip address add %[3]s/24 dev %[1]s`, port, host, gateway))
		l.inNamespace(host, fmt.Sprintf(`ip link set lo up; ip link set uplink up
			ip address add %s/24 dev uplink; ip route add default via %s`, address, gateway))
	}
	connect(l.net.firewall, "isp", "198.51.100.1", l.net.homeRouter, homeRouterAddress)
	connect(l.net.firewall, "bastion", "192.0.2.1", l.net.jumpHost, jumpHostAddress)
	connect(l.net.homeRouter, "wifi", "192.168.1.1", l.net.laptop, "192.168.1.2")

	l.inNamespace(l.net.homeRouter, `nft 'table ip home {
		chain outgoing { type nat hook postrouting priority srcnat; oifname uplink masquerade random; }
		chain incoming { type filter hook forward priority filter; iifname uplink ct state != { established, related } drop; }
		chain outage { type filter hook forward priority filter; }
	}'`)
	l.inNamespace(l.net.firewall, fmt.Sprintf(`ip link set %[1]s nomaster; ip address add %[2]s/24 dev %[1]s
	nft 'table inet hoster {
		chain local { type filter hook input priority filter; iifname %[1]s reject; }
		chain routed {
			type filter hook forward priority filter
			ct state established accept
			oifname %[1]s ip saddr %[3]s tcp dport %[4]s accept
			oifname %[1]s drop
			iifname %[1]s drop
		}
	}'`, l.machine.Tap, hostedGateway, admitted, l.port))
}

// cutLink drops every packet of the laptop. Neither end is told.
func (l *laptopRig) cutLink() {
	l.inNamespace(l.net.homeRouter, "nft add rule ip home outage drop")
}

func (l *laptopRig) restoreLink() {
	l.inNamespace(l.net.homeRouter, "nft flush chain ip home outage")
}

func (l *laptopRig) limitUpload(mbitPerSecond int) {
	l.inNamespace(l.net.homeRouter,
		fmt.Sprintf("tc qdisc replace dev uplink root tbf rate %dmbit burst 256k latency 100ms", mbitPerSecond))
}

// uploaded is the number of bytes that have left the home router.
func (l *laptopRig) uploaded() int {
	bytes, err := strconv.Atoi(l.inNamespace(l.net.homeRouter, `awk '$1 == "uplink:" { print $10 }' /proc/net/dev`))
	l.do(err)
	return bytes
}

// startJumpHost runs the image's OpenSSH server in a chroot. Its user can forward connections, but has no shell.
func (l *laptopRig) startJumpHost(image string) {
	dir := l.t.TempDir()
	sshd := exec.Command("nsenter", "--net="+l.net.jumpHost, "unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", `
		cp --sparse=always "$1" disk; mkdir root
		mount -o loop,offset=$(($(partx -g -o START -n 3 disk) * 512)) disk root
		mount --bind /dev root/dev
		mkdir -p root/run/sshd
		install -m 644 "$2" root/etc/ssh/owner
		ssh-keygen -q -t ed25519 -N '' -f root/etc/ssh/ssh_host_ed25519_key
		chroot root useradd --password '*' --shell /usr/sbin/nologin jump
		exec chroot root /usr/sbin/sshd -D -e -o UsePAM=no -o AuthorizedKeysFile=/etc/ssh/owner`,
		"sh", image, l.key.file+".pub")
	log, err := os.Create(filepath.Join(dir, "log"))
	l.do(err)
	sshd.Dir = dir
	sshd.Stderr = log
	sshd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	l.do(sshd.Start())
	l.do(log.Close())
	l.t.Cleanup(func() {
		_ = sshd.Process.Kill()
		_ = sshd.Wait()
		text, _ := os.ReadFile(log.Name())
		l.t.Logf("the jump host accepted %d logins, and its log ends with\n%s",
			strings.Count(string(text), "Accepted publickey"), text[max(0, len(text)-1000):])
	})
	l.await("the jump host listens", func() bool { return l.inNamespace(l.net.jumpHost, "ss -Hlt") != "" })
}
