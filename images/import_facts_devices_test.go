package images

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/imagetest"
	"github.com/lpmos/lpmos/images/internal/codec"
)

const someAliases = `alias pci:v*d*sv*sd*bc01sc08i02* nvme
alias pci:v000014E4d0000168Esv*sd*bc*sc*i* bnx2x
alias pci:v000014E4d0000164Asv0000103Csd00003101bc*sc*i* bnx2
alias usb:v0BDAp8153d*dc*dsc*dp*ic*isc*ip*in* other
`

// factsOfKernel looks at a system whose loader starts the older of its two kernels.
func factsOfKernel(t *testing.T, changes map[string]string) wire.ImageFacts {
	const dir = "lib/modules/6.0/"
	tree := map[string]string{
		"boot/grub/grub.cfg": "set timeout=0\nmenuentry a {\nlinux /boot/vmlinuz-6.0 ro\ninitrd /boot/initrd\n}\n", "boot/vmlinuz-6.0": bzImage(),
		dir + "modules.dep": "nvme.ko:\nbnx2.ko:\nbnx2x.ko.xz:\nother.ko:\n", dir + "modules.builtin": "kernel/drivers/ata/ata-piix.ko\n", dir + "modules.alias": someAliases,
		dir + "bnx2.ko": "firmware=bnx2/new.fw\x00firmware=bnx2/old.fw\x00", "lib/firmware/bnx2/old.fw.zst": "-",
		dir + "bnx2x.ko.xz": string(pack(t, codec.Xz, []byte("firmware=bnx2x/e2.fw\x00"))),
	}
	maps.Copy(tree, changes)
	code, core := grubForBIOS(t)
	facts, _ := factsOfDisk(t, code, core, part{kind: typeData, data: filesystem(t, 4, cloudSystem(tree), "mkfs.ext4", "-q", "-F", "-d", "TREE")})
	return facts
}

func TestTheDriversOfTheKernelThatIsStarted(t *testing.T) {
	t.Parallel()
	want := []wire.Driver{{Name: "ata_piix", BuiltIn: true}, {Name: "bnx2", PCI: []string{"14e4:164a:103c:3101"}},
		{Name: "bnx2x", PCI: []string{"14e4:168e"}, LacksFirmware: "bnx2x/e2.fw"}, {Name: "nvme", PCI: []string{"????:????:????:????:010802"}, InInitramfs: true}}
	early, main := imagetest.CPIO(t, "kernel/x86/microcode/GenuineIntel.bin"), imagetest.CPIO(t, "usr/lib/modules/6.0/nvme.ko.zst", "scripts/local-bottom/growroot")
	for _, kind := range []codec.Kind{codec.None, codec.Gzip, codec.Xz, codec.Zstd, codec.Lz4} {
		initrd := string(early) + strings.Repeat("\x00", 1000) + string(pack(t, kind, main))
		f := factsOfKernel(t, map[string]string{"boot/initrd": initrd})
		if diff := cmp.Diff(want, f.Drivers); diff != "" || f.Kernel != "6.0" || f.Initramfs == nil || !f.Initramfs.GrowsRoot {
			t.Errorf("%s: kernel %s, initramfs %v, %s\n%s", kind, f.Kernel, f.Initramfs, f.NoEntry, diff)
		}
	}
	for name, initrd := range map[string][]byte{"cut short": main[:200], "noise": []byte("noise"), "squashed": imagetest.CPIO(t, "squash-root.img")} {
		if factsOfKernel(t, map[string]string{"boot/initrd": string(initrd)}).Initramfs != nil {
			t.Errorf("%s: the initramfs counts as read", name)
		}
	}
}

func TestTheLevelThatProgramsNeed(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "gcc")
	for level, want := range map[string]int{"v2": 2, "v3": 3, "v4": 4} {
		got := factsOfKernel(t, map[string]string{"lib64/libc.so.6": string(imagetest.LinkedFor(t, level))}).CPULevel
		if got != want {
			t.Errorf("%s counts as %d", level, got)
		}
	}
}
