// Package storage is what an installed system needs for its mirror and its data disks: the program
// lpmos-disks, the file that tells it the plan, and its units.
package storage

import (
	_ "embed"
	"fmt"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/wire"
)

//go:embed lpmos-disks.sh
var script string

// The units. Both are among Files, and have to be enabled.
const (
	// MountUnit makes or mounts the data sets. Its start returns when that is done.
	MountUnit = "lpmos-disks-mount.service"
	// ReportUnit watches the arrays for as long as the system runs.
	ReportUnit = "lpmos-disks-report.service"
)

const configPath = "/etc/lpmos/disks.conf"

// File is a file of the installed system, which belongs to root.
type File struct {
	Path string
	Mode int
	Data string
}

// Files returns what is to be written into a system. The plan has its DataPart.GUID filled in, and homes
// are the URLs at which the system reports its first boot.
func Files(plan wire.Storage, homes []string, system wire.Configurer) []File {
	program := "/usr/local/sbin/lpmos-disks"
	if system == wire.ConfigFlatcar { // its /usr is read-only
		program = "/opt/bin/lpmos-disks"
	}
	return []File{
		{program, 0o755, script},
		{configPath, 0o600, config(plan, homes)},
		{"/etc/systemd/system/" + MountUnit, 0o644, fmt.Sprintf(mountUnit, program)},
		{"/etc/systemd/system/" + ReportUnit, 0o644, fmt.Sprintf(reportUnit, program)},
	}
}

// mountUnit runs before local-fs.target is reached, because that may be waiting for an array that lacks
// a disk. The timeout lets a machine whose disk hangs come up, and say so.
const mountUnit = `[Unit]
Description=Start the arrays and mount the data disks that LPMOS has planned
DefaultDependencies=no
RequiresMountsFor=/var %[1]s
After=systemd-remount-fs.service systemd-udevd.service systemd-udev-trigger.service
Before=sysinit.target shutdown.target
Conflicts=shutdown.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=%[1]s mount
SuccessExitStatus=1
TimeoutStartSec=30min
StandardOutput=journal+console

[Install]
WantedBy=sysinit.target
`

// reportUnit comes after the ESP's mount, which nothing else waits for: a report during boot or shutdown
// would miss it. It does not wait for network-online.target, which a card without a cable holds up.
const reportUnit = `[Unit]
Description=Tell LPMOS about the arrays and data disks
After=network.target boot-efi.mount efi.mount ` + MountUnit + `

[Service]
ExecStart=%s watch
Restart=on-failure
RestartSec=10
TimeoutStopSec=2

[Install]
WantedBy=multi-user.target
`

const configHead = `# What LPMOS has planned for the disks, for lpmos-disks. The URLs are secrets.
#   home URL
#   mirror agent|system (which of them has made it)
#   array NAME
#   set NAME new|kept LEVEL|-
#   part SET GUID DISK
#   volume SET LOGICAL-VOLUME|- MIB|0 FILESYSTEM MOUNT
`

// config is read line by line and never run, so nothing in it needs quotes.
func config(plan wire.Storage, homes []string) string {
	text := configHead
	for _, home := range homes {
		text += line("home", home+wire.StorageSuffix)
	}
	if plan.Mirror != nil {
		maker := "agent"
		if plan.Mirror.BySystem {
			maker = "system"
		}
		text += line("mirror", maker)
		for _, array := range plan.Mirror.Arrays {
			text += line("array", array.Name)
		}
	}
	for _, set := range plan.Data {
		age := "new"
		if set.Kept {
			age = "kept"
		}
		text += line("set", set.Name, age, string(set.RAID))
		for _, part := range set.Parts {
			text += line("part", set.Name, strings.ToLower(part.GUID), part.Disk.String())
		}
		for _, v := range set.Volumes {
			text += line("volume", set.Name, v.Name, fmt.Sprint(v.SizeBytes>>20), v.Filesystem, v.Mount)
		}
	}
	return text
}

// line keeps each field in its place, whatever it holds. Only the last may have spaces.
func line(fields ...string) string {
	for i, field := range fields {
		isLast := i == len(fields)-1
		fields[i] = strings.Map(func(r rune) rune {
			if unicode.IsControl(r) || (r == ' ' && !isLast) {
				return '_'
			}
			return r
		}, field)
		if strings.Trim(fields[i], " ") == "" {
			fields[i] = "-"
		}
	}
	return strings.Join(fields, " ") + "\n"
}
