package bootmenu

import (
	"cmp"
	"io"
	"maps"
	"strings"
	"testing"
)

// The menus here are short, and have the constructs that each distribution's own has.

const ubuntuMenu = `
if [ -s $prefix/grubenv ]; then set have_grubenv=true; load_env; fi
if [ "${next_entry}" ] ; then set default="${next_entry}"; set next_entry=; save_env next_entry; else set default="0"; fi
function initrdfail {
	if [ -n "${have_grubenv}" ]; then if [ -z "${initrdfail}" ]; then set initrdfail=1; fi; save_env initrdfail; fi
}
function gfxmode { if [ "${1}" = "keep" ]; then set handoff=vt.handoff=7; else set handoff=; fi; }
if [ "${recordfail}" = 1 ] ; then set timeout=-1; else set timeout_style=hidden; set timeout=0; fi
if [ ${grub_platform} != pc ]; then mode=keep
elif hwmatch ${prefix}/list 3; then if [ ${match} = 0 ]; then mode=keep; else mode=text; fi
fi
menuentry 'Ubuntu' --class os --id 'simple' {
	gfxmode $mode
	search --no-floppy --fs-uuid --set=root boot
	if [ "${initrdfail}" = 1 ]; then
		linux	/kernel root=PARTUUID=1 ro  console=ttyS0 SPLASH
		initrd	/intel-ucode.img /initrd.img
	else
		linux	/kernel root=PARTUUID=1 ro  console=ttyS0 panic=-1
	fi
	initrdfail
}
if [ "$grub_platform" = "efi" ]; then
	fwsetup --is-supported
	if [ "$?" = 0 ]; then menuentry 'Settings' { fwsetup; }; fi
fi
`

func TestUbuntu(t *testing.T) {
	t.Parallel()
	const first = "boot:/kernel boot:/intel-ucode.img boot:/initrd.img | BOOT_IMAGE=/kernel root=PARTUUID=1 ro console=ttyS0"
	for _, c := range []struct{ platform, saved, splash, want string }{
		{"pc", "", "", first},
		{"efi", "", "", first},
		{"pc", "initrdfail=1", "", first},
		{"pc", "recordfail=1", "", "waits for a key"},
		{"pc", "next_entry=1", "", "only once"},
		{"efi", "", "$handoff", first + " vt.handoff=7"},
		{"pc", "", "$handoff", "depends on the machine"},
	} {
		boot := tree{"/grub/grub.cfg": strings.Replace(ubuntuMenu, "SPLASH", c.splash, 1), "/grub/grubenv": environment(cmp.Or(c.saved, "#"))}
		e, err := startMenu(c.platform, volume("hd0,gpt16", "boot", boot), volume("hd0,gpt1", "root", tree{}))
		expect(t, c.platform+" "+c.saved+c.splash, c.want, e, err)
	}
}

const redHatMenu = `
if [ -f ${config_directory}/grubenv ]; then load_env -f ${config_directory}/grubenv; fi
set default="${saved_entry}"
set timeout=1
set tuned_params="skew_tick=1"
set superusers=root
password_pbkdf2 root secret
search --no-floppy --fs-uuid --set=root --hint='hd0,gpt3' boot
if [ -z "${kernelopts}" ]; then set kernelopts="root=fallback ro "; fi
insmod blscfg
blscfg
increment boot_indeterminate
save_env boot_success boot_indeterminate
`

