package capture

import (
	"strings"
	"testing"
)

func grubenv(args string) string {
	return ("# GRUB Environment Block\nkernelopts=" + args + "\n" + strings.Repeat("#", 1024))[:1024]
}

var editCases = []struct{ name, before, after string }{
	{"/etc/shadow", "root:$y$abc:1:0:::\nold:!$6$abc:1::\nempty::1::\nbin:*:1::\n+::::\n", "root:!:1:0:::\nold:!:1::\nempty:!:1::\nbin:*:1::\n+::::\n"},
	{"/etc/passwd", "root:x:0:0::/root:/bin/sh\nold:abcDES:1:1::/:\n", "root:x:0:0::/root:/bin/sh\nold:!:1:1::/:\n"},
	{"/etc/hosts", "127.0.0.1 localhost pc-01\n127.0.1.1 PC-01.example.org pc-01 # me\n127.0.0.2  pc-010\n", "127.0.0.1\tlocalhost\n127.0.0.2  pc-010\n"},
	{"/etc/hosts", "::1 pc-01 ip6-localhost\n10.0.0.1  pc-01\nfd00::1 pc-01.storage\n", "::1\tip6-localhost\n10.0.0.1  pc-01\nfd00::1 pc-01.storage\n"},
	{"/etc/fstab", `# comment
/dev/disk/by-id/dm-uuid-LVM-abc / xfs defaults 0 1
/dev/sda2 /boot xfs defaults 0 2
PARTUUID=1 /boot/efi vfat umask=0077 0 1
/dev/mapper/rl-home /home ext4 nodev 0 2
/dev/mapper/rl-swap none swap sw 0 0
/swap.img none swap sw 0 0
UUID=3 /data xfs nofail 0 0
/data/www /var/www none bind 0 0
/srv/a /srv/b none bind 0 0
files:/export /net nfs defaults 0 0
/dev/sr0 /media/cdrom0 udf,iso9660 user,noauto 0 0
`, "# comment\nUUID=" + rootUUID + " / xfs defaults 0 1\nUUID=" + bootUUID + ` /boot xfs defaults 0 2
UUID=0A1B-2C3D /boot/efi vfat umask=0077 0 1
/srv/a /srv/b none bind 0 0
files:/export /net nfs defaults 0 0
/dev/sr0 /media/cdrom0 udf,iso9660 user,noauto 0 0
`},
	{"/boot/loader/entries/a-5.14.conf", "options root=/dev/mapper/rl-root ro resume=/dev/mapper/rl-swap rd.lvm.lv=rl/root rd.lvm.lv=rl/swap quiet mds=off\n",
		"options root=UUID=" + rootUUID + " ro    quiet mds=off\n"},
	{"/etc/kernel/cmdline", "root=/dev/rl/root cloud-init=disabled\n", "root=UUID=" + rootUUID + " \n"},
	{"/etc/default/grub", "GRUB_CMDLINE_LINUX=\"resume=UUID=1 ip=10.0.0.5::10.0.0.1 rhgb\"\nGRUB_DEVICE=/dev/sda3\n", "GRUB_CMDLINE_LINUX=\"  rhgb\"\n"},
	{"/boot/grub2/grub.cfg", "set root='hd0,gpt2'\nset kernelopts=\"root=/dev/mapper/rl-root ro\"\n", "set root='hd0,gpt2'\nset kernelopts=\"root=UUID=" + rootUUID + " ro\"\n"},
	{"/boot/grub2/grubenv", grubenv("root=/dev/mapper/rl-root rd.lvm.lv=rl/root"), grubenv("root=UUID=" + rootUUID + " ")},
	{"/etc/cloud/cloud.cfg.d/90.cfg", "a: 1\nnetwork: {config: disabled}\ndatasource:\n  None:\n\n    userdata_raw: secret\ndatasource_list: [None]\nnetwork:\n  version: 2",
		"a: 1\ndatasource_list: [None]\n"},
	{"/etc/mdadm/mdadm.conf", "MAILADDR root\nARRAY /dev/md0\n  UUID=1\n", "MAILADDR root\n"},
	{"/var/cache/debconf/config.dat", "Name: grub-pc/install_devices\nTemplate: t\nValue: /dev/sda\nOwners: grub-pc\n\nName: x\nValue: 1\n",
		"Name: grub-pc/install_devices\nTemplate: t\nOwners: grub-pc\n\nName: x\nValue: 1\n"},
}

func TestEditsRemoveWhatBelongsToTheSource(t *testing.T) {
	t.Parallel()
	plan, f := lvmPlan(t), newFilter(Selection{})
	for _, c := range editCases {
		if got := f.editorOf(c.name)(plan, c.before); got != c.after {
			t.Errorf("%s becomes\n%q, want\n%q", c.name, got, c.after)
		}
	}
}

func FuzzEdits(f *testing.F) {
	plan := lvmPlan(f)
	for _, c := range editCases {
		f.Add(c.before)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, e := range edits {
			e.change(plan, text)
		}
		if locked := lockPasswords(plan, text+"\nroot:$6$hash:1\n"); !strings.HasSuffix(locked, "\nroot:!:1\n") {
			t.Errorf("a password is left in %q", locked)
		}
	})
}
