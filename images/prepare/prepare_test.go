package prepare

import (
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/examine"
)

// These tests do not run in parallel: a program that another test is starting holds every open file for
// a moment, which would keep a mount busy.

// fake is a program that notes its call in /calls, and then runs a script.
func fake(script string) string { return "#!/bin/sh\necho \"${0##*/} $*\" >>/calls\n" + script + "\n" }

// installs is a package manager that notes what it sees of the host, and leaves things of the host behind.
const installs = `case "$*" in *" install "*) ;; *) exit 0;; esac
{ find /dev -type b; ls /sys; cat /proc/partitions /proc/cmdline; } >/seen
cat /etc/resolv.conf >/resolver
echo 0123 >/etc/machine-id
printf 'MAILADDR root\nARRAY /dev/md0\n  UUID=1\n' >/etc/mdadm.conf
for program in mdadm sfdisk efibootmgr; do echo >/usr/bin/$program; done`

// runnable returns a tree whose programs are busybox, a few of the host's, and the fakes in files.
func runnable(t *testing.T, files contents, ofHost ...string) string {
	t.Helper()
	testkit.NeedRoot(t)
	testkit.Need(t, loopControl, "/bin/busybox", "/bin/dash", "mcopy", "resize2fs", "e2fsck")
	testkit.Need(t, ofHost...)
	busybox, err := elf.Open("/bin/busybox")
	must(t, err)
	isDynamic := busybox.Section(".interp") != nil
	must(t, busybox.Close())
	if isDynamic {
		t.Skip("needs a statically linked /bin/busybox")
	}
	dir := files.with(contents{"bin/sh": "", "bin/": "-", "boot/": "-", "dev/": "-", "proc/": "-", "run/": "-", "sys/": "-", "tmp/": "-", "var/": "-",
		"etc/machine-id": "uninitialized\n"}).writeTo(t, t.TempDir())
	tool(t, "busybox", "cp", "/bin/busybox", dir+"/bin")
	for _, name := range []string{"sh", "mount", "umount", "mkdir", "cat", "find", "ls", "sleep", "sed"} {
		must(t, os.Symlink("busybox", dir+"/bin/"+name))
	}
	for _, program := range ofHost {
		for _, name := range append(regexp.MustCompile(`/\S+`).FindAllString(tool(t, "ldd", program), -1), program) {
			tool(t, "install", "-D", name, dir+name)
		}
	}
	must(t, os.Symlink("../run/stub-resolv.conf", dir+"/etc/resolv.conf"))
	return dir
}

var fakeDebian = smallDebian.with(contents{
	"sbin/mkfs.ext4":            "",
	"etc/fstab":                 "/dev/vda1 / ext4 defaults 0 1\n",
	"etc/initramfs-tools/":      "-",
	"usr/bin/apt-get":           fake(installs + "\n/usr/sbin/policy-rc.d; echo policy $? >>/calls; cat /run/lpmos/sources.list >>/calls"),
	"usr/sbin/update-initramfs": fake(""),
	"usr/bin/lsinitramfs":       fake("echo usr/sbin/mdadm md/raid1.ko"),
	"usr/bin/dpkg-divert":       fake(""),
	"usr/sbin/grub-mkconfig":    fake(`. /etc/default/grub.d/zz-*.cfg; $GRUB_DISABLE_LINUX_PARTUUID && echo linux root=UUID=$(ls /dev/disk/by-uuid) >$2`),
})

// prepared runs Run, and checks that it has released its loop devices.
func prepared(ctx context.Context, t *testing.T, image string, o Options) (string, error) {
	t.Helper()
	o.Log = t.Logf
	work := t.TempDir()
	result, err := Run(ctx, openDisk(t, image), work, o)
	wantDetached(t, work)
	return result, err
}

