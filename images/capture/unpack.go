package capture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images/prepare"
)

// Unpack fills the image that WriteDisk made with the files from SendFiles, and tells progress of each write. It needs
// root. Its mounts and loop devices end with it, even if the process is killed.
func (p *Plan) Unpack(ctx context.Context, name string, files io.Reader, progress func(bytes int64)) error {
	image, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = prepare.Isolated(func() error {
		// This thread's tmpfs hides the work directory, and holds the device nodes and the mount point.
		work := filepath.Dir(name)
		if err := unix.Mount("lpmos", work, "tmpfs", 0, "mode=700"); err != nil {
			return fmt.Errorf("mount %s: %w", work, err)
		}
		unix.Umask(0o022)
		volumes := slices.DeleteFunc(slices.Clone(p.Volumes), func(v Volume) bool { return !v.isMounted() })
		top := filepath.Join(work, "root")
		err := p.withMounted(image, volumes, work, func() error { return p.fill(ctx, top, files, progress) })
		return errors.Join(err, unix.Unmount(work, unix.MNT_DETACH))
	})
	if errors.Is(err, unix.EIO) || errors.Is(err, unix.ENOSPC) {
		err = fmt.Errorf("%w\nCheck the free space in %s, and whether the machine's files have grown since the review", err, filepath.Dir(filepath.Dir(name)))
	}
	return errors.Join(err, image.Close())
}

// withMounted mounts the volumes below work/root, the last one first, while f runs.
func (p *Plan) withMounted(image *os.File, volumes []Volume, work string, f func() error) (err error) {
	if len(volumes) == 0 {
		return f()
	}
	v := volumes[len(volumes)-1]
	node := filepath.Join(work, fmt.Sprint("partition-", v.Number))
	loop, err := prepare.Attach(image, node, v.Start, v.filesystemBytes(), p.Sector)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, loop.Close()) }()
	fsType, options := "ext4", "noinit_itable" // the clone does that, and the image stays sparse
	if v.Type == "xfs" {
		fsType, options = "xfs", "nouuid" // the source may be this host
	}
	dir := filepath.Join(work, "root", v.Mount)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount(node, dir, fsType, unix.MS_NOATIME|unix.MS_NODEV|unix.MS_NOSUID|unix.MS_NOEXEC, options); err != nil {
		return fmt.Errorf("cannot mount the new %s filesystem (%w); check dmesg, as it may require a newer kernel on this host", v.Type, err)
	}
	defer func() { err = errors.Join(err, unix.Unmount(dir, 0)) }()
	mounted, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, mounted.Close()) }()
	if err := p.withMounted(image, volumes[:len(volumes)-1], work, f); err != nil {
		return err
	}
	// Unlike an unmount, this reports a write that failed because the work directory is full.
	if err := unix.Syncfs(int(mounted.Fd())); err != nil {
		return fmt.Errorf("cannot write the image: %w", err)
	}
	return nil
}

func (p *Plan) fill(ctx context.Context, dir string, files io.Reader, progress func(int64)) error {
	top, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err := errors.Join(p.extract(ctx, files, top, progress), top.Close()); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	return errors.Join(p.refillHomes(root), p.createLogs(root), addCloneSettings(root), root.Close())
}

const settingsHeader = "# From lpmos image capture.\n"

// cloneSettings are added to the image if it has the path in needs.
var cloneSettings = []struct{ needs, name, text string }{
	{"etc", "etc/machine-id", ""}, // systemd needs the file while the root is read-only
	// The name sorts after the source's files, and before the one that an install may add.
	{"etc", "etc/cloud/cloud.cfg.d/zz-capture.cfg", settingsHeader + "datasource_list: [NoCloud, None]\npreserve_hostname: false\n" +
		"manage_etc_hosts: localhost\napt: {preserve_sources_list: true}\n" +
		"grub_dpkg: {enabled: true}\n"}, // it enters the clone's disk for updates of GRUB, and is off by default since 24.4
	{"usr/sbin/make-ssl-cert", "etc/systemd/system/" + snakeoilUnit, settingsHeader + snakeoilService},
	{"etc/initramfs-tools", "etc/initramfs-tools/conf.d/zz-lpmos-capture", settingsHeader + "MODULES=most\nRESUME=none\n"},
	{"usr/lib/dracut/modules.d/99base", "etc/dracut.conf.d/zz-lpmos-capture.conf", settingsHeader + "hostonly=\"no\"\n"},
}

const snakeoilUnit = "lpmos-snakeoil.service"

// snakeoilService runs after cloud-init has set the hostname, and before ordinary services such as PostgreSQL.
const snakeoilService = `[Unit]
Description=Generate this machine's snakeoil key and certificate
ConditionPathExists=!` + snakeoilKey + `
ConditionFileIsExecutable=/usr/sbin/make-ssl-cert
DefaultDependencies=no
After=sysinit.target
Before=basic.target

[Service]
Type=oneshot
Environment=DEBIAN_FRONTEND=noninteractive
ExecStart=/usr/sbin/make-ssl-cert generate-default-snakeoil --force-overwrite

[Install]
WantedBy=multi-user.target
`

var cloudInitUnits = []string{"cloud-init-local", "cloud-init-main", "cloud-init-network", "cloud-init", "cloud-config", "cloud-final"}

func addCloneSettings(root *os.Root) (err error) {
	exists := func(name string) bool {
		_, err := root.Lstat(name)
		return err == nil
	}
	for _, s := range cloneSettings {
		if exists(s.needs) {
			err = errors.Join(err, root.MkdirAll(path.Dir(s.name), 0o755), root.WriteFile(s.name, []byte(s.text), 0o644))
		}
	}
	// Debian's iSCSI does not start without this file. Other families generate a name if it is missing.
	const initiatorName = "etc/iscsi/initiatorname.iscsi"
	hasDebianISCSI := exists("usr/lib/open-iscsi/startup-checks.sh") || exists("lib/open-iscsi/startup-checks.sh")
	if hasDebianISCSI && exists("etc/iscsi") && !exists(initiatorName) {
		err = errors.Join(err, root.WriteFile(initiatorName, []byte("GenerateName=yes\n"), 0o600))
	}
	enable := func(dir, unit, target string) {
		link := "etc/systemd/system/" + target + ".wants/" + unit
		if exists(dir+unit) && !exists(link) {
			err = errors.Join(err, root.MkdirAll(path.Dir(link), 0o755), root.Symlink("/"+dir+unit, link))
		}
	}
	enable("etc/systemd/system/", snakeoilUnit, "multi-user.target")
	for _, name := range cloudInitUnits { // this undoes systemctl disable
		enable("lib/systemd/system/", name+".service", "cloud-init.target")
	}
	return err
}
