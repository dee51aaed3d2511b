//go:build system

package netboot

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

//go:generate go test -tags system -count=1 -timeout 30m -v -run ^TestClientTable$ . -client-table CLIENTS.md

var clientTable = flag.String("client-table", "", "file to write the table of clients to")

// clientTool is a third-party program and what it should do against this server. Those
// that fetch files are in clients_file_system_test.go.
type clientTool struct {
	name    string
	pkg     string // of Debian
	program string // looked for
	run     func(*clientRun)
}

// clientRun is one run of it, on a wire of its own.
type clientRun struct {
	t    *testing.T
	w    *ethernet
	s    *setup
	dir  string
	does map[string]string // by column
}

// The columns. A tool that cannot do something leaves it empty.
var clientColumns = []string{"lease", "renew", "release", "inform", "decline"}

// clientSeconds is how long a program may run.
var clientSeconds = fmt.Sprint(testkit.Patience.Seconds())

// step runs an action and waits until the server has counted the expected result.
func (c *clientRun) step(column, counter string, do func() error) {
	c.t.Helper()
	before := c.s.Stats()[counter]
	err := do()
	if err == nil {
		c.s.await(c.t, column+" is counted as "+counter, func() bool { return c.s.Stats()[counter] > before })
	}
	c.told(column, err)
}

// signal is a step triggered by a signal. Some clients drop signals while busy, so it is resent until
// it has an effect.
func (c *clientRun) signal(column, counter string, cmd *exec.Cmd, sig syscall.Signal) {
	c.t.Helper()
	before := c.s.Stats()[counter]
	var err error
	testkit.Wait{Every: 2 * time.Second}.Until(c.t, column+" is counted as "+counter, func() bool {
		if c.s.Stats()[counter] > before {
			return true
		}
		err = cmd.Process.Signal(sig)
		return err != nil
	})
	c.told(column, err)
}

// told records a step's result.
func (c *clientRun) told(column string, err error) {
	c.t.Helper()
	if err != nil {
		c.does[column] = "FAILED"
		c.t.Errorf("%s: %v", column, err)
		return
	}
	c.does[column] = "yes"
}

// start starts a program on the machines' side; it ends with the run.
func (c *clientRun) start(args ...string) *exec.Cmd {
	c.t.Helper()
	cmd := c.w.command(args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	out, err := os.Create(filepath.Join(c.dir, "said"))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
		b, _ := os.ReadFile(out.Name())
		if c.t.Failed() {
			c.t.Logf("%s said\n%s", args[0], b)
		}
		out.Close()
	})
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	return cmd
}

// tell runs a program and expects the given words in its output.
func (c *clientRun) tell(want string, args ...string) error {
	cmd := c.w.command(append([]string{"timeout", clientSeconds}, args...)...)
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		return fmt.Errorf("%s: %w, without %q:\n%s", args[0], err, want, out)
	}
	return nil
}

