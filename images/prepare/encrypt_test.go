package prepare

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/examine"
	imagefacts "github.com/lpmos/lpmos/images/internal/inspect"
)

const encryptionModules = "md/raid1.ko:\nmd/dm-crypt.ko.xz:\ncrypto/xts.ko:\nkernel/crypto/aes_generic.ko:\ntpm/tpm_crb.ko:\n"

var encryptable = contents{"usr/bin/cloud-init": "-", "lib/modules/6.1/modules.dep": encryptionModules}

// unpacks is an unmkinitramfs whose archive has the crypttab and these files.
func unpacks(names string) string {
	return fake("cat /etc/crypttab >crypttab; echo '" + names + "'")
}

const unlockingFiles = "sbin/cryptsetup bin/clevis-decrypt-tpm2 bin/tpm2_unseal bin/tpm2_dictionarylockout libtss2-tcti-device.so.0 " +
	"rules.d/70-lpmos-tpm.rules local-top/cryptroot local-top/clevis local-top/lpmos-encrypt " + encryptionModules

// encryptableDebian has a fixed menu, which boots the links in its root.
func encryptableDebian(t *testing.T, more contents) string {
	t.Helper()
	dir := runnable(t, fakeDebian.with(encryptable).with(contents{
		"usr/sbin/grub-mkconfig": "",
		"usr/bin/unmkinitramfs":  unpacks(unlockingFiles),
		"boot/grub/grub.cfg":     "linux /vmlinuz root=PARTUUID=1 ro\n",
		"etc/crypttab":           "archive /dev/sdz /etc/key luks",
		"home/":                  "-",
	}).with(more), "/sbin/mkfs.ext4")
	for _, name := range []string{"cp", "rm"} {
		must(t, os.Symlink("busybox", dir+"/bin/"+name))
	}
	must(t, os.Symlink("boot/vmlinuz-6.1", dir+"/vmlinuz"))
	return dir
}

// wantEncrypted checks that the agent would encrypt exactly these mount points, under the UUIDs in crypttab.
func wantEncrypted(t *testing.T, image string, names map[string]string) (*examine.System, wire.ImageFacts) {
	t.Helper()
	src := openDisk(t, image)
	sys, err := inspect(src, Options{})
	must(t, err)
	facts, _, err := imagefacts.Facts(src, src.Size, 512)
	must(t, err)
	numbers, err := wire.EncryptedPartitions(facts.Partitions)
	must(t, err)
	if len(numbers) != len(names) {
		t.Fatalf("partitions %v are encrypted, want those of %v", numbers, names)
	}
	crypttab := examine.Text(sys.Root.Files, "etc/crypttab")
	for i, number := range numbers {
		at := slices.IndexFunc(sys.Parts, func(p *examine.Volume) bool { return p.Number == number })
		header, volume := sys.Parts[at-1], sys.Parts[at]
		wantIn(t, sys.Root.Files, "etc/crypttab", fmt.Sprintf("\n%s UUID=%s none luks,", names[volume.Mount], header.Unique))
		if i == 0 {
			wantIn(t, sys.Root.Files, "etc/crypttab", fmt.Sprintf("\nlpmos-seed UUID=%s ", disk.SeedVolumeUUID(header.Unique)))
		}
		if header.Kind != disk.TypeHeaderPlaceholder || header.Number <= lastEntry-len(names) {
			t.Errorf("the placeholder of %s is %+v, want a reserved partition in one of the last entries", volume.Mount, header.Partition)
		}
	}
	if strings.Count(crypttab, "\n") != len(names)+2 || !strings.HasPrefix(crypttab, "archive /dev/sdz /etc/key luks\nlpmos-root ") {
		t.Errorf("crypttab is\n%swant the image's own line, the root, the other volumes and the first-boot data", crypttab)
	}
	verdict := tool(t, "sgdisk", "--verify", image)
	if !strings.Contains(verdict, "No problems found") {
		t.Error(verdict)
	}
	return sys, facts
}

