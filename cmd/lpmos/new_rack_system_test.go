//go:build system

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/client"
)

// It runs only the commands of docs/new-rack.md, in the way that TestTheTutorial describes.
//
//tier:no-qemu
func TestFromThePalletToALogin(t *testing.T) {
	testkit.ReadsManual(t)
	testkit.Need(t, "ip", "ssh-keygen")
	testkit.NeedRoot(t)
	if err := bootimage.Check(); err != nil {
		t.Fatalf("it needs the boot image (make build): %v", err)
	}
	t.Parallel()
	for name, flag := range map[string]string{"as written": "--factory", "with a slow BIOS": "--slow-bios 10s"} {
		t.Run(name, func(t *testing.T) { installNewRack(t, flag) })
	}
}

func installNewRack(t *testing.T, simFlag string) {
	dir := t.TempDir()
	followPage(t, "new-rack.md", dir, func(line string) string { return strings.Replace(line, "--factory", simFlag, 1) })

	c := client.AtTheNode(filepath.Join(dir, "rack/node-n1/data"))
	booted, err := c.SelectMachines(t.Context(), "rack=r7 is:booted")
	if err != nil || len(booted) != 12 {
		t.Fatalf("%d machines have booted their OS (%v), want 12", len(booted), err)
	}
	models := map[string]bool{}
	for _, m := range booted {
		b, err := c.BIOSValues(t.Context(), m.ID)
		if err != nil {
			t.Fatal(err)
		}
		models[b.Model] = true
	}
	if len(models) != 4 {
		t.Errorf("the models are %v, want one each of four vendors", models)
	}
}
