package capture

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/images/examine"
)

// editor changes a file before it is written, so that no block of the image ever holds the original.
type editor func(p *Plan, text string) string

type edit struct {
	pattern  pattern
	change   editor
	keepable bool
}

const shadowFile = "/etc/shadow"

var passwordFiles = []string{shadowFile, "/etc/gshadow", "/etc/passwd"}

var edits = []edit{
	{split(shadowFile), lockPasswords, true},
	{split("/etc/gshadow"), lockPasswords, true},
	{split("/etc/passwd"), lockPasswords, true},
	{split("/etc/network/interfaces"), onlyLoopback, true},
	{split("/etc/hosts"), withoutHostname, false},
	{split("/etc/fstab"), rewriteFstab, false},
	{split("/etc/mdadm.conf"), remove(arrayLines), false},
	{split("/etc/mdadm/mdadm.conf"), remove(arrayLines), false},
	{split("/etc/cloud/cloud.cfg"), remove(cloudOverrides), false},
	{split("/etc/cloud/cloud.cfg.d/*.cfg"), remove(cloudOverrides), false},
	{split("/var/cache/debconf/config.dat"), forgetGRUBDisk, false},
	{split("/etc/default/grub"), rewriteKernelArgs, false},
	{split("/etc/default/grub.d/*.cfg"), rewriteKernelArgs, false},
	{split("/etc/kernel/cmdline"), rewriteKernelArgs, false},
	{split("/etc/dracut.conf.d/*.conf"), rewriteKernelArgs, false},
	{split("/boot/loader/entries/*.conf"), rewriteKernelArgs, false},
	{split("/boot/grub*/grub.cfg"), rewriteKernelArgs, false},
	{split("/boot/grub*/grubenv"), rewriteGRUBEnv, false},
}

// editorOf returns nil for a file that is copied unchanged.
func (f *filter) editorOf(name string) editor {
	names := split(name)
	for _, e := range edits {
		if len(names) != len(e.pattern) || !e.pattern.covers(names) {
			continue
		}
		isSecret := slices.Contains(passwordFiles, name)
		if e.keepable && f.keeps(names, len(names), false, isSecret) {
			return nil
		}
		return e.change
	}
	return nil
}

func remove(pattern *lazyregexp.Regexp) editor {
	return func(_ *Plan, text string) string { return pattern.ReplaceAllString(text, "") }
}

var (
	// arrayLines name the source's data arrays, for which a clone would wait.
	arrayLines = lazyregexp.New(`(?m)^ARRAY.*\n?([ \t].*\n?)*`)
	// cloudOverrides take precedence over the first-boot data. Installers also leave their user data there.
	cloudOverrides = lazyregexp.New(`(?m)^(network|datasource):.*(\n([ \t#].*)?$)*\n?`)
	// grubDisk is the disk on which Debian's packages update GRUB. cloud-init enters the clone's own.
	grubDisk = lazyregexp.New(`(?m)^(Name: grub-(?:pc|efi)/install_devices\n(?:Template:.*\n)?)Value:.*\n`)
)

func forgetGRUBDisk(_ *Plan, text string) string { return grubDisk.ReplaceAllString(text, "$1") }

// lockPasswords also locks an empty password, and drops the hash behind an existing lock.
func lockPasswords(_ *Plan, text string) string {
	var locked strings.Builder
	for line := range strings.Lines(text) {
		fields := strings.SplitN(line, ":", 3)
		isNIS := strings.HasPrefix(line, "+") || strings.HasPrefix(line, "-")
		if len(fields) == 3 && !isNIS && !slices.Contains([]string{"x", "*", "!*", "!!"}, fields[1]) {
			fields[1] = "!"
		}
		locked.WriteString(strings.Join(fields, ":"))
	}
	return locked.String()
}

// onlyLoopback leaves the other interfaces to the file that cloud-init writes.
func onlyLoopback(*Plan, string) string { return "source /etc/network/interfaces.d/*\n" }

