//go:build system

package install

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// container is a Debian with its own systemd and cloud-init. Its network has only a loopback interface, on which a
// fake node listens.
type container struct {
	system
	network testkit.Network
	node    reportSink
}

// containerNode is an address in the container's own network namespace.
const containerNode = "127.0.0.1:8080"

// guest is what a container boots.
type guest struct {
	release   string
	cloudInit string // a directory that replaces the release's own cloud-init, or ""
}

// userKey has a comment that only survives if every step treats it as UTF-8.
var userKey = strings.TrimSpace(newHostKey().public) + " Jürgen@世界"

func newContainer(t *testing.T, guest guest, firstBoot wire.FirstBoot) *container {
	testkit.NeedRoot(t)
	testkit.Need(t, "systemd-nspawn", "mmdebstrap", "ip")
	image := testkit.Made(t, "build/first-boot/"+guest.release)
	c := &container{system: system{t, t.TempDir()}, network: testkit.NewNetwork(t)}
	layers := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", image, t.TempDir(), t.TempDir())
	if err := syscall.Mount("overlay", c.root, "overlay", 0, layers); err != nil {
		t.Fatalf("cannot mount an overlay: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(c.root, syscall.MNT_DETACH) })
	if guest.cloudInit != "" {
		c.replaceCloudInit(guest.cloudInit)
	}
	var listener net.Listener
	err := errors.Join(c.network.Command("ip", "link", "set", "lo", "up").Run(), c.network.Do(func() (err error) {
		listener, err = net.Listen("tcp", containerNode)
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = http.Serve(listener, &c.node) }()
	t.Cleanup(func() {
		_ = listener.Close()
		if t.Failed() {
			t.Log(c.read("/var/log/cloud-init-output.log"))
		}
	})

	g := wire.Grant{TaskID: "task-1", PhoneHome: "http://" + containerNode + finalPath}
	g.Plan.FirstBoot = firstBoot
	g.Plan.FirstBoot.Hostname = "web"
	g.Plan.FirstBoot.SSHKeys = []string{userKey}
	for name, text := range documents(g, "") {
		c.write("/var/lib/cloud/seed/nocloud/"+name, text)
	}
	if firstBoot.NetworkConfig == "" {
		c.write("/etc/cloud/cloud.cfg.d/99-no-nic.cfg", "network: {config: disabled}\n")
	}
	// The container has no disk or metadata service. Locales and RSA keys take long to generate.
	c.write("/etc/cloud/cloud.cfg.d/99-container.cfg", "datasource_list: [NoCloud]\ndatasource: {NoCloud: {fs_label: null}}\n"+
		"growpart: {mode: 'off'}\nresize_rootfs: false\ngrub_dpkg: {enabled: false}\n"+
		"locale: C.UTF-8\nssh_genkeytypes: [ed25519]\n")
	c.write("/etc/hosts", "127.0.0.1 localhost web\n")
	c.write("/etc/resolv.conf", "")
	c.write("/etc/ssh/ssh_host_ed25519_key.pub", newHostKey().public) // left over from the image's build
	return c
}

// replaceCloudInit keeps Debian's units unless dir has its own. Those of Debian 12 start a process for each stage, as in
// the Red Hat family, openSUSE and Ubuntu 24.04. Those of Debian 13 start a single process, as in Fedora.
func (c *container) replaceCloudInit(dir string) {
	packages := c.root + "/usr/lib/python3/dist-packages"
	sh(c.t, "rm", "-r", packages+"/cloudinit")
	sh(c.t, "cp", "-a", dir+"/cloudinit", packages)
	sh(c.t, "cp", dir+"/cloud.cfg", c.root+"/etc/cloud")
	sh(c.t, "find", dir, "-maxdepth", "1", "-name", "*.service", "-exec", "cp", "{}", c.root+"/usr/lib/systemd/system", ";")
}

func (c *container) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(c.root, name)) // a missing file reads as empty
	return string(text)
}

// boot starts the container. The returned function waits until it reboots or powers off.
func (c *container) boot() (awaitShutdown func()) {
	cmd := c.network.Command("systemd-nspawn", "--quiet", "--boot", "--directory", c.root,
		"--machine", fmt.Sprint("first-boot-", os.Getpid()), "--register=no", "--keep-unit", "--link-journal=no",
		"--console=passive", "--resolv-conf=off", "--capability=CAP_NET_ADMIN")
	cmd.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1") // Debian 13 requires it
	cmd.Stderr = c.t.Output()
	testkit.OwnCgroup(c.t, cmd)
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	c.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // an orderly shutdown
		<-exited                                //nolint:errcheck // only its end matters, and staticcheck refuses _ = <-
	})
	return func() { testkit.Until(c.t, "the container shuts down", func() bool { return len(exited) > 0 }) }
}

