//go:build system

package journey

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
)

// A URL in a label reaches the kernel unchanged, through iPXE and through GRUB, which Secure Boot machines use.
func TestKioskGetsItsURLThroughEachBootloader(t *testing.T) {
	const url = "https://signs.example/a%20b?screen=1&&lang=%s&x=%00"
	for _, c := range []struct {
		name, firmware string
		start          string // of the command line, which tells the bootloaders apart
	}{
		{"ipxe", "bios", `initrd=initrd0`},
		{"grub", "uefi", `BOOT_IMAGE=\S+`},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := emptyRack(t, lab.Options{Machines: 1, Firmware: []string{c.firmware}, SecureBoot: c.name == "grub", NodeConfig: shimAtOnce})
			m := r.state().Machines[0]
			assets := filepath.Join(repository(t), "images/bootimage/assets")
			post := func(method, path string, body map[string]any) {
				t.Helper()
				if code, text := r.call(method, "/api/v1"+path, body, nil); code/100 != 2 {
					t.Fatalf("%s %s: %d %s", method, path, code, text)
				}
			}
			post("POST", "/profiles", map[string]any{"name": "kiosk", "kind": "kernel", "erases": false,
				"kernel":  r.keepFile("vmlinuz", openFile(t, assets, "vmlinuz")),
				"initrds": []any{r.keepFile("initrd", openFile(t, assets, "initrd"))},
				"args":    "homepage={{label:url}} console=ttyS0,115200"})
			post("PUT", "/machines/kiosk01", map[string]any{"name": "kiosk01", "macs": []string{m.MAC}, "labels": map[string]string{"url": url}})
			post("PUT", "/machines/kiosk01/every-boot", map[string]any{"profile": "kiosk"})
			r.powerOn(m.Name)
			r.waitSerial(m.Name, "Command line: "+c.start+" homepage="+regexp.QuoteMeta(url)+" console=ttyS0,115200", 0)
		})
	}
}
