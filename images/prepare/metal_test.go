package prepare

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/examine"
)

func preparedSystem(t *testing.T, image string, o Options) *examine.System {
	t.Helper()
	result, err := prepared(t.Context(), t, image, o)
	must(t, err)
	d := openDisk(t, result)
	if examine.Preparation(d, d.Size).ForMetal != o.ForMetal {
		t.Error("the import would not know whether it is prepared for servers")
	}
	sys, err := inspect(d, Options{})
	must(t, err)
	return sys
}

func TestTheFullKernelReplacesTheOneForClouds(t *testing.T) {
	dir := runnable(t, fakeDebian.with(contents{
		"boot/vmlinuz-6.1-cloud-amd64": "-", "lib/modules/6.1-cloud-amd64/": "-",
		"etc/apt/sources.list":                  "deb http://a/main bookworm main # b\n# deb http://a bookworm main\ndeb http://a bookworm main non-free-firmware\n",
		"etc/apt/sources.list.d/debian.sources": "URIs: http://a\nComponents: main contrib\n\nComponents: main",
		"usr/bin/apt-get":                       fake(`case "$*" in *" install "*) mkdir /lib/modules/6.2; echo >/boot/vmlinuz-6.2;; esac`),
		"usr/sbin/grub-mkconfig":                fake("echo linux root=/dev/image-1 ro >$2"),
	}))
	sys := preparedSystem(t, makeImage(t, part{number: 1, mib: 32, code: "8300", dir: dir}), Options{ForMetal: true, Packages: []string{"ipmitool"}})
	wantIn(t, sys.Root.Files, "calls", "--no-remove linux-image-amd64 firmware-bnx2 ", "amd64-microcode ipmitool\n", "purge ^linux-image-.*(cloud)", "update-initramfs -c -k 6.2")
	wantExactly(t, sys.Root.Files, contents{
		"boot/grub/grub.cfg":                    "linux root=PARTUUID=" + sys.Root.Unique.String() + " ro\n",
		"etc/apt/sources.list":                  "deb http://a/main bookworm main non-free-firmware # b\n# deb http://a bookworm main\ndeb http://a bookworm main non-free-firmware\n",
		"etc/apt/sources.list.d/debian.sources": "URIs: http://a\nComponents: main non-free-firmware contrib\n\nComponents: main non-free-firmware",
	})
}

func TestSUSEGetsPackagesButNoMirror(t *testing.T) {
	image := makeImage(t, part{number: 1, mib: 32, code: "8300", dir: runnable(t, smallDebian.with(contents{
		"etc/os-release": "PRETTY_NAME=Leap\nID=opensuse-leap\nID_LIKE=\"suse opensuse\"\n", "boot/grub2/grub.cfg": "-",
		"usr/bin/zypper": fake(""), "usr/bin/rpm": fake(""), "usr/bin/dracut": fake(""), "usr/sbin/grub2-mkconfig": fake(""),
	}))})
	wantOnlyNoMirror(t, image, "the OS is Leap")
	wantIn(t, preparedSystem(t, image, Options{ForMetal: true}).Root.Files, "calls",
		"-- kernel-default ", " -kernel-default-base\n", "--no-hostonly /boot/initrd-6.1 6.1", "grub2-mkconfig -o /boot/grub2/grub.cfg")
}

func wantOnlyNoMirror(t *testing.T, image, why string) {
	t.Helper()
	d := openDisk(t, image)
	can := examine.Preparation(d, d.Size)
	if can.NoMetal+can.NoPackages != "" || !strings.HasPrefix(can.NoMirror, why) {
		t.Errorf("want only a mirror refused, because %s: %+v", why, can)
	}
}

func TestTheNearestRecipeSaysWhatAServerNeeds(t *testing.T) {
	own := Options{Recipes: []catalog.Entry{{OS: "almalinux", Version: "9", Arch: "amd64", Metal: []string{"own"}}}}
	for _, c := range []struct{ like, version, arch, has, lacks string }{
		{"debian", "12", "arm64", "linux-image-arm64", "intel-microcode"},
		{"debian", "12", "amd64", "intel-microcode", "firmware-intel-misc"},
		{"debian", "14", "amd64", "firmware-intel-misc", "linux-firmware"},
		{"linuxmint ubuntu debian", "22", "amd64", "linux-image-generic", "firmware-bnx2"},
		{"centos rhel fedora", "9", "amd64", "linux-firmware", "qed-firmware"},
		{"rocky rhel", "10.1", "amd64", "amd-ucode-firmware", "own"},
		{"almalinux rhel", "10.0", "amd64", "amd-ucode-firmware", "own"},
		{"rocky rhel", "10.1", "arm64", "linux-firmware", "amd-ucode-firmware"},
		{"rocky rhel", "9.6", "amd64", "microcode_ctl", "amd-ucode-firmware"},
		{"rocky rhel", "8.10", "amd64", "microcode_ctl", "amd-ucode-firmware"},
		{"almalinux rhel", "8.10", "amd64", "own", "amd-ucode-firmware"},
		{"almalinux rhel", "9.6", "amd64", "own", "kernel"},
	} {
		got := metalPackages(&examine.System{Like: strings.Fields(c.like), Version: c.version, Arch: c.arch}, own)
		if !slices.Contains(got, c.has) || slices.Contains(got, c.lacks) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