func TestAnEncryptingImageGetsBootAndStaysEncrypting(t *testing.T) {
	image := makeImage(t, part{number: 15, mib: 8, code: "ef00"},
		part{number: 1, mib: 320, code: "8300", label: "root", dir: encryptableDebian(t, nil)})
	original, err := inspect(openDisk(t, image), Options{})
	must(t, err)
	stub := contents{"debian/grub.cfg": "search.fs_uuid " + original.Root.FS.UUID + " root\n"}.writeTo(t, t.TempDir()+"/EFI")
	tool(t, "mcopy", "-s", "-i", fmt.Sprintf("%s@@%d", image, mib), stub, "::")

	result, err := prepared(t.Context(), t, image, Options{Encrypt: true})
	must(t, err)
	sys, facts := wantEncrypted(t, result, map[string]string{"/": "lpmos-root"})
	boot := sys.MountedAt("/boot")
	if boot.Number != 1 || boot.Label != "boot" || sys.Root.Unique != original.Root.Unique || facts.Root != sys.Root.Number {
		t.Errorf("/boot is %+v, the root is %+v, and partition %d grows; want /boot as 1, and the old root to grow",
			boot.Partition, sys.Root.Partition, facts.Root)
	}
	wantExactly(t, boot.Files, contents{"boot/grub/grub.cfg": "linux /vmlinuz root=UUID=" + sys.Root.FS.UUID + " ro\n", "vmlinuz": "-"})
	wantExactly(t, sys.ESP().Files, contents{"EFI/debian/grub.cfg": "search.fs_uuid " + boot.FS.UUID + " root\n"})
	wantExactly(t, sys.Root.Files, contents{"boot/grub/grub.cfg": ""})
	wantIn(t, sys.Root.Files, "etc/kernel-img.conf", "\nlink_in_boot = yes\n")
	wantIn(t, sys.Root.Files, "etc/fstab", "UUID="+sys.Root.FS.UUID+" / ", "UUID="+boot.FS.UUID+" /boot ")
	wantIn(t, sys.Root.Files, "calls", "cryptsetup-initramfs clevis-initramfs\n", "update-initramfs -c")
	wantIn(t, sys.Root.Files, examine.HistoryFile, "--encrypt")

	// A new first volume changes the UUID of the first-boot data.
	splits := []Split{{Path: "/seed", Bytes: 32 * mib}, {Path: "/var", Bytes: 32 * mib}}
	again, err := prepared(t.Context(), t, result, Options{Mirror: true, Splits: splits, RootBytes: 400 * mib})
	must(t, err)
	sys, facts = wantEncrypted(t, again, map[string]string{"/": "lpmos-root", "/seed": "lpmos-seed_directory", "/var": "lpmos-var"})
	if facts.Var != sys.MountedAt("/var").Number || len(facts.Mounts) != 5 {
		t.Errorf("partition %d grows, and the mounts are %v; want /var to grow, and five mounts", facts.Var, facts.Mounts)
	}
}

func TestAnInitramfsThatCannotUnlockIsAnError(t *testing.T) {
	for want, unpack := range map[string]string{
		"lacks bin/tpm2_unseal": unpacks(strings.Replace(unlockingFiles, "tpm2_unseal", "", 1)),
		"has no XTS driver":     unpacks(strings.Replace(unlockingFiles, "xts", "", 1)),
		"lacks lpmos-root":      fake("echo '" + unlockingFiles + "'"),
	} {
		dir := encryptableDebian(t, contents{"usr/bin/unmkinitramfs": unpack})
		_, err := prepared(t.Context(), t, makeImage(t, part{number: 1, mib: 320, code: "8300", dir: dir}), Options{Encrypt: true})
		wantError(t, err, want)
	}
}