// wantDetached allows for udev and other programs, which keep a loop device while they look at it.
func wantDetached(t *testing.T, work string) {
	t.Helper()
	testkit.Until(t, "no loop device is attached", func() bool {
		return tool(t, "losetup", "--associated", filepath.Join(work, imageFile)) == ""
	})
}

func wantIn(t *testing.T, files examine.Tree, name string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(examine.Text(files, name), w) {
			t.Errorf("%s lacks %q:\n%s", name, w, examine.Text(files, name))
		}
	}
}

func wantExactly(t *testing.T, files examine.Tree, want contents) {
	t.Helper()
	for name, content := range want {
		if examine.Text(files, name) != content {
			t.Errorf("%s holds %q, want %q", name, examine.Text(files, name), content)
		}
	}
}

func TestDebianIsPreparedAndKeepsNothingOfTheHost(t *testing.T) {
	image := makeImage(t, part{number: 15, mib: 8, code: "ef00"}, part{number: 1, mib: 32, code: "8300", dir: runnable(t, fakeDebian)})
	result, err := prepared(t.Context(), t, image, Options{Mirror: true})
	must(t, err)
	sys, err := inspect(openDisk(t, result), Options{Mirror: true})
	must(t, err)
	root := sys.Root.Files
	wantIn(t, root, "calls", "--no-remove mdadm fdisk efibootmgr\n", "policy 101", "bookworm-security", "update-initramfs -c -k 6.1", "--add /usr/sbin/grub-install")
	wantIn(t, root, "usr/sbin/grub-install", "--no-nvram")
	wantIn(t, root, "etc/systemd/system/sysinit.target.wants/lpmos-degraded-arrays.timer", "OnActiveSec")
	wantIn(t, root, wire.MirrorMark, "mirror")
	resolver, _ := os.ReadFile("/etc/resolv.conf")
	wantExactly(t, root, contents{
		"seen": "/dev/image-1\n", "resolver": string(resolver),
		"etc/resolv.conf": "", "etc/hosts": "", "usr/sbin/policy-rc.d": "", "etc/machine-id": "uninitialized\n", "etc/mdadm.conf": "MAILADDR root\n",
		"boot/grub/grub.cfg": "linux root=UUID=" + sys.Root.FS.UUID + "\n",
		"etc/fstab":          "UUID=" + sys.Root.FS.UUID + " / ext4 defaults 0 1\nUUID=0A1B-2C3D /boot/efi vfat umask=0077,nofail 0 2\n",
	})
	if sys.Root.FS.Free < examine.MinFree {
		t.Errorf("the root did not grow: %+v", sys.Root.FS)
	}

	again, err := prepared(t.Context(), t, result, Options{Mirror: true})
	must(t, err)
	second, err := inspect(openDisk(t, again), Options{Mirror: true})
	must(t, err)
	if second.Fstab != sys.Fstab || second.Root.Partition != sys.Root.Partition || strings.Count(examine.Text(second.Root.Files, "calls"), "apt-get") != 2 {
		t.Errorf("preparing again gave %+v and\n%s%s", second.Root.Partition, second.Fstab, examine.Text(second.Root.Files, "calls"))
	}
}

