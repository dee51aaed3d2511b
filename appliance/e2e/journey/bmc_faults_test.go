//go:build system

package journey

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const loopbackPassword = "c4lvin&hobbes"

// Four BMCs fail at once, each in its own way, and the page says how. With -v it prints how long that took.
//
//tier:no-qemu
func TestBMCFaultsInTheBrowser(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	c, dashboard := loopbackNode(t)
	testkit.Guests(t, 1) // the browser
	code, err := c.NewLoginCode(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"bmc_faults.mjs", client.LoginLink(dashboard, code.Code), loopbackPassword, filepath.Join(repository(t), "build/screenshots")}
	bmcs := map[string]*bmcsim.BMC{}
	for fault, protocol := range map[string]string{"wrong-password": "ipmi", "silent": "redfish", "new-certificate": "redfish", "ignores-override": "ipmi"} {
		if _, err := c.PutMachine(t.Context(), fmt.Sprintf("52:54:00:00:07:%02x", len(bmcs)), types.MachineRecord{Name: fault}); err != nil {
			t.Fatal(err)
		}
		bmcs[fault] = bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: loopbackPassword})
		args = append(args, fmt.Sprintf("%s=%s://%s", fault, protocol, serveOnLoopback(t, bmcs[fault], protocol)))
	}

	browser := browserScript(t, args...)
	in, err := browser.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(startPiped(t, browser)); lines.Scan(); {
		if t.Log(lines.Text()); lines.Text() != "break" {
			continue
		}
		for fault, b := range bmcs {
			if err := b.SetFaults(fault); err != nil {
				t.Error(err)
			}
		}
		fmt.Fprintln(in)
		in.Close()
	}
	if err := browser.Wait(); err != nil {
		t.Fatal(err)
	}
}

func serveOnLoopback(t *testing.T, b *bmcsim.BMC, protocol string) net.Addr {
	if protocol == "ipmi" {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go b.ServeIPMI(t.Context(), conn)
		return conn.LocalAddr()
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go b.ServeRedfish(t.Context(), listener)
	return listener.Addr()
}

// loopbackNode runs a node that serves no boot network.
func loopbackNode(t *testing.T) (c *client.Client, dashboard string) {
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), thisBuild(t), "up", "--data-dir", dir, "--listen", "127.0.0.1:0", "--cluster-listen", "127.0.0.1:0")
	cmd.Env = append(os.Environ(), "LPMOS_CONFIG=", "LPMOS_USER=root") // the test's directory is closed to others
	out := startPiped(t, cmd)
	t.Cleanup(func() { cmd.Wait() })
	said := ""
	for lines := bufio.NewScanner(out); !strings.Contains(said, "node is ready"); said += lines.Text() + "\n" {
		if !lines.Scan() {
			t.Fatalf("the node ended:\n%s", said)
		}
	}
	go io.Copy(io.Discard, out)
	return client.AtTheNode(dir), regexp.MustCompile(`dashboard=(\S+)`).FindStringSubmatch(said)[1]
}

// startPiped starts a program and returns both its outputs.
func startPiped(t *testing.T, cmd *exec.Cmd) io.Reader {
	out, err := cmd.StdoutPipe()
	if err == nil {
		cmd.Stderr = cmd.Stdout
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}
