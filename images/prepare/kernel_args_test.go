package prepare

import (
	"strings"
	"testing"
)

var consoles = KernelArgs{"console=tty0", "console=ttyS1"}

func TestKernelArgsGoIntoDebiansSettings(t *testing.T) {
	mkconfig := fake(`GRUB_CMDLINE_LINUX="console=ttyS0 console=tty1 consoleblank=0 modprobe.blacklist=a"
GRUB_CMDLINE_LINUX_DEFAULT="quiet console=ttyS0"
for file in /etc/default/grub.d/*.cfg; do . $file; done
echo linux /vmlinuz root=UUID=1 $GRUB_CMDLINE_LINUX $GRUB_CMDLINE_LINUX_DEFAULT >$2`)
	image := imageOf(t, runnable(t, fakeDebian.with(contents{"usr/sbin/grub-mkconfig": mkconfig})))
	first, err := prepared(t.Context(), t, image, Options{KernelArgs: append(KernelArgs{"iommu=off"}, consoles...)})
	must(t, err)
	sys := preparedSystem(t, first, Options{Mirror: true, KernelArgs: KernelArgs{"iommu=pt", "modprobe.blacklist=b"}})
	wantExactly(t, sys.Root.Files, contents{"boot/grub/grub.cfg": "linux /vmlinuz root=UUID=1 consoleblank=0 " +
		"modprobe.blacklist=a console=tty0 console=ttyS1 iommu=pt modprobe.blacklist=b quiet\n"})

	_, err = prepared(t.Context(), t, first, Options{KernelArgs: consoles,
		Script: script(t, "echo GRUB_CMDLINE_LINUX=mine >/etc/default/grub.d/zzz.cfg")})
	wantError(t, err, "was not applied to the GRUB menu")
}

func TestKernelArgsGoIntoRedHatsEntriesAndSettings(t *testing.T) {
	grubenv := func(args string) string {
		return ("# GRUB Environment Block\nkernelopts=root=UUID=1 " + args + "\n" + strings.Repeat("#", 1024))[:1024]
	}
	root := runnable(t, contents{
		"etc/os-release": "ID=fedora\n", "usr/bin/dnf": "-", "etc/kernel/cmdline": "# note\nroot=UUID=1 console=ttyS0\n",
		"boot/loader/entries/9.conf": "linux /vmlinuz\noptions root=UUID=1 console=ttyS0 $tuned_params\n",
		"boot/loader/entries/8.conf": "options $kernelopts\n",
	})
	esp := contents{"EFI/rocky/grub.cfg": "### BEGIN /etc/grub.d/10_linux\n  set kernelopts=\"root=UUID=1 \"\n", "EFI/rocky/grubenv": grubenv("ro")}
	image := makeImage(t, part{number: 2, mib: 8, code: "ef00", dir: esp.writeTo(t, t.TempDir())}, part{number: 1, mib: 320, code: "8300", dir: root})
	sys := preparedSystem(t, image, Options{KernelArgs: consoles})
	wantExactly(t, sys.Root.Files, contents{
		"etc/kernel/cmdline":         "# note\nroot=UUID=1 console=tty0 console=ttyS1\n",
		"boot/loader/entries/9.conf": "linux /vmlinuz\noptions root=UUID=1 $tuned_params console=tty0 console=ttyS1\n",
		"boot/loader/entries/8.conf": "options $kernelopts\n",
	})
	wantIn(t, sys.Root.Files, "etc/default/grub", `GRUB_CMDLINE_LINUX="console=tty0 console=ttyS1"`)
	wantIn(t, sys.ESP().Files, "EFI/rocky/grub.cfg", `kernelopts="root=UUID=1 console=tty0 console=ttyS1"`)
	wantExactly(t, sys.ESP().Files, contents{"EFI/rocky/grubenv": grubenv("ro console=tty0 console=ttyS1")})
}

func TestAShellReadsKernelArgsFromGRUBsDefaults(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"GRUB_CMDLINE_LINUX=\"console=ttyS0 ro\" # a \"note\"\n",
		"GRUB_CMDLINE_LINUX=\"old\"\nGRUB_CMDLINE_LINUX='ro'\nGRUB_CMDLINE_LINUX_DEFAULT=\"console=ttyS0\"",
		"GRUB_CMDLINE_LINUX=ro\n",
	} {
		got := tool(t, "sh", "-ec", consoles.addToDefaults(text)+"echo $GRUB_CMDLINE_LINUX $GRUB_CMDLINE_LINUX_DEFAULT")
		want := "ro console=tty0 console=ttyS1\n"
		if got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}

func TestBadKernelArgsAreRefused(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		" ": "empty", "a=$b": "'$'", "a;b": "';'", `a="b c"`: "unchanged", "é": "unchanged", "root=/dev/sda": "bootloader",
		"--mirror": "invalid kernel argument", strings.Repeat("a ", 600): "limit",
	} {
		_, err := ParseKernelArgs(line)
		wantError(t, err, want)
	}
}

func FuzzKernelArgsInAFixedMenu(f *testing.F) {
	f.Add("hugepagesz=1G hugepages=4 hugepagesz=2M hugepages=4")
	f.Add("ro modprobe.blacklist=(a) ip=[::1]")
	f.Fuzz(func(t *testing.T, line string) {
		args, err := ParseKernelArgs(line)
		if err != nil {
			return
		}
		const rest = " -- single\n\tlinux /memtest\n"
		once := args.addToMenu("\tlinux /vmlinuz root=UUID=1 ro" + rest)
		if !strings.HasSuffix(once, args.String()+rest) || !args.inMenu(once) || args.addToMenu(once) != once {
			t.Errorf("got %q, and then %q", once, args.addToMenu(once))
		}
	})
}