func TestRedHatIsPrepared(t *testing.T) {
	const menu = "### BEGIN /etc/grub.d/10_reset_boot_success ###\n%s### END /etc/grub.d/10_reset_boot_success ###\nblscfg\n"
	saving, quiet := strings.Replace(menu, "%s", "save_env boot_success\n", 1), strings.Replace(menu, "%s", "", 1)
	root := runnable(t, contents{
		"etc/os-release":                   "ID=\"almalinux\"\nID_LIKE=\"rhel centos fedora\"\n",
		"etc/fstab":                        "LABEL=boot /boot ext4 defaults 0 0\nUUID=0A1B-2C3D /boot/efi vfat defaults 0 2\n",
		"etc/selinux/config":               "SELINUX=enforcing\nSELINUXTYPE=targeted\n",
		examine.FileContexts("targeted"):   "-",
		"etc/kernel/cmdline":               "root=/dev/vda4 ro\n",
		"etc/grub.d/10_reset_boot_success": "echo save_env boot_success",
		"lib/modules/5.14/modules.dep":     "kernel/drivers/md/raid1.ko.xz:\n",
		"usr/bin/dnf":                      fake(installs + "\ncat /run/lpmos/repos/*.repo >>/calls"),
		"usr/bin/dracut":                   fake("cat /etc/dracut.conf.d/*.conf >$3"),
		"usr/bin/lsinitrd":                 fake("echo usr/sbin/mdadm md/raid1.ko.xz"),
		"usr/sbin/setfiles":                fake("ls " + wire.MirrorMark + " >>/calls"),
	})
	boot := contents{"vmlinuz-5.14": "-", "vmlinuz-0-rescue": "-", "grub2/grub.cfg": saving, "loader/entries/a.conf": "options root=PARTUUID=1 rd.md=0 ro\n"}
	image := makeImage(t,
		part{number: 2, mib: 8, code: "ef00", dir: contents{"EFI/almalinux/grub.cfg": saving}.writeTo(t, t.TempDir())},
		part{number: 3, mib: 16, code: "8300", label: "boot", dir: boot.writeTo(t, t.TempDir())},
		part{number: 4, mib: 320, code: "8300", dir: root})
	result, err := prepared(t.Context(), t, image, Options{Mirror: true, Data: true, Sources: []byte("[local]\n")})
	must(t, err)
	sys, err := inspect(openDisk(t, result), Options{Mirror: true})
	must(t, err)
	byUUID := "root=UUID=" + sys.Root.FS.UUID
	wantIn(t, sys.Root.Files, "calls", "reposdir=/run/lpmos/repos install mdadm util-linux efibootmgr lvm2 xfsprogs e2fsprogs\n[local]\n",
		"/etc/selinux/targeted/contexts/files/file_contexts /boot /\n"+wire.MirrorMark)
	wantIn(t, sys.Root.Files, "etc/grub.d/10_reset_boot_success", "Emptied")
	wantIn(t, sys.Root.Files, "etc/kernel/cmdline", byUUID+" ro")
	wantIn(t, sys.MountedAt("/boot").Files, "initramfs-5.14.img", "rd.auto=1", `hostonly="no"`)
	wantExactly(t, sys.MountedAt("/boot").Files, contents{"grub2/grub.cfg": quiet, "loader/entries/a.conf": "options " + byUUID + " rd.auto=1 ro\n"})
	wantExactly(t, sys.ESP().Files, contents{"EFI/almalinux/grub.cfg": quiet})
}

func TestThePackageManagerTrustsWhatHostAndImageTrust(t *testing.T) {
	t.Chdir(contents{"proxy.pem": "of the proxy"}.writeTo(t, t.TempDir()))
	t.Setenv("SSL_CERT_FILE", "proxy.pem")
	manager := fake("cat $APT_CONFIG /" + lentBundle + " >>/calls")
	for option, files := range map[string]contents{
		`CaInfo "/`:   {"usr/bin/apt-get": manager},
		"sslcacert=/": {"usr/bin/dnf": manager, "etc/os-release": "ID=fedora\n"},
	} {
		files[bundles[0]] = "of the image"
		result, err := prepared(t.Context(), t, makeImage(t, part{number: 1, mib: 320, code: "8300", dir: runnable(t, fakeDebian.with(files))}), Options{Data: true})
		must(t, err)
		sys, err := inspect(openDisk(t, result), Options{})
		must(t, err)
		wantIn(t, sys.Root.Files, "calls", option+lentBundle, "of the proxy\n", "of the image\n")
		wantExactly(t, sys.Root.Files, contents{bundles[0]: "of the image", lentBundle: ""})
	}
}

