//go:build system

package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/bootimage/builder"
	"github.com/lpmos/lpmos/images/debian"
)

// Every driver of the list is known to the kernel, and two builds are equal.
//
//tier:no-qemu
func TestSameInputSameBytes(t *testing.T) {
	testkit.Slow(t)
	cache := debian.Cache{Dir: filepath.Join(testkit.Repository(t), "build", "cache"), Log: t.Logf}
	agent := testkit.Made(t, "bin/lpmos-agent")
	agentARM64 := testkit.Made(t, "bin/lpmos-agent-arm64")
	first, second := t.TempDir(), t.TempDir()
	for _, out := range []string{first, second} {
		if err := run(t.Context(), cache, builder.Additions{}, agent, agentARM64, out); err != nil {
			t.Fatal(err)
		}
	}
	names := append(bootimage.Names(), bootimage.Sources, bootimage.Undionly2019, bootimage.SNPOnly2019)
	if _, err := os.Stat(filepath.Join(first, bootimage.KernelARM64)); err == nil {
		names = append(names, bootimage.NamesARM64()...)
	}
	for _, name := range names {
		a, err := os.ReadFile(filepath.Join(first, name))
		if err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(filepath.Join(second, name))
		if err != nil {
			t.Fatal(err)
		}
		if len(a) == 0 || !bytes.Equal(a, b) {
			t.Errorf("%s has %d bytes once and %d then, or differs", name, len(a), len(b))
		}
	}
}
