//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// laptopRig is an ordinary user's laptop and a hosted server that runs Debian. There is no node.
type laptopRig struct {
	*rack
	laptopOptions
	net     laptopNetwork
	machine lab.MachineState
	key     sshKey
	files   string // the laptop's /home and /etc/passwd
	// newAddress is where the new OS is expected.
	newAddress string
}

type laptopOptions struct {
	firmware string
	port     string // of the server's sshd
	jumpHost bool
	// drive is the label of the provider's first-boot data. The image then names no cloud-init datasource.
	drive string
	// pool has the old OS lease its address from ISC dhcpd, by a DUID.
	pool bool
}

// newLaptopRig returns when the server's old OS is up.
func newLaptopRig(t *testing.T, o laptopOptions) *laptopRig {
	testkit.NeedRoot(t)
	testkit.Need(t, "nft", "tc", "ss", "setpriv", "mke2fs")
	image := quickDebian(t)
	l := &laptopRig{laptopOptions: o, key: newKey(t), files: t.TempDir(), newAddress: hostedAddress}
	l.rack = emptyRack(t, lab.Options{Firmware: []string{o.firmware}, MemoryMB: 1024, DiskBytes: 2 << 30})
	l.silence = patience // the server is idle while the command imports the image
	l.do(l.c.StopNode(l.ctx, l.Nodes()[0].Name))
	l.machine = l.state().Machines[0]
	if o.drive != "" {
		l.addProvidersDrive(image)
	}
	l.createUser(image)
	t.Cleanup(l.logNode)
	if o.jumpHost {
		l.buildNetwork(jumpHostAddress)
		l.startJumpHost(image)
		l.run(l.typed(fmt.Sprintf(`printf 'Host server\nHostName %s\nPort %s\nProxyJump jump@%s\n' >.ssh/config
			ssh-keyscan -T 60 %[3]s >.ssh/known_hosts`, hostedAddress, o.port, jumpHostAddress)))
	} else {
		l.buildNetwork(homeRouterAddress)
	}
	if o.pool {
		l.startPool()
	}
	l.writeOldOS(image)
	if o.firmware == "bios" {
		l.do(l.c.PutDiskFirst(l.ctx, l.machine.Name))
	}
	l.powerOn(l.machine.Name)
	l.awaitOldOS(0)
	return l
}

// createUser makes a home directory with nothing but the binary, the image and an SSH key.
func (l *laptopRig) createUser(image string) {
	l.do(shell(`cd "$1"
		printf '%s\n' root:x:0:0::/root:/bin/sh ada:x:4242:4242::/home/ada:/bin/sh >passwd
		mkdir -p home/ada/.ssh; chmod a+rX passwd home; cd home/ada
		cp "$2" lpmos; cp --sparse=always "$3" debian.raw
		cp "$4" .ssh/id_ed25519; cp "$4.pub" .ssh/id_ed25519.pub
		chown -R 4242:4242 .`, l.files, thisBuild(l.t), image, l.key.file))
}

// writeOldOS gives the server a Debian with a static address and without cloud-init. Its root file system is created
// anew, with the file /archive before all others, so that the install cannot reuse the blocks on the disk.
func (l *laptopRig) writeOldOS(image string) {
	network := strings.Join([]string{
		"[Match]", "MACAddress=" + l.machine.MAC,
		"[Network]", "IPv6AcceptRA=no", "Address=" + hostedAddress + "/24", "Gateway=" + hostedGateway, "DNS=" + hostedGateway,
	}, "\n")
	if l.pool {
		network = "[Match]\nMACAddress=" + l.machine.MAC + "\n[Network]\nIPv6AcceptRA=no\nDHCP=ipv4"
	}
	const script = `image=$1 disk=$2 key=$3 port=$4 network=$5
		offset=$(($(partx -g -o START -n 3 "$image") * 512))
		cp --sparse=always "$image" copy; mkdir root; mount -o loop,offset=$offset copy root; rm copy
		head -c 1000000 /dev/urandom >root/archive
		chroot root sha256sum /archive >root/old-os
		touch root/etc/cloud/cloud-init.disabled
		echo hosted >root/etc/hostname
		echo "$network" >root/etc/systemd/network/public.network
		chroot root systemctl --quiet enable systemd-networkd
		echo "Port $port" >root/etc/ssh/sshd_config.d/port.conf
		install -D -m 600 "$key" root/root/.ssh/authorized_keys
		ssh-keygen -q -t ed25519 -N '' -f root/etc/ssh/ssh_host_ed25519_key
		cp --sparse=always "$image" "$disk"; truncate -s $offset "$disk"; truncate -s 2G "$disk"
		sgdisk --move-second-header "$disk" >/dev/null 2>&1
		uuid=$(blkid -p -O $offset -s UUID -o value "$image")
		mke2fs -q -F -t ext4 -U "$uuid" -E offset=$offset,nodiscard -d root "$disk" 1000M`
	l.do(shell(`cd "$1"; shift; unshare --mount sh -ec "$@"`, l.t.TempDir(),
		script, "sh", image, l.machine.Disks[0].Path, l.key.file+".pub", l.port, network))
}