func TestRedHat(t *testing.T) {
	t.Parallel()
	const id = "/loader/entries/5f3a"
	entry := func(version string) string {
		return "title Linux (" + version + ")\nlinux /k-" + version + "\ninitrd /i-" + version + " $tuned_initrd\n" +
			"options $kernelopts $tuned_params\ngrub_users $grub_users\ngrub_arg --unrestricted\n"
	}
	starts := func(version, initrds, args string) string {
		return "boot:/k-" + version + " " + initrds + " | BOOT_IMAGE=(hd0,gpt3)/k-" + version + " " + args + " skew_tick=1"
	}
	newest, older := starts("100", "boot:/i-100", "root=fallback ro"), starts("70", "boot:/i-70", "root=fallback ro")
	saved := func(lines ...string) tree { return tree{"/grub/grubenv": environment(lines...)} }
	changed := func(text string) tree { return tree{id + "-5.14.0-100.el9.conf": text} }
	for name, c := range map[string]struct {
		changes tree
		want    string
	}{
		"the newest":          {nil, newest},
		"saved by id":         {saved("saved_entry=5f3a-5.14.0-70.el9"), older},
		"saved by title":      {saved("saved_entry=Linux (70)"), older},
		"saved by number":     {saved("saved_entry=1"), older},
		"saved, and gone":     {saved("saved_entry=1f3a-5.14.0-1.el9"), newest},
		"kernelopts":          {saved("kernelopts=root=/dev/x  quiet"), starts("100", "boot:/i-100", "root=/dev/x quiet")},
		"more initrds":        {saved("tuned_initrd=/i-tuned", "early_initrd=i-ucode"), starts("100", "boot:/i-ucode boot:/i-100 boot:/i-tuned", "root=fallback ro")},
		"another blsdir":      {tree{"/grub/grubenv": environment("blsdir=/other"), "/other/a.conf": entry("70")}, older},
		"a password":          {saved("grub_users=root"), "password"},
		"two lines":           {changed(entry("100") + "options more"), "differently"},
		"a gap":               {changed("linux /k\n\noptions a"), "differently"},
		"a semicolon":         {changed("linux /k\noptions ds=nocloud;s=x"), "differently"},
		"a variable in words": {changed("linux /k\noptions a=$b,c"), "differently"},
		"a unified kernel":    {changed("efi /k.efi"), "unified"},
		"a doubt in another":  {tree{id + "-0-rescue.conf": "linux /k\n\noptions a"}, newest},
	} {
		boot := tree{"/grub/grub.cfg": redHatMenu, id + "-0-rescue.conf": entry("0"), id + "-5.14.0-70.el9.conf": entry("70"), id + "-5.14.0-100.el9.conf": entry("100")}
		maps.Copy(boot, c.changes)
		stub := tree{"/grub/grub.cfg": "search --no-floppy --root-dev-only --fs-uuid --set=dev boot\nset prefix=($dev)/grub\nexport $prefix\nconfigfile $prefix/grub.cfg"}
		e, err := startMenu("efi", volume("hd0,gpt2", "esp", stub), volume("hd0,gpt3", "boot", boot))
		expect(t, name, c.want, e, err)
	}
}

const suseMenu = `
set btrfs_relative_path="y"
export btrfs_relative_path
load_env -f ${config_directory}/grubenv
if [ "${env_block}" ] ; then set env_block="(${root})${env_block}"; load_env -f "${env_block}"; fi
if loadfont unicode ; then
	for i in gfxterm serial; do
		if [ x${append} = xtrue ]; then terminal_output --append $i; elif terminal_output $i; then append=true; fi
	done
fi
set timeout=8
set default="${saved_entry}"
hiddenentry 'Text mode' --hotkey 't' { terminal_output console; }
menuentry 'openSUSE' { linuxefi /boot/kernel root=UUID=1 ${extra_cmdline} quiet; initrdefi /boot/initrd; }
btrfs-mount-subvol ($root) /.snapshots @/.snapshots
if [ -f "/.snapshots/grub-snapshot.cfg" ]; then source "/.snapshots/grub-snapshot.cfg"; fi
`

func TestSUSE(t *testing.T) {
	t.Parallel()
	for saved, want := range map[string]string{
		"extra_cmdline=a":      "root:/boot/kernel root:/boot/initrd | BOOT_IMAGE=/boot/kernel root=UUID=1 a quiet",
		"saved_entry=Snapshot": "selects a btrfs snapshot",
	} {
		root := volume("hd0,gpt3", "root", tree{"/@/.snapshots/grub-snapshot.cfg": "menuentry Snapshot { btrfs_subvol=2; linux /k; }"})
		root.Subvolume = &files{tree{"/boot/grub2/grub.cfg": suseMenu, "/boot/grub2/grubenv": environment("env_block=2+1")}}
		root.Bytes = io.NewSectionReader(strings.NewReader(strings.Repeat("-", 1024)+environment(saved)+strings.Repeat("#", 512)), 0, 2048)
		stub := tree{"/grub/grub.cfg": "set btrfs_relative_path=\"yes\"\nsearch --fs-uuid --set=root root\nset prefix=(${root})/boot/grub2\nsource \"${prefix}/grub.cfg\""}
		e, err := startMenu("efi", volume("hd0,gpt2", "esp", stub), root)
		expect(t, saved, want, e, err)
		if err == nil && e.Kernel.Files.(*remembered).Files != root.Subvolume {
			t.Error("the kernel is not that of the default subvolume")
		}
	}
}
