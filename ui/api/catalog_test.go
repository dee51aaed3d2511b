package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r batchRack) putOwnImage(name, osType, osVersion, arch string) {
	r.propose(fleet.PutImage{Image: fleet.Image{Name: name, OSType: osType, OSVersion: osVersion, Arch: arch, Digest: strings.Repeat("b", 64), SizeBytes: 1 << 20}})
}

func TestAnImportByNameReplacesNothingUnasked(t *testing.T) {
	r := newBatchRack(t, 0)
	r.ask("POST /catalog/import", `{"entry":"talos"}`, 200, `"fetched":true`, `"build":"v1.0"`, `"arch":"amd64"`, "!secret")
	r.ask("POST /catalog/import", `{"entry":"talos"}`, 200, `"fetched":false`)
	r.ask("POST /catalog/check", `{}`, 200, `"newest":"v1.0"`, "!outdated", "!debian")

	r.node.Catalog.Build.Add(1)
	r.ask("POST /catalog/check", `{}`, 200, `"newest":"v1.1"`, `"outdated":true`)
	r.ask("POST /catalog/import", `{"entry":"talos"}`, 409, "a newer build (v1.1)")
	r.ask("POST /catalog/import", `{"entry":"talos","replace":true}`, 200, `"build":"v1.1"`)

	r.putOwnImage("debian-13", "debian", "13", "")
	r.ask("POST /catalog/import", `{"entry":"debian-13"}`, 409, "--replace")
	r.node.Catalog.During = func() { r.putOwnImage("next", "next", "", "") }
	r.ask("POST /catalog/import", `{"entry":"debian-13","name":"next"}`, 409, "different contents")
	r.ask("POST /catalog/import", `{"entry":"flatcar"}`, 400, "signature of the image is wrong", "FILE|URL --name flatcar")
	r.ask("POST /catalog/import", `{"entry":"talos","name":"No good"}`, 400)
	r.ask("POST /catalog/import", `{"entry":"none"}`, 404)
	if stored := r.node.Images.Stored(); stored != 1 {
		t.Errorf("the store has %d images, want only the newer Talos", stored)
	}
}

func TestANameMeansAnImageThatTheMachinesCanStart(t *testing.T) {
	r := newBatchRack(t, 0)
	for i, arch := range []string{"amd64", "arm64", "riscv64"} {
		mac := fmt.Sprintf("52:54:00:07:00:%02x", i)
		r.propose(fleet.ReportMachine{NewID: arch, BootID: "boot", SessionHash: arch, MAC: mac, Inventory: wire.Inventory{
			Version: wire.InventoryVersion, CPU: wire.CPU{Arch: arch}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}}})
	}
	choose := func(name, machines string, status int, texts ...string) {
		t.Helper()
		r.ask("POST /catalog/choose", types.ImageQuestion{Name: name, Selection: types.Selection{Machines: strings.Fields(machines)}}, status, texts...)
	}
	choose("talos", "amd64", 200, `"image":"talos","fetch"`)
	choose("talos", "arm64", 200, `"image":"talos-arm64","fetch"`)
	choose("talos", "riscv64", 400, "no talos for riscv64")
	choose("talos", "amd64 arm64", 400, "amd64 and arm64")
	choose("nothing", "amd64", 200, `{"image":"nothing"}`)

	// What a name meant without the catalogue, it still means.
	r.putOwnImage("debian-13-genericcloud-amd64", "debian", "13", "amd64")
	choose("debian-13", "amd64", 200, `{"image":"debian-13"}`)
	choose("debian-13", "amd64 arm64", 200, `{"image":"debian-13"}`)
	choose("debian-13", "arm64", 200, `"image":"debian-13-arm64","fetch"`)
	r.putOwnImage("ours", "debian", "13", "amd64")
	choose("debian-13", "amd64", 200, `{"image":"debian-13"}`)

	r.putOwnImage("talos", "talos", "", "amd64")
	r.putOwnImage("talos-arm64", "talos", "", "arm64")
	choose("talos", "arm64", 200, `{"image":"talos-arm64"}`)

	operator, viewer := r.as("otto", people.Operator), r.as("vera", people.Viewer)
	operator.ask("POST /catalog/choose", `{"name":"talos","machines":["amd64"]}`, 200)
	operator.ask("POST /catalog/choose", `{"name":"flatcar","machines":["amd64"]}`, 403, "ask an admin")
	operator.ask("POST /catalog/import", `{"entry":"debian-13"}`, 403)
	viewer.ask("POST /catalog/check", `{"names":["talos"]}`, 403)
	viewer.ask("GET /catalog", "", 200, "flatcar-arm64")
	if asked := r.node.Catalog.Asked.Load(); asked != 0 {
		t.Errorf("publishers were asked %d times", asked)
	}
}
