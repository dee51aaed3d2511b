//go:build system

package journey

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// Debian's nginx and Caddy get the manual's recipes, with only their ports and files moved.
//
//tier:no-qemu
func TestChromiumThroughTheManualsProxies(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	testkit.Need(t, "nginx", "caddy", "openssl")
	for _, proxy := range []string{"nginx", "caddy"} {
		t.Run(proxy, func(t *testing.T) {
			r := newRack(t, lab.Options{Simulated: true, NodeConfig: map[string]any{"public_url": "https://lpmos.example.org", "trusted_proxies": []string{"127.0.0.1"}}})
			r.fleetWithBMCs(1, 0)
			r.browseThrough(r.startProxy(proxy), "works", r.portForProvider(), tinyImage(t), t.TempDir())
		})
	}
	t.Run("without the settings", func(t *testing.T) {
		r := emptyRack(t, lab.Options{Simulated: true, NodeConfig: map[string]any{"hosts": []string{"lpmos.example.org"}}})
		r.browseThrough(r.startProxy("nginx", "location / {", "location /lpmos/ { proxy_pass "+r.well().URL+"/; } location / {"), "explains")
		log, err := os.ReadFile(filepath.Join(r.dir, "node-n1/node.log"))
		if !strings.Contains(string(log), "add 127.0.0.1 to trusted_proxies") {
			t.Errorf("the log does not say what to set: %v", err)
		}
	})
}

func (r *rack) browseThrough(args ...string) {
	testkit.Guests(r.t, 1)
	browser := browserScript(r.t, append([]string{"proxy.mjs"}, args...)...)
	browser.Env = r.lpmos().Env
	r.run(browser)
}

func (r *rack) freePort() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	r.do(err)
	r.do(l.Close())
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
}

// portForProvider returns a port on the host's loopback that the node reaches on its own.
func (r *rack) portForProvider() string {
	port := r.freePort()
	var inside net.Listener
	r.do(testkit.Network{PID: fmt.Sprint(r.state().Nodes[0].PID)}.Do(func() (err error) {
		inside, err = net.Listen("tcp", "127.0.0.1:"+port)
		return err
	}))
	relay := &http.Server{Handler: httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "127.0.0.1:" + port})}
	go func() { _ = relay.Serve(inside) }()
	r.t.Cleanup(func() { _ = relay.Close() })
	return port
}

// startProxy returns its port. The changes are pairs of a text of the recipe and its replacement.
func (r *rack) startProxy(name string, changes ...string) string {
	testkit.ReadsManual(r.t)
	page, err := os.ReadFile(filepath.Join(repository(r.t), "docs/install.md"))
	r.do(err)
	_, recipe, _ := strings.Cut(string(page), "```"+name+"\n")
	recipe, _, _ = strings.Cut(recipe, "```")
	dir, port := r.t.TempDir(), r.freePort()
	recipe = strings.NewReplacer(append(changes, "127.0.0.1:8080", strings.TrimPrefix(r.well().URL, "http://"), "/etc/ssl/lpmos", dir, "listen 443", "listen 127.0.0.1:"+port)...).Replace(recipe)
	r.run(exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=lpmos.example.org",
		"-addext", "subjectAltName=DNS:lpmos.example.org", "-keyout", dir+"/key.pem", "-out", dir+"/cert.pem"))

	file := "daemon off; master_process off; pid " + dir + "/pid; events {} http { access_log off;\n" + recipe + "}"
	cmd := exec.Command("nginx", "-e", "stderr", "-c", dir+"/conf")
	if name == "caddy" {
		file = "{\nadmin off\nauto_https disable_redirects\nocsp_stapling off\ndefault_bind 127.0.0.1\nhttps_port " + port + "\n}\n" + recipe
		cmd = exec.Command("caddy", "run", "--adapter", "caddyfile", "--config", dir+"/conf")
	}
	r.do(os.WriteFile(dir+"/conf", []byte(file), 0o600))
	cmd.Env, cmd.Stderr = []string{"HOME=" + dir}, testWriter{r.t}
	r.do(cmd.Start())
	r.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	r.await(name+" listens", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
	return port
}
