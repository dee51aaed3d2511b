package prepare

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestGRUBIsInstalledOnEveryWorkingDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	script, err := files.ReadFile("files/grub-install.sh")
	must(t, err)
	contents{
		"grub-install":                  strings.NewReplacer("/sys/", dir+"/sys/", "/usr/sbin/", dir+"/").Replace(string(script)),
		"grub-install.distrib":          "#!/bin/sh\necho \"$*\"\ncase $* in *$BROKEN) exit 3; esac\n",
		"findmnt":                       "#!/bin/sh\necho $BOOT\n",
		"sys/dev/block/9:1/md/level":    "raid1",
		"sys/dev/block/8:1/partition":   "1",
		"sys/dev/block/9:2/md/dev-x/st": "-",
	}.writeTo(t, dir)
	for member, state := range map[string]string{"nvme0n1/nvme0n1p3": "in_sync", "sda/sda3": "in_sync", "sdb/sdb3": "faulty"} {
		entry := "sys/dev/block/9:1/md/dev-" + filepath.Base(member)
		contents{entry + "/state": state, "sys/block/" + member + "/partition": "3"}.writeTo(t, dir)
		must(t, os.Symlink(dir+"/sys/block/"+member, dir+"/"+entry+"/block"))
	}
	const both = "--target=i386-pc /dev/nvme0n1\n--target=i386-pc /dev/sda\n"
	for _, c := range []struct {
		boot, args, broken, want string
		status                   int
	}{
		{"9:1", "--target=i386-pc /dev/md", "none", both, 0}, // grub-cloud cuts off the digits
		{"9:1", "--target=i386-pc /dev/sdz", "nvme0n1", both, 3},
		{"9:1", "--target x86_64-efi --uefi-secure-boot", "none", "--target x86_64-efi --uefi-secure-boot --no-nvram\n", 0},
		{"9:1", "--boot-directory=/mnt/boot /dev/sdz", "none", "--boot-directory=/mnt/boot /dev/sdz\n", 0},
		{"9:2", "/dev/md", "none", "", 1},
		{"8:1", "--target=i386-pc /dev/sda", "none", "--target=i386-pc /dev/sda\n", 0},
	} {
		cmd := exec.Command("sh", append([]string{dir + "/grub-install"}, strings.Fields(c.args)...)...)
		cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "BOOT=" + c.boot, "BROKEN=" + c.broken}
		out, _ := cmd.Output()
		if string(out) != c.want || cmd.ProcessState.ExitCode() != c.status {
			t.Errorf("%+v: it ran\n%sand ended with %v", c, out, cmd.ProcessState)
		}
	}
}

func TestTheInitramfsNamesOnlyArraysThatTheAdminNamed(t *testing.T) {
	t.Parallel()
	const scanned = "HOMEHOST <system>\nARRAY /dev/md/root UUID=1\n"
	script, err := files.ReadFile("files/initramfs-hook.sh")
	must(t, err)
	for own, want := range map[string]string{"MAILADDR root\n": "HOMEHOST <system>\n", scanned: scanned} {
		dir := contents{"own": own, "etc/mdadm/mdadm.conf": scanned}.writeTo(t, t.TempDir())
		tool(t, "env", "DESTDIR="+dir, "sh", "-c", strings.ReplaceAll(string(script), " /etc/mdadm/mdadm.conf", " $DESTDIR/own"))
		got := tool(t, "cat", dir+"/etc/mdadm/mdadm.conf")
		if got != want {
			t.Errorf("with %q the initramfs has %q", own, got)
		}
	}
}

func TestAMenuThatNamesOneHalfIsRefused(t *testing.T) {
	t.Parallel()
	must(t, checkRoot("menu", "set root='hd0,gpt1'\nsearch --set=root 1\n# root=/dev/sda1\nlinux /vmlinuz root=UUID=1 ro\n"))
	wantError(t, checkRoot("menu", "linux /vmlinuz root=UUID=1 ro root=/dev/vda1\n"), `"root=/dev/vda1"`)
	wantError(t, checkRoot("grubenv", "kernelopts=root=PARTUUID=1 ro\n"), `"root=PARTUUID=1"`)
}