func TestSELinuxWithoutAPolicyIsOff(t *testing.T) {
	files := smallDebian.with(contents{"etc/selinux/config": "SELINUX=permissive\nSELINUXTYPE=default\n", "sbin/setfiles": "-"})
	sys, err := inspect(openDisk(t, makeImage(t, rootPart(t, 1, files))), Options{})
	must(t, err)
	if sys.Policy != "" {
		t.Errorf("its files would be labelled by the policy %s", sys.Policy)
	}
}

func TestVarIsSplitOffWithItsOwnersAndLinks(t *testing.T) {
	dir := runnable(t, fakeDebian.with(contents{"var/lib/db/a": "rows"}), "/sbin/mkfs.ext4", "/usr/bin/cp")
	// A busybox shell may prefer its own cp, which knows no attributes.
	must(t, os.Remove(dir+"/bin/sh"))
	tool(t, "cp", "/bin/dash", dir+"/bin/sh")
	file := dir + "/var/lib/db/a"
	must(t, errors.Join(os.Chown(file, 70, 71), os.Link(file, dir+"/var/lib/db/b"), unix.Setxattr(file, "user.kept", []byte("yes"), 0)))
	result, err := prepared(t.Context(), t, makeImage(t, part{number: 1, mib: 320, code: "8300", dir: dir}), Options{Var: true, RootBytes: 400 * mib})
	must(t, err)

	sys, err := inspect(openDisk(t, result), Options{})
	must(t, err)
	v := sys.MountedAt("/var")
	if v != sys.Parts[1] || sys.Root.Size != 400*mib || len(examine.Names(sys.Root.Files, "var")) > 0 || !examine.HasFile(sys.Root.Files, "etc/growroot-disabled") {
		t.Fatalf("/var is %+v, and the root %+v with %v in /var", v, sys.Root, examine.Names(sys.Root.Files, "var"))
	}
	wantIn(t, v.Files, "lib/db/b", "rows")
	inode := tool(t, "debugfs", "-R", "stat lib/db/a", fmt.Sprintf("%s?offset=%d", result, v.Start))
	if !regexp.MustCompile(`(?s)User: +70 +Group: +71.*Links: 2.*user.kept`).MatchString(inode) {
		t.Error(inode)
	}
}

func TestAFailureSaysWhatTheProgramSaid(t *testing.T) {
	for want, change := range map[string]contents{
		"E: no [2J route\nIf the image's package repositories": {"usr/bin/apt-get": fake(`printf 'E: no\033[2J route\n'; exit 100`)},
		"did not include mdadm or the raid1 driver":            {"usr/bin/lsinitramfs": fake("echo usr/sbin/mdadm")},
		"only one disk of a mirror":                            {"usr/sbin/grub-mkconfig": fake("echo linux root=PARTUUID=1 >$2")},
	} {
		image := makeImage(t, part{number: 1, mib: 320, code: "8300", dir: runnable(t, fakeDebian.with(change))})
		_, err := prepared(t.Context(), t, image, Options{Mirror: true})
		wantError(t, err, want)
	}
}

func TestAnInterruptEndsTheImagesPrograms(t *testing.T) {
	// The image's /tmp lies in the work directory, so a pipe there tells the test that the program runs.
	dir := runnable(t, fakeDebian.with(contents{"usr/bin/apt-get": fake("sleep 1000 & echo >/tmp/running; wait")}))
	src, work := openDisk(t, makeImage(t, part{number: 1, mib: 320, code: "8300", dir: dir})), t.TempDir()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	_, err := Run(ctx, src, work, Options{Mirror: true, Log: func(step string, _ ...any) {
		if !strings.HasPrefix(step, "fetching") {
			return
		}
		pipe := filepath.Join(work, scratchDir, "running")
		_ = syscall.Mkfifo(pipe, 0o600)
		go func() {
			_, _ = os.ReadFile(pipe)
			interrupt()
		}()
	}})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v", err)
	}
	wantDetached(t, work)
}
