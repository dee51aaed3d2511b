package bmc

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

const examples = "../../../docs/examples/"

// example is the receiver of the manual, with its configuration. Its commands are testdata/switch.sh.
type example struct {
	dir    string
	target Target
}

func startExample(t *testing.T, protocol string) example {
	testkit.Need(t, "python3")
	dir := t.TempDir()
	write := func(name string, content []byte) { must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600)) }
	absolute := func(path string) string {
		path, err := filepath.Abs(path)
		must(t, err)
		return path
	}
	for _, name := range []string{"virsh", "qm", "snmpget", "snmpset", "amtctrl"} {
		must(t, os.Symlink(absolute("testdata/switch.sh"), filepath.Join(dir, name)))
	}

	var config map[string]any
	text, err := os.ReadFile(examples + "power-receiver.json")
	must(t, err)
	must(t, json.Unmarshal(text, &config))
	config["address"], config["port"] = "127.0.0.1", 0
	if protocol == WebhookHTTP {
		delete(config, "certificate")
	}
	text, err = json.Marshal(config)
	must(t, err)
	write("config.json", text)
	write("secret", []byte(hookSecret+"\n"))
	certificate := anyCertificate()
	key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	must(t, err)
	write("receiver.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}))
	write("receiver.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	_, err = os.Stat("testdata/switch.sh") // so that go test notices a change of these two
	must(t, err)
	_, err = os.Stat(examples + "power-receiver.py")
	must(t, err)

	cmd := exec.CommandContext(t.Context(), "python3", absolute(examples+"power-receiver.py"), "config.json")
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH")), t.Output()
	output, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	target := Target{Protocol: protocol, Addr: netip.MustParseAddr("127.0.0.1"), Password: hookSecret}
	_, err = fmt.Fscanf(output, "listening on port %d", &target.Port)
	must(t, err)
	return example{dir, target}
}

func anyCertificate() tls.Certificate {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	return server.TLS.Certificates[0]
}

func (e example) open(t *testing.T, path string) Driver {
	e.target.Path = path
	d, err := Open(t.Context(), e.target)
	must(t, err)
	return d
}

// expectCommands checks the commands that have switched something.
func (e example) expectCommands(t *testing.T, want ...string) {
	t.Helper()
	log, _ := os.ReadFile(filepath.Join(e.dir, "switched")) // missing before the first
	if got := strings.TrimSpace(string(log)); got != strings.Join(want, "\n") {
		t.Errorf("the receiver ran %q, want %q", got, want)
	}
}

func TestTheExampleReceiverSwitchesAVirtualMachine(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{WebhookHTTPS, WebhookHTTP} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			e, ctx := startExample(t, protocol), t.Context()
			d := e.open(t, "/vm-1")
			status := expectPower(t, d, false)
			macs, err := d.MACs(ctx)
			must(t, err)
			if status.Protocol != Webhook || status.UUID != testUUID || !slices.Equal(macs, []string{"52:54:00:00:00:01"}) || (status.Pin == "") != (protocol == WebhookHTTP) {
				t.Errorf("got %+v and %q", status, macs)
			}
			must(t, d.Check(ctx, SoftOff))
			must(t, d.NetbootOnce(ctx, ModeUEFI))
			for _, action := range []Action{On, On, SoftOff, On, Off, Off} {
				must(t, d.Power(ctx, action))
				expectPower(t, d, action == On)
			}
			e.expectCommands(t, "virsh start vm-1", "virsh shutdown vm-1", "virsh start vm-1", "virsh destroy vm-1")
			_ = expectError(t, d.Identify(ctx, true), KindRefused, "cannot set the identify LED")

			must(t, os.WriteFile(filepath.Join(e.dir, "broken"), nil, 0o600))
			_ = expectError(t, d.Power(ctx, On), KindRefused, "failed to power the machine on")
		})
	}
}

func TestTheExampleReceiverSwitchesTheOtherKinds(t *testing.T) {
	t.Parallel()
	e, ctx := startExample(t, WebhookHTTP), t.Context()
	for _, path := range []string{"/vm-2", "/nuc-1", "/pi-1"} {
		d := e.open(t, path)
		for _, action := range []Action{On, Off} {
			must(t, d.Power(ctx, action))
			expectPower(t, d, action == On)
		}
		if noShutdown := KindOf(d.Check(ctx, SoftOff)) == KindNoShutdown; noShutdown == (path == "/vm-2") {
			t.Errorf("%s: no shutdown is %v", path, noShutdown)
		}
	}
	_ = expectError(t, e.open(t, "/pi-1").Power(ctx, On), KindBusy, "a moment ago")
	const outlet = "snmpset 10.0.9.3 .1.3.6.1.4.1.318.1.1.4.4.2.1.3.1 i "
	e.expectCommands(t, "qm start 102", "qm stop 102 --overrule-shutdown 1", "amtctrl nuc-1 on", "amtctrl nuc-1 off", outlet+"1", outlet+"2")
}

func TestTheExampleReceiverObeysOnlyFreshSignedRequests(t *testing.T) {
	t.Parallel()
	e := startExample(t, WebhookHTTP)
	_ = expectError(t, e.open(t, "/vm-9").Power(t.Context(), On), KindRefused, "no machine is set up for this path")
	stranger := e
	stranger.target.Password = "another secret, long enough"
	_ = expectError(t, stranger.open(t, "/vm-1").Power(t.Context(), On), KindPassword, "the signature is wrong")

	key, err := hookKey(hookSecret)
	must(t, err)
	e.target.Path = "/vm-2" // the path in the body is the one that counts
	client, err := newHookClient(e.target, usualPatience())
	must(t, err)
	const on, off = `{"action":"on","path":"/vm-1"}`, `{"action":"off","path":"/vm-1"}`
	for _, c := range []struct {
		id           string
		age          time.Duration
		signed, sent string
		status       int
	}{
		{"changed", 0, on, off, 401},
		{"old", time.Hour, on, on, 400},
		{"early", -time.Hour, on, on, 400},
		{"before the start", 4 * time.Minute, on, on, 503},
		{"once", 0, on, on, 200},
		{"once", 0, on, on, 400},
	} {
		at := strconv.FormatInt(time.Now().Add(-c.age).Unix(), 10)
		header := http.Header{"Webhook-Id": {c.id}, "Webhook-Timestamp": {at}, "Webhook-Signature": {sign(key, c.id, at, []byte(c.signed))}}
		resp, body, err := client.exchange(t.Context(), header, []byte(c.sent))
		must(t, err)
		if resp.StatusCode != c.status {
			t.Errorf("%s: got %d %s, want %d", c.id, resp.StatusCode, body, c.status)
		}
	}
	e.expectCommands(t, "virsh start vm-1")
}