// script makes a program that DHCP clients call: it gives the card the address.
func (c *clientRun) script() string {
	path := filepath.Join(c.dir, "script")
	body := "#!/bin/sh\na=$new_ip_address$ip; [ -z \"$a\" ] || ip address replace $a/24 dev v1\n"
	if err := os.WriteFile(path, []byte(body), 0o700); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// has waits for an address on the machine's card.
func (c *clientRun) has(addr string) {
	c.t.Helper()
	testkit.Wait{Every: 50 * time.Millisecond}.Until(c.t, "its card has "+addr, func() bool {
		return strings.Contains(c.w.inside("ip", "-4", "-br", "address", "show", "v1"), addr+"/")
	})
}

// private gives a program private copies of the host paths it insists on.
func private(places []string, args ...string) []string {
	var mounts string
	for _, p := range places {
		mounts += "mkdir -p " + p + " && mount -t tmpfs none " + p + " && "
	}
	return append([]string{"unshare", "-m", "sh", "-c", mounts + `exec "$@"`, "sh"}, args...)
}

var dhcpClients = []clientTool{
	{"dhclient", "isc-dhcp-client", "dhclient", func(c *clientRun) {
		conf := filepath.Join(c.dir, "conf")
		if err := os.WriteFile(conf, []byte("send dhcp-lease-time 60;\n"), 0o600); err != nil {
			c.t.Fatal(err)
		}
		args := func(more ...string) []string {
			return append([]string{"dhclient", "-4", "-v", "-cf", conf, "-sf", c.script(), "-lf", c.dir + "/leases", "-pf", c.dir + "/pid"}, more...)
		}
		c.step("lease", "dhcp.ack", func() error {
			c.w.inside(args("-1", "v1")...)
			c.has("10.77.0.100")
			return nil
		})
		c.step("renew", "dhcp.ack", func() error { return nil }) // it only renews on its own, after 30 s
		c.step("release", "dhcp.release", func() error { c.w.inside(args("-r", "v1")...); return nil })
	}},
	{"udhcpc", "udhcpc", "udhcpc", func(c *clientRun) {
		var cmd *exec.Cmd
		c.step("lease", "dhcp.ack", func() error {
			cmd = c.start("udhcpc", "-i", "v1", "-f", "-t", "5", "-T", "2", "-s", c.script())
			c.has("10.77.0.100")
			return nil
		})
		c.signal("renew", "dhcp.ack", cmd, syscall.SIGUSR1)
		c.signal("release", "dhcp.release", cmd, syscall.SIGUSR2)
	}},
	{"dhcpcd", "dhcpcd-base", "dhcpcd", func(c *clientRun) {
		var cmd *exec.Cmd
		dhcpcd := private([]string{"/run", "/var/lib/dhcpcd"}, "dhcpcd", "-4", "-B", "-d", "-t", clientSeconds, "-c", "/bin/true", "--noipv4ll", "v1")
		c.step("lease", "dhcp.ack", func() error {
			cmd = c.start(dhcpcd...)
			c.has("10.77.0.100")
			return nil
		})
		c.signal("renew", "dhcp.ack", cmd, syscall.SIGUSR1)
		c.signal("release", "dhcp.release", cmd, syscall.SIGALRM)
		// Somebody takes its address. The server does not probe it again, since the
		// machine had it; dhcpcd does, and declines.
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
		c.w.inside("ip", "address", "flush", "dev", "v1")
		c.w.host("q0", "10.77.0.100/24")
		c.step("decline", "dhcp.decline", func() error {
			c.start(dhcpcd...)
			c.has("10.77.0.101")
			return nil
		})
	}},
	{"systemd-networkd", "systemd", "/lib/systemd/systemd-networkd", func(c *clientRun) {
		unit := "[Match]\nName=v1\n[Network]\nDHCP=ipv4\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n[DHCPv4]\nSendOption=51:uint32:60\nSendRelease=yes\nUseDNS=no\n"
		if err := os.WriteFile(filepath.Join(c.dir, "10-v1.network"), []byte(unit), 0o644); err != nil {
			c.t.Fatal(err)
		}
		if err := os.Chmod(c.dir, 0o755); err != nil {
			c.t.Fatal(err)
		}
		// Without a manager and without udev: a read-only /sys is how it knows that
		// nobody else looks after the cards.
		start := "mount -t tmpfs none /run && mkdir -p /run/systemd/network /run/systemd/netif && cp " + c.dir + "/10-v1.network /run/systemd/network/ && " +
			"chmod -R a+rwX /run/systemd && chown -R systemd-network /run/systemd/netif && mount -t sysfs -o ro none /sys && exec /lib/systemd/systemd-networkd"
		var cmd *exec.Cmd
		c.step("lease", "dhcp.ack", func() error {
			cmd = c.start("unshare", "-m", "sh", "-c", start)
			c.has("10.77.0.100")
			return nil
		})
		c.step("renew", "dhcp.ack", func() error { return nil })
		c.signal("release", "dhcp.release", cmd, syscall.SIGTERM)
	}},
	{"perfdhcp", "kea-admin", "perfdhcp", func(c *clientRun) {
		c.w.inside("ip", "address", "add", "10.77.0.3/24", "dev", "v1")
		perf := func(more ...string) func() error {
			return func() error {
				// Without -W (in microseconds), perfdhcp counts the requests in flight at the end of its period as dropped.
				args := []string{"perfdhcp", "-4", "-l", "v1", "-r", "20", "-R", "20", "-p", "4", "-W", "3000000", "-d", clientSeconds}
				return c.tell("drops: 0", append(append(args, more...), "10.77.0.1")...)
			}
		}
		c.step("lease", "dhcp.ack", perf())
		c.step("renew", "dhcp.ack", perf("-f", "5"))
		// It counts a RELEASE, which nobody answers, as dropped, and fails.
		c.step("release", "dhcp.release", func() error {
			out, err := c.w.command("timeout", clientSeconds, "perfdhcp", "-4", "-l", "v1", "-r", "20", "-R", "20", "-p", "4", "-F", "5", "10.77.0.1").CombinedOutput()
			if !strings.Contains(string(out), "Statistics for: RELEASE***\nsent packets: ") {
				return fmt.Errorf("perfdhcp: %w\n%s", err, out)
			}
			return nil
		})
	}},
	{"nmap broadcast-dhcp-discover", "nmap", "nmap", func(c *clientRun) {
		c.w.inside("ip", "address", "add", "10.77.0.3/24", "dev", "v1")
		c.step("lease", "dhcp.offer", func() error {
			return c.tell("IP Offered: 10.77.0.1", "nmap", "-n", "--script", "broadcast-dhcp-discover", "-e", "v1")
		})
		c.does["lease"] = "offer only"
	}},
	{"nmap dhcp-discover", "nmap", "nmap", func(c *clientRun) {
		c.w.inside("ip", "address", "add", "10.77.0.3/24", "dev", "v1")
		c.step("inform", "dhcp.inform", func() error {
			return c.tell("Server Identifier: 10.77.0.1", "nmap", "-n", "-Pn", "-sU", "-p67", "--script", "dhcp-discover", "10.77.0.1")
		})
	}},
	{"dhcping", "dhcping", "dhcping", func(c *clientRun) {
		c.w.inside("ip", "address", "add", "10.77.0.3/24", "dev", "v1")
		c.step("inform", "dhcp.inform", func() error {
			return c.tell("Got answer from: 10.77.0.1", "dhcping", "-t", clientSeconds, "-v", "-i", "-s", "10.77.0.1", "-c", "10.77.0.3", "-h", "52:54:00:00:00:77")
		})
	}},
}

// TestClientTable runs common clients against this server and, on request, writes the results to
// netboot/CLIENTS.md.
//
//tier:no-qemu
func TestClientTable(t *testing.T) {
	testkit.Slow(t)
	file := *clientTable
	var table strings.Builder
	table.WriteString("# Third-party client compatibility\n\nGenerated by `make clients`, which tests each client against LPMOS in an isolated network namespace. " +
		"`yes` means that the operation succeeded and the server recorded it. An empty cell means that the client does not support it.\n")
	table.WriteString("\n## DHCP\n\n")
	runClients(t, &table, clientColumns, dhcpClients)
	table.WriteString("\n## TFTP and HTTP\n\nDownloads are verified byte for byte. `block` and `window` are the negotiated TFTP sizes. `part` tests a range request or resumed download, " +
		"`unchanged` tests that an ETag request returns 304, and `missing` tests that the client reports a nonexistent file.\n\n")
	runClients(t, &table, fileColumns, fileClients)
	if file == "" || t.Failed() {
		return
	}
	if err := os.WriteFile(file, []byte(table.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// runClients runs each, and writes a line for it.
func runClients(t *testing.T, table *strings.Builder, columns []string, tools []clientTool) {
	table.WriteString("| client | package | " + strings.Join(columns, " | ") + " |\n|---|---|" + strings.Repeat("---|", len(columns)) + "\n")
	for _, tool := range tools {
		testkit.Need(t, tool.program)
		row := map[string]string{}
		t.Run(tool.name, func(t *testing.T) {
			w := newEthernet(t)
			s := newSetup(t, ModeDHCP)
			s.timePasses()
			w.start(s)
			c := &clientRun{t: t, w: w, s: s, dir: t.TempDir(), does: row}
			tool.run(c)
			if st := s.Stats(); st["dhcp.nak"] != 0 || st["dhcp.drop.malformed"] != 0 {
				t.Errorf("stats: %v", st)
			}
		})
		fmt.Fprintf(table, "| %s | %s |", tool.name, tool.pkg)
		for _, column := range columns {
			fmt.Fprintf(table, " %s |", row[column])
		}
		table.WriteString("\n")
	}
}
