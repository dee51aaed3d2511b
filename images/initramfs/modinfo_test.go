package initramfs

import (
	"slices"
	"strings"
	"testing"
)

func TestAnAddedModuleReplacesTheKernels(t *testing.T) {
	m, err := Open(kernelTree(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Add(Module{Name: "efivarfs"}); err == nil {
		t.Error("what is built in was replaced")
	}
	if err := m.Add(Module{Name: "virtio", Needs: []string{"mdio", "efivarfs"}, data: []byte("newer")}); err != nil {
		t.Fatal(err)
	}
	files, err := m.Resolve([]string{"virtio_net"})
	if err != nil {
		t.Fatal(err)
	}
	a := New()
	if err := m.AddTo(a, files); err != nil {
		t.Fatal(err)
	}
	const root = "lib/modules/6.1.0-test/"
	if got := string(a.entries[root+"kernel/drivers/virtio.ko"].data); got != "newer" {
		t.Errorf("the module is %q", got)
	}
	const needs = "kernel/drivers/virtio_net.ko: kernel/drivers/virtio.ko kernel/net/mdio.ko\n"
	if got := string(a.entries[root+"modules.dep"].data); !strings.Contains(got, needs) {
		t.Errorf("modules.dep is %q, without %q", got, needs)
	}
}

func FuzzModinfo(f *testing.F) {
	f.Add("name=card\x00depends=a,b-c\x00vermagic=6.12.1 SMP\x00alias=pci:v*\x00firmware=a/b.fw\x00softdep=pre: a post: b\x00")
	f.Fuzz(func(t *testing.T, info string) {
		m := parseModinfo(info)
		if strings.Contains(m.Kernel, " ") || slices.Contains(m.Needs, "") {
			t.Errorf("%+v", m)
		}
	})
}