// typed is a line in the user's shell. ssh ignores $HOME, so the user needs an entry in /etc/passwd.
func (l *laptopRig) typed(line string) *exec.Cmd {
	const login = `mount --bind passwd /etc/passwd; mount --bind home /home; cd /home/ada; mount -t tmpfs tmp /tmp
		exec setpriv --reuid 4242 --regid 4242 --clear-groups --no-new-privs sh -c "$0"`
	cmd := exec.CommandContext(l.ctx, "nsenter", "--net="+l.net.laptop, "unshare", "--mount", "sh", "-ec", login, line)
	cmd.Dir = l.files
	cmd.Env = []string{"HOME=/home/ada", "PATH=/usr/bin:/bin", "TERM=xterm", "LANG=C.UTF-8"}
	return cmd
}

// inTerminal runs a command with a controlling terminal, which ssh needs for its questions.
func (l *laptopRig) inTerminal(command string) (s *session, pid int) {
	cmd := l.typed("stty cols 120 rows 50; exec " + command)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	s = l.atTerminal(cmd)
	return s, cmd.Process.Pid
}

// host is what the user calls the server.
func (l *laptopRig) host() string {
	if l.jumpHost {
		return "server"
	}
	return hostedAddress
}

func (l *laptopRig) installCommand() string {
	return "./lpmos install --standalone --ssh root@" + l.host() +
		" --image debian.raw --ssh-keys ~/.ssh/id_ed25519.pub --erase-data"
}

// inOldOS leaves the user's known_hosts alone. The script must not contain a single quote.
func (l *laptopRig) inOldOS(script string) *exec.Cmd {
	const options = "-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o BatchMode=yes -o LogLevel=ERROR"
	return l.typed(fmt.Sprintf("ssh %s -o ConnectTimeout=60 root@%s '%s'", options, l.host(), script))
}

// awaitOldOS waits for a boot that begins after the given line of the console.
func (l *laptopRig) awaitOldOS(line int) {
	l.t.Helper()
	l.waitSerial(l.machine.Name, `hosted login:`, line)
	l.await("root can log in to the old OS", func() bool {
		return l.inOldOS("systemctl is-system-running --wait; sha256sum -c /old-os").Run() == nil
	})
}

// printed returns the first group of a pattern that has to be on a terminal.
func (l *laptopRig) printed(s *session, pattern string) string {
	l.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(s.shows())
	if match == nil {
		l.t.Fatalf("got\n%s\nwant a match of %s", s.shows(), pattern)
	}
	return match[1]
}

// logIn types the commands with which a successful install ends. It answers ssh's question with the printed
// fingerprint, which ssh compares with the server's key.
func (l *laptopRig) logIn(install *session) {
	l.t.Helper()
	l.printed(install, `\n +(verified): `)
	l.run(l.typed(l.printed(install, `(ssh-keygen -R .*)`)))
	login, _ := l.inTerminal(l.printed(install, `log in to \S+ +(ssh .*)`) +
		` 'test ! -e /old-os && echo "$USER@$(hostname) $SSH_CONNECTION"'`)
	login.awaits(hostKeyQuestion)
	fingerprint := l.printed(login, `(SHA256:[\w+/]+)`)
	login.types(l.printed(install, `host key .*(`+regexp.QuoteMeta(fingerprint)+`)`))
	login.succeeds()

	client := homeRouterAddress
	if l.jumpHost {
		client = jumpHostAddress
	}
	l.printed(login, fmt.Sprintf(`(debian@hosted %s \d+ %s %s)\n`, client, l.newAddress, l.port))
}

func (l *laptopRig) logNode() {
	text, _ := os.ReadFile(filepath.Join(l.files, "home/ada/.local/state/lpmos/standalone/node.log"))
	if l.t.Failed() {
		l.t.Logf("the end of the private node's log:\n%s", text[max(0, len(text)-6000):])
	}
}
