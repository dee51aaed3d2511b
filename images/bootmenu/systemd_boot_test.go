package bootmenu

import (
	"cmp"
	"maps"
	"testing"
)

func TestSystemdBoot(t *testing.T) {
	t.Parallel()
	const d, conf = "/loader/entries/", "/loader/loader.conf"
	const nine, ten = "esp:/k9 | nine", "esp:/k10 esp:/i1 esp:/a/i2 | root=x ro  quiet"
	for name, c := range map[string]struct {
		changes tree
		want    string
	}{
		"the highest name":   {nil, ten},
		"a default":          {tree{conf: "timeout 3\ndefault OS-6.9.conf"}, nine},
		"a pattern":          {tree{conf: "default os-*"}, ten},
		"a default, gone":    {tree{conf: "default other.conf"}, ten},
		"without its suffix": {tree{conf: "default os-6.9"}, "ambiguous"},
		"a sort key first":   {tree{d + "a.conf": "sort-key z\nlinux /ka"}, "esp:/ka | "},
		"then the version":   {tree{d + "a.conf": "sort-key z\nversion 2\nlinux /ka", d + "b.conf": "sort-key z\nversion 2~rc1\nlinux /kb"}, "esp:/ka | "},
		"another processor":  {tree{d + "z.conf": "architecture aa64\nlinux /kz"}, ten},
		"a missing kernel":   {tree{d + "z.conf": "linux /gone"}, ten},
		"a forced menu":      {tree{conf: "timeout menu-force"}, "waits for a key"},
		"counted tries":      {tree{d + "z+3.conf": "linux /kz"}, "boot counting"},
		"a unified kernel":   {tree{"/EFI/Linux/a.efi": ""}, "unified"},
		"an EFI program":     {tree{d + "z.conf": "efi /kz"}, "unified"},
		"initrd as option":   {tree{d + "z.conf": "linux /kz\noptions initrd=/i"}, "itself"},
	} {
		all := tree{d + "os-6.9.conf": "linux /k9\noptions nine",
			d + "os-6.10.conf": "# comment\r\ntitle\tOS\n\nlinux   k10\ninitrd /i1\ninitrd \\a\\i2\noptions root=x\noptions ro  quiet \n"}
		maps.Copy(all, c.changes)
		esp := volume("hd0,gpt1", "esp", all)
		e, err := systemdBoot(Image{Arch: "amd64", Volumes: []*Volume{esp}}, esp)
		expect(t, name, c.want, e, err)
	}
}

func TestVersionsAreInOrder(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		compare func(a, b string) int
		rising  []string
	}{
		"the specification": {compareVersions, []string{"6.9", "6.10~rc2", "6.10", "6.10-b", "6.10-2", "6.10-2.1", "6.10^1", "6.10.b", "6.10.1", "6.10B", "6.10b", "6.011"}},
		"Red Hat":           {comparePackages, []string{"m-0-rescue", "m-5.9-9", "m-5.14~rc1-1", "m-5.14-70.el9", "m-5.14-70.el9+debug", "m-5.14-70.el9_1", "m-5.14-70.2.el9", "m-5.14.1-1", "n-1-1"}},
	} {
		for i, a := range c.rising {
			for j, b := range c.rising {
				if got := c.compare(a, b); got != cmp.Compare(i, j) {
					t.Errorf("%s: %s against %s is %d", name, a, b, got)
				}
			}
		}
	}
}

func FuzzSystemdBoot(f *testing.F) {
	f.Add("default a*", "a-1", "linux /k\ninitrd /i\noptions \"a\"\nsort-key a\nversion 1^2")
	f.Fuzz(func(t *testing.T, conf, name, entry string) {
		esp := volume("hd0,gpt1", "esp", tree{"/loader/loader.conf": conf, "/loader/entries/" + name + ".conf": entry, "/loader/entries/b.conf": "sort-key a\nlinux /k"})
		e, err := systemdBoot(Image{Arch: "amd64", Volumes: []*Volume{esp}}, esp)
		if err == nil && !e.Kernel.exists() {
			t.Errorf("it starts %s", outcome(e, err))
		}
	})
}

func FuzzGRUBModules(f *testing.F) {
	f.Add([]byte("mimg\x00\x00\x00\x00\x18\x00\x00\x00\x00\x00\x00\x00\x28\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x10\x00\x00\x00/grub\x00\x00\x00"))
	esp := withMenu(threeEntries)
	f.Fuzz(func(t *testing.T, modules []byte) {
		e, err := grubOnUEFI(Image{Arch: "amd64", Volumes: []*Volume{esp}}, File{esp, esp.Files, "/EFI/BOOT/BOOTX64.EFI"}, modules)
		if err == nil && !e.Kernel.exists() {
			t.Errorf("it starts %s", outcome(e, err))
		}
	})
}