func TestWhatCannotBeEncryptedIsRefused(t *testing.T) {
	t.Parallel()
	usable := smallDebian.with(encryptable)
	without := func(driver string) contents {
		return contents{"lib/modules/6.1/modules.dep": strings.Replace(encryptionModules, driver, "", 1)}
	}
	for want, change := range map[string]contents{
		"lacks cloud-init":   {"usr/bin/cloud-init": ""},
		"is not GRUB":        {"boot/grub/grub.cfg": ""},
		"no TPM driver":      without("tpm_crb"),
		"no dm-crypt driver": without("dm-crypt"),
		"Debian- or Red Hat": {"etc/os-release": "ID=suse\n", "usr/bin/zypper": "-"},
	} {
		_, err := inspect(openDisk(t, makeImage(t, rootPart(t, 1, usable.with(change)))), Options{Encrypt: true})
		wantError(t, err, want)
	}
	swap := part{number: 2, mib: 1, code: "8300", head: strings.Repeat("\x00", 4086) + "SWAPSPACE2"}
	_, err := inspect(openDisk(t, makeImage(t, swap, rootPart(t, 1, usable))), Options{Encrypt: true})
	wantError(t, err, "partition 2 (swap) is not in /etc/fstab")
}

func TestAWholeMenuSearchesForTheNewBoot(t *testing.T) {
	t.Parallel()
	lay := &layout{root: &placed{}, newBoot: &placed{}}
	lay.root.FS.UUID, lay.newBoot.FS.UUID = "1111", "2222"
	got := fixEncryptedMenu("  search --fs-uuid --set=root 1111\nlinux /k root=UUID=1111 rd.luks=0\noptions root=/dev/vda1\n", lay)
	want := "  search --fs-uuid --set=root 2222\nlinux /k root=UUID=1111 rd.luks=1\noptions root=UUID=1111\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestTheInitramfsWaitsUntilMdadmHasStartedEveryVolume(t *testing.T) {
	script, err := files.ReadFile("files/encrypt-initramfs-wait.sh")
	must(t, err)
	dir := t.TempDir()
	local := strings.NewReplacer("/cryptroot/", "./", "/scripts/local-block/", "./", "/sys/class/tty/console/", "./", "/dev/kmsg", "kmsg")
	contents{
		"wait":     local.Replace(string(script)),
		"active":   "tty0 ttyS0\n",
		"crypttab": "lpmos-root UUID=a none luks\nother UUID=z none luks\nlpmos-home UUID=b none luks\n",
		"blkid":    "#!/bin/sh\ngrep -qx \"$3\" found\n",
		"found":    "UUID=a\n",
		"mdadm":    "#!/bin/sh\nprintf x >>runs\n[ \"$(cat runs)\" != xxx ] || echo UUID=b >>found\n",
		"sleep":    "#!/bin/sh\n",
	}.writeTo(t, dir)
	cmd := exec.Command("sh", "wait")
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	runs, _ := os.ReadFile(dir + "/runs")
	if err != nil || string(runs) != "xxx" {
		t.Errorf("mdadm ran %d times, want 3; the script ended with %v and printed %q", len(runs), err, out)
	}
	logged, _ := os.ReadFile(dir + "/kmsg")
	if !strings.HasSuffix(string(logged), "console ttyS0\n") {
		t.Errorf("the kernel log got %q, want the name of the last console", logged)
	}
}

func TestTheDracutModuleStartsClevis(t *testing.T) {
	script, err := files.ReadFile("files/encrypt-dracut-module.sh")
	must(t, err)
	cmd := exec.Command("bash", "-ec", strings.ReplaceAll(string(script), "</etc/crypttab", "</dev/null")+`
		inst_multiple() { :; }; inst_simple() { :; }
		initdir=$PWD systemdsystemunitdir=/units
		mkdir units; touch units/clevis-luks-askpass.path
		install
		test -f units/cryptsetup.target.wants/clevis-luks-askpass.path`)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("cryptsetup.target does not want clevis: %v\n%s", err, out)
	}
}
