//go:build system

package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/appliance/testkit/netboxmock"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/client"
)

// plannedRack has four planned servers in rack 7, and a switch and a server that the recipe must leave out.
func plannedRack() (devices []netboxmock.Device) {
	for i := range 6 {
		address := fmt.Sprintf("10.77.0.%d/16", 101+i)
		devices = append(devices, netboxmock.Device{ID: i + 1, Name: fmt.Sprint("web-", i), Status: "planned", Role: "Server",
			Site: "Hall 2", Rack: "R7", Position: float64(i + 1), PrimaryIP4: address,
			Interfaces: []netboxmock.Interface{{Name: "eno1", MAC: fmt.Sprintf("52:54:00:00:07:0%d", i), Addresses: []string{address}}}})
	}
	devices[4].Role = "Switch"
	devices[5].Rack = "R8"
	return devices
}

// It runs the first commands of docs/netbox.md against the mock and simulated machines.
//
//tier:no-qemu
func TestInstallARackThatIsPlannedInNetBox(t *testing.T) {
	testkit.ReadsManual(t)
	testkit.Need(t, "ip", "ssh-keygen")
	testkit.NeedRoot(t)
	if err := bootimage.Check(); err != nil {
		t.Fatalf("it needs the boot image (make build): %v", err)
	}
	t.Parallel()
	recipe := strings.Split(strings.TrimSpace(codeBlock.FindStringSubmatch(readPage(t, "netbox.md"))[3]), "\n")
	if len(recipe) != 2 {
		t.Fatalf("the recipe is %q, want an import and an install", recipe)
	}
	if err := enterOwnNetwork(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	dir, devices := t.TempDir(), plannedRack()
	netBox := httptest.NewServer(&netboxmock.Server{Version: "4.6", Devices: devices})
	defer netBox.Close()
	if err := os.WriteFile(filepath.Join(dir, "netbox.token"), []byte(netboxmock.TokenV2+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(command string) *screen {
		return startAtTerminal(t, dir, "export LPMOS_NODE= LPMOS_DATA_DIR=$PWD/rack/node-n1/data; exec "+command)
	}

	startAtTerminal(t, dir, "exec lpmos lab up --fleet").await(ctx, t, regexp.MustCompile(`#login=`))
	for _, command := range []string{"lpmos image build sample", "lpmos image import sample.raw",
		"ssh-keygen -q -t ed25519 -N '' -f key", "lpmos preset add base --image sample --ssh-keys key.pub"} {
		start(command).end(ctx, t)
	}

	t.Log(start(strings.Replace(recipe[0], "https://netbox.example", netBox.URL, 1)).end(ctx, t))
	install := start(recipe[1])
	startAtTerminal(t, dir, "exec lpmos lab sim --bmc --expected") // powers them on
	install.await(ctx, t, regexp.MustCompile(`Type 4 to erase 4 disks:\s*$`))
	install.enter("4\n")
	t.Log(install.end(ctx, t))

	c := client.AtTheNode(filepath.Join(dir, "rack/node-n1/data"))
	all, err := c.SelectMachines(ctx, "role=server,switch")
	if err != nil || len(all) != 4 {
		t.Errorf("%d machines were imported (%v), want 4", len(all), err)
	}
	for _, d := range devices[:4] {
		address, _, _ := strings.Cut(d.PrimaryIP4, "/")
		booted, err := c.SelectMachines(ctx, "is:booted name="+d.Name)
		if err != nil || len(booted) != 1 || booted[0].CurrentAddress != address {
			t.Errorf("got %+v (%v), want %s to have booted at %s", booted, err, d.Name, address)
		}
	}
}
