package main

import (
	"bufio"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// reloadNode is an lpmos up process whose configuration file a test edits.
type reloadNode struct {
	t     *testing.T
	dir   string
	up    *exec.Cmd
	log   *os.File
	lines *bufio.Scanner
}

const reloadBase = "data_dir: data\nuser: root\nlisten: 127.0.0.1:0\ncluster_listen: 127.0.0.1:0\n"

func newReloadNode(t *testing.T) *reloadNode {
	n := &reloadNode{t: t, dir: t.TempDir()}
	n.write("node.yaml", reloadBase)
	return n
}

func (n *reloadNode) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *reloadNode) write(name, text string) {
	n.check(os.WriteFile(filepath.Join(n.dir, name), []byte(text), 0o600))
}

func (n *reloadNode) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(n.t.Context(), "lpmos", args...)
	cmd.Dir, cmd.Env = n.dir, []string{"HOME=" + n.dir, "LPMOS_CONFIG=node.yaml", "LPMOS_DATA_DIR=data", "GORACE=atexit_sleep_ms=0"}
	return cmd
}

func (n *reloadNode) start(flags ...string) {
	r, w, err := os.Pipe()
	n.check(err)
	defer w.Close()
	n.up, n.log, n.lines = n.command(append([]string{"up"}, flags...)...), r, bufio.NewScanner(r)
	n.up.Stderr = w
	n.check(n.up.Start())
	n.t.Cleanup(func() { _ = n.up.Wait(); r.Close() })
}

// await reads the log up to a line that matches, and returns the pattern's last group.
func (n *reloadNode) await(pattern string) string {
	n.t.Helper()
	n.check(n.log.SetReadDeadline(time.Now().Add(nodePatience)))
	for want := regexp.MustCompile(pattern); n.lines.Scan(); {
		n.t.Log(n.lines.Text())
		if found := want.FindStringSubmatch(n.lines.Text()); found != nil {
			return found[len(found)-1]
		}
	}
	n.t.Fatalf("the node logged nothing like %s", pattern)
	return ""
}

func (n *reloadNode) reload(yaml, pattern string) {
	n.t.Helper()
	n.write("node.yaml", reloadBase+yaml)
	n.check(n.up.Process.Signal(syscall.SIGHUP))
	n.await(pattern)
}

func (n *reloadNode) reserves(addr string) bool {
	n.t.Helper()
	out, err := n.command("lease", "list").Output()
	n.check(err)
	return strings.Contains(string(out), addr)
}

// certify writes a certificate for host, and its key, to own.pem.
func (n *reloadNode) certify(host string, life time.Duration) {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	n.check(err)
	self := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(life), DNSNames: []string{host}}
	cert, err := x509.CreateCertificate(rand.Reader, self, self, public, key)
	n.check(err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	n.check(err)
	n.write("own.pem", fmt.Sprintf("%s%s", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})))
}

func TestSIGHUPReloadsAllOrNothing(t *testing.T) {
	t.Parallel()
	n := newReloadNode(t)
	n.start()
	addr := n.await(`node is ready.*http://(\S+)`)
	browser := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	expect := func(status int, certified string, reserved bool) {
		t.Helper()
		req, err := http.NewRequest(http.MethodGet, "https://"+addr+"/healthz", nil)
		n.check(err)
		req.Host = "rack.example"
		res, err := browser.RoundTrip(req)
		n.check(err)
		defer res.Body.Close()
		n.check(res.TLS.PeerCertificates[0].VerifyHostname(certified))
		if got := n.reserves("10.0.0.50"); res.StatusCode != status || got != reserved {
			t.Fatalf("status %d, reserved %t; want %d, %t", res.StatusCode, got, status, reserved)
		}
	}
	expect(http.StatusMisdirectedRequest, "localhost", false)

	const edit = "hosts: [Rack.example]\nreservations: [{machine: SN-7, address: 10.0.0.50}]\nlog_level: error\nregion: dc2\n"
	n.reload(edit, `require a restart.* keys=region `)
	n.await(`changed=hosts,reservations,log_level `)
	expect(http.StatusOK, "rack.example", true)
	n.reload(edit, `require a restart.* keys=region `)
	n.await(`changed=none`)

	const own = "tls_cert: own.pem\ntls_key: own.pem\n"
	n.reload("host: x\n", `reload failed.*node.yaml:5`)
	n.reload(own, `reload failed.*own.pem: no such file`)
	n.certify("old.example", -time.Hour)
	n.reload(own, `reload failed.*expired`)
	expect(http.StatusOK, "rack.example", true)

	for _, host := range []string{"first.example", "renewed.example"} {
		n.certify(host, time.Hour)
		n.reload(own, `changed=\S*certificate `)
		expect(http.StatusMisdirectedRequest, host, false)
	}
}

func TestSIGHUPOnAnEmptyFileDropsNothing(t *testing.T) {
	t.Parallel()
	n := newReloadNode(t)
	n.write("node.yaml", reloadBase+"hosts: [rack.example]\nreservations: [{machine: '52:54:0:0:9:ad', address: 10.0.0.50}]\n")
	n.start()
	n.await(`node is ready`)
	for _, text := range []string{"", " \n\n", "# managed by Ansible\n", "\ufeff", "---\n# nothing yet\n", "\r\n"} {
		n.write("node.yaml", text)
		n.check(n.up.Process.Signal(syscall.SIGHUP))
		n.await(`reload failed.*node.yaml: the file is empty.*reservations: \[\] and hosts: \[\]`)
	}
	if !n.reserves("52:54:00:00:09:ad") {
		t.Fatal("the reservation is gone")
	}
	n.write("node.yaml", "reservations: []\nhosts: []\n")
	n.check(n.up.Process.Signal(syscall.SIGHUP))
	n.await(`changed=hosts,reservations reservations=0`)
}

func TestFlagsOutrankAReloadedFile(t *testing.T) {
	t.Parallel()
	n := newReloadNode(t)
	n.start("--reservations", "SN-7=10.0.0.50")
	n.await(`node is ready`)
	n.reload("reservations: []\n", `changed=none reservations=1 .*file_overridden_by=--reservations`)
}

func TestSIGHUPDuringStartup(t *testing.T) {
	t.Parallel()
	n := newReloadNode(t)
	pipe := filepath.Join(n.dir, "pipe")
	n.check(syscall.Mkfifo(pipe, 0o600))
	n.start("--config", pipe)
	w, err := os.OpenFile(pipe, os.O_WRONLY, 0) // returns once the node is waiting for its configuration
	n.check(err)
	n.check(n.up.Process.Signal(syscall.SIGHUP))
	_, err = w.WriteString(reloadBase)
	n.check(cmp.Or(err, w.Close()))
	n.await(`reload failed.*not a regular file`)
	n.reserves("") // fails unless the node answers
}

func TestANodeOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	n := newReloadNode(t)
	n.start()
	n.await(`node is ready`)
	n.check(n.log.Close())
	n.write("node.yaml", reloadBase+"reservations: [{machine: SN-7, address: 10.0.0.50}]\n")
	n.check(n.up.Process.Signal(syscall.SIGHUP))
	testkit.Until(t, "the node has reloaded", func() bool { return n.reserves("10.0.0.50") })
	n.check(n.up.Process.Signal(syscall.SIGTERM))
	n.check(n.up.Wait())
}