func (c *container) wantResult(want string) {
	c.t.Helper()
	form := c.node.await(c.t, finalPath)
	if outcome(form) != want || form.Get("hostname") != "web" || strings.Contains(form.Encode(), "SECRET") {
		c.t.Errorf("got the report %v, want %q", form, want)
	}
	key := c.read("/etc/ssh/ssh_host_ed25519_key.pub")
	for _, report := range append(c.node.received(earlyPath), form) {
		if got := report.Get("pub_key_ed25519"); got != key || got == "" {
			c.t.Errorf("got the host key %q, want %q", got, key)
		}
	}
	testkit.Until(c.t, "the reporter removes itself", func() bool {
		return c.read(reporterDir+"/report.py")+c.read("/etc/systemd/system/"+wire.ReportUnit) == ""
	})
}

// packageReboot is user data whose upgrade requires a reboot. The program replaces apt-get.
func packageReboot(program string) string {
	return "bootcmd: [touch /run/reboot-required, ln -sf " + program + " /usr/bin/apt-get]\n" +
		"package_upgrade: true\npackage_reboot_if_required: true\n"
}

var firstBootCases = []struct {
	name, userData, want string
	reboots              bool
}{
	{name: "is absent", want: "ok"},
	{name: "has a YAML error", userData: "runcmd: [SECRET\nbootcmd: : ]]", want: "failed"},
	{name: "cannot format a disk", userData: "fs_setup: [{device: /dev/null, filesystem: ext4, partition: none, cmd: SECRET}]",
		want: "failed disk_setup"},
	{name: "succeeds", userData: "runcmd: [echo SECRET]", want: "ok"},
	{name: "fails", userData: "bootcmd: [SECRET]\nruncmd: [SECRET]", want: "failed bootcmd scripts_user"},
	{name: "warns", userData: "runcmdd: [SECRET]\nphone_home: {tries: 1}", want: "warnings"},
	{name: "omits vendor scripts", userData: "cloud_final_modules: [scripts_user]\nruncmd: [SECRET]", want: "failed scripts_user"},
	{name: "disables boot hooks", userData: "vendor_data: {disabled_handlers: [text/cloud-boothook]}\nruncmd: [SECRET]",
		want: "failed scripts_user"},
	{name: "powers off", userData: "power_state: {mode: poweroff}", want: "ok"},
	{name: "reboots in runcmd", userData: "runcmd: [reboot, exec sleep 600]", reboots: true, want: "ok"},
	{name: "reboots in bootcmd", reboots: true, want: "ok",
		userData: "bootcmd: ['test ! -e /once || exit 0', touch /once, reboot, exec sleep 600]"},
	{name: "reboots for packages", userData: packageReboot("true"), reboots: true, want: "ok"},
	{name: "reboots after packages fail", userData: packageReboot("false"), reboots: true,
		want: "failed package_update_upgrade_install"},
	{name: "fails and reboots in one stage", reboots: true, want: "failed write_files_deferred",
		userData: "write_files: [{path: /x, owner: SECRET, defer: true}]\nruncmd: [reboot, exec sleep 600]"},
	{name: "fails before power_state", reboots: true, want: "failed scripts_user",
		userData: "runcmd: [SECRET]\npower_state: {mode: reboot, condition: sleep 5}"},
	{name: "disables cloud-init and reboots", reboots: true, want: "ok",
		userData: "runcmd: [touch /etc/cloud/cloud-init.disabled]\npower_state: {mode: reboot}"},
}

