//go:build system

package journey

import (
	"bytes"
	"context"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/catalog/catalogtest"
)

// An image is imported and installed with the manual's commands, and accepts a login before and after a reboot.
// make test-image runs this test with the user's image. Otherwise, it gets the Debian 13 test image as debian-13
// from a local catalog.
//
//tier:full-debian
func TestAnImageEndsInALogin(t *testing.T) {
	t.Parallel()
	check := imageCheck{image: os.Getenv("LPMOS_TEST_IMAGE"), report: os.Stdout}
	if check.image == "" {
		check.image = "debian-13"
		check.useLocalCatalog(t, builtImage(t, "trixie"))
	} else {
		kernel, err := os.ReadFile(filepath.Join(repository(t), "images/bootimage/assets/vmlinuz"))
		if err != nil {
			t.Fatal(err)
		}
		// With a kernel, the rack tries KVM. Some distributions need x86-64-v3.
		check.options = lab.Options{Kernel: kernel, CPUModel: "max", Firmware: strings.Fields(os.Getenv("LPMOS_FIRMWARE"))}
		check.dial = new(net.Dialer).DialContext
	}
	failedStep := check.run(t)
	if failedStep != "" {
		t.Errorf("the step %q failed", failedStep)
	}
}

// This image passes the boot check, and then its kernel finds no init.
func TestAnImageThatCannotBootIsReported(t *testing.T) {
	t.Parallel()
	tiny, err := os.ReadFile(tinyImage(t))
	if err != nil {
		t.Fatal(err)
	}
	broken := filepath.Join(t.TempDir(), "broken.raw")
	err = os.WriteFile(broken, bytes.ReplaceAll(tiny, []byte("quiet panic=10"), []byte("rdinit=/broken")), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	var report strings.Builder
	check := imageCheck{image: broken, report: &report, options: lab.Options{Firmware: []string{"bios"}}}
	failedStep := check.run(t)
	t.Log(report.String())
	if failedStep != "first boot" {
		t.Errorf("the failed step is %q, want the first boot", failedStep)
	}
	problem, console, _ := strings.Cut(report.String(), "The end of the console")
	if !strings.Contains(problem, "Kernel panic") || !strings.Contains(console, "Unable to mount root fs") {
		t.Error("the report must give the panic as the reason, and then show the console")
	}
}

// useLocalCatalog publishes a raw image as qcow2, on a server that gets all of the node's connections.
func (c *imageCheck) useLocalCatalog(t *testing.T, raw string) {
	testkit.Need(t, "qemu-img")
	dir := t.TempDir()
	err := shell(`qemu-img convert -O qcow2 "$1" "$2/image.qcow2"`, raw, dir)
	if err != nil {
		t.Fatal(err)
	}
	qcow2, err := os.ReadFile(dir + "/image.qcow2")
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewTLSServer(catalogtest.New(catalogtest.NewKey(0), func(name string) []byte {
		if name == c.image {
			return qcow2
		}
		return []byte(name)
	}))
	t.Cleanup(server.Close)
	c.caFile = dir + "/ca.pem"
	err = os.WriteFile(c.caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	c.options.NodeConfig = map[string]any{"catalog_mirror": "https://example.com"} // the name in httptest's certificate
	c.dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
}
