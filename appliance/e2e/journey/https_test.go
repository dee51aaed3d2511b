//go:build system

package journey

import (
	"encoding/pem"
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A machine with HTTPS-only firmware that trusts the cluster's firmware CA is installed, with no
// cleartext request before its agent runs.
func TestInstalledOverHTTPS(t *testing.T) {
	r := newRack(t, lab.Options{Firmware: []string{"uefi"}, HTTPSBoot: true, NodeConfig: map[string]any{"https_boot": "cluster"}})
	var ca types.FirmwareCA
	r.await("the cluster has an authority for firmware", func() bool {
		code, _ := r.call("GET", "/api/v1/cluster/firmware-ca", nil, &ca)
		return code == 200
	})
	m := r.state().Machines[0]
	block, _ := pem.Decode([]byte(ca.Certificate))
	if err := os.WriteFile(m.Trusts(), pxe.SignatureList(block.Bytes), 0o644); err != nil {
		t.Fatal(err)
	}
	r.powerOn(m.Name)
	r.machineOf(m.MAC)
	done := r.until(r.approve(m.MAC, "https-1", "").ID, "comes up", cameUp)
	var told types.Wire
	if code, _ := r.call("GET", "/api/v1/wire/"+m.MAC, nil, &told); code != 200 {
		t.Fatalf("its timeline: %d", code)
	}
	var story strings.Builder
	for _, moment := range told.Timeline {
		story.WriteString(moment.At.Format("15:04:05.0  ") + moment.Text + "\n")
	}
	t.Logf("came up as %s:\n%s", done.CameUp.Hostname, story.String())
	for _, want := range []string{"downloaded agent.efi over HTTPS", "https://10.77.0.1/boot/none.efi"} {
		if !strings.Contains(story.String(), want) {
			t.Errorf("its timeline lacks %q", want)
		}
	}
	if strings.Contains(story.String(), "over HTTP (") || strings.Contains(story.String(), "over TFTP") {
		t.Error("it loaded something in the clear")
	}
}