//tier:no-qemu
func TestFirstBootReportsOnDebian12(t *testing.T) { testFirstBootReports(t, "bookworm") }

//tier:no-qemu
func TestFirstBootReportsOnDebian13(t *testing.T) { testFirstBootReports(t, "trixie") }

func testFirstBootReports(t *testing.T, release string) {
	testkit.Guests(t, 2)
	t.Run("packaged", func(t *testing.T) { testFirstBoots(t, guest{release: release}) })
	if dir := testkit.SuppliedCloudInit(t); dir != "" {
		t.Run("supplied", func(t *testing.T) { testFirstBoots(t, guest{release, dir}) })
	}
}

func withUserData(keys string) wire.FirstBoot {
	if keys == "" {
		return wire.FirstBoot{}
	}
	return wire.FirstBoot{UserData: "#cloud-config\n" + keys}
}

func testFirstBoots(t *testing.T, guest guest) {
	t.Run("has a static address and its own users", func(t *testing.T) {
		const mac, address = "52:54:00:00:00:01", "192.0.2.10/24"
		firstBoot := withUserData("users: [{name: ops}]")
		firstBoot.NetworkConfig = "version: 2\nethernets:\n  nic0:\n    match: {macaddress: '" + mac + "'}\n" +
			"    addresses: [" + address + "]\n    routes: [{to: 0.0.0.0/0, via: 192.0.2.1}]\n"
		c := newContainer(t, guest, firstBoot)
		sh(t, "systemctl", "--quiet", "--root", c.root, "enable", "systemd-networkd")
		addNIC := "ip link add nic0 address " + mac + " type veth peer name switch0 && ip link set switch0 up"
		if out, err := c.network.Command("sh", "-c", addNIC).CombinedOutput(); err != nil {
			t.Fatalf("cannot add a NIC: %v: %s", err, out)
		}
		c.boot()
		c.wantResult("ok")
		out, err := c.network.Command("sh", "-c", "ip address show nic0; ip route").CombinedOutput()
		if err != nil || !strings.Contains(string(out), address) || !strings.Contains(string(out), "default via 192.0.2.1") {
			t.Errorf("got this network (%v), want %s and a default route:\n%s", err, address, out)
		}
		if got := c.read("/home/debian/.ssh/authorized_keys"); got != userKey+"\n" {
			t.Errorf("got the authorized keys %q, want %q", got, userKey)
		}
	})
	for _, test := range firstBootCases {
		t.Run(test.name, func(t *testing.T) {
			c := newContainer(t, guest, withUserData(test.userData))
			awaitShutdown := c.boot()
			if test.reboots {
				awaitShutdown()
				if got := c.node.received(finalPath); len(got) > 0 {
					t.Fatalf("got %v before the reboot, want no result yet", got)
				}
				c.boot()
			}
			c.wantResult(test.want)
		})
	}
	t.Run("is slow and has its own phone_home", func(t *testing.T) {
		c := newContainer(t, guest, withUserData("runcmd: ['until test -e /finish; do echo >>/rounds; sleep 1; done']\n"+
			"phone_home: {url: 'http://"+containerNode+"/own', post: [fqdn], tries: 1}"))
		c.boot()
		c.node.await(t, earlyPath)
		testkit.Until(t, "the user data has run for a while", func() bool { return len(c.read("/rounds")) > 5 })
		if got := c.node.received(finalPath); len(got) > 0 {
			t.Fatalf("got %v while the user data is running, want no result yet", got)
		}
		for _, kind := range []string{"dsa", "ecdsa", "rsa"} { // phone_home warns about missing key files
			c.write("/etc/ssh/ssh_host_"+kind+"_key.pub", "")
		}
		c.write("/finish", "")
		c.wantResult("ok")
		if got := c.node.await(t, "/own"); !got.Has("fqdn") {
			t.Errorf("the user's phone_home sent %v, want the field that it asked for", got)
		}
	})
}