// withoutHostname removes the source's names from the loopback lines of /etc/hosts, and cloud-init adds the clone's.
// The other lines let a clone reach the source.
func withoutHostname(p *Plan, text string) string {
	short := func(name string) string {
		label, _, _ := strings.Cut(strings.ToLower(name), ".")
		return label
	}
	isOwn := func(name string) bool {
		isSame := func(own string) bool { return short(own) == short(name) }
		return short(name) != "localhost" && slices.ContainsFunc(p.Hostnames, isSame)
	}
	var kept strings.Builder
	for line := range strings.Lines(text) {
		entry, _, _ := strings.Cut(line, "#")
		fields := strings.Fields(entry)
		if len(fields) < 2 || !isLoopback(fields[0]) || !slices.ContainsFunc(fields[1:], isOwn) {
			kept.WriteString(line)
		} else if others := slices.DeleteFunc(fields[1:], isOwn); len(others) > 0 {
			kept.WriteString(fields[0] + "\t" + strings.Join(others, " ") + "\n")
		}
	}
	return kept.String()
}

func isLoopback(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.IsLoopback()
}

// rewriteFstab names the image's partitions by UUID. It drops swap, data disks, and the filesystems whose files are now
// in the root.
func rewriteFstab(p *Plan, text string) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		m, isMount := examine.ParseMount(line)
		at := slices.IndexFunc(p.Volumes, func(v Volume) bool { return v.Mount == m.Path || (v.ESP() && m.Path == "/efi") })
		isOptical := m.Optional() && (strings.HasPrefix(m.Source, "/dev/sr") || strings.HasPrefix(m.Source, "/dev/cdrom"))
		isDevice := strings.HasPrefix(m.Source, "/dev/") || strings.Contains(m.Source, "=")
		needsData := slices.ContainsFunc(p.DataDirs, func(dir string) bool { return m.Path == dir || examine.Within(m.Source, dir) })
		switch {
		case !isMount:
		case at >= 0:
			m.Source = "UUID=" + p.Volumes[at].UUID
			line = m.String()
		case m.Path == "swap", needsData:
			continue
		case isDevice && !isBindLine(m) && !isOptical:
			continue
		}
		kept.WriteString(line)
	}
	return kept.String()
}

var (
	// ownArgument matches a kernel argument that names the source's volumes or identity, or that disables cloud-init.
	ownArgument = lazyregexp.New(`(?m)(^|[ \t"'=])(?:resume|resume_offset|rd\.lvm\.lv|rd\.lvm\.vg|rd\.md\.uuid|rd\.luks\.uuid|` +
		`rd\.luks\.name|ip|ifname|ds|cloud-init|network-config|systemd\.machine_id|systemd\.hostname)=[^\s"']*`)
	rootDevice = lazyregexp.New(`(?m)(^|[ \t"'=])root=/dev/[^\s"']*`)
	// forcedRoot matches the settings with which GRUB names the source's root device, or skips the initramfs.
	forcedRoot = lazyregexp.New(`(?m)^GRUB_(DEVICE|FORCE_PARTUUID)=.*\n?`)
)

// rewriteKernelArgs edits a boot menu, a boot entry, or the settings from which later ones are made.
func rewriteKernelArgs(p *Plan, text string) string {
	text = ownArgument.ReplaceAllString(text, "$1")
	text = forcedRoot.ReplaceAllString(text, "")
	return rootDevice.ReplaceAllString(text, "${1}root=UUID="+p.root().UUID)
}

// rewriteGRUBEnv keeps the fixed size of the block, in which release 8 of the Red Hat family has the kernel arguments.
func rewriteGRUBEnv(p *Plan, text string) string {
	block := rewriteKernelArgs(p, strings.TrimRight(text, "#"))
	return block + strings.Repeat("#", max(0, len(text)-len(block)))
}
