//go:build system

package journey

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/storage"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/initramfs"
)

// toolsGuest is a machine whose system is an initramfs with this host's storage tools.
type toolsGuest struct {
	t       *testing.T
	dir     string
	archive *initramfs.Archive
	qemu    []string
	disks   int
}

func (g *toolsGuest) do(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// take copies a file of this host. The guest has all programs in /usr/bin.
func (g *toolsGuest) take(from, to string) {
	data, err := os.ReadFile(from)
	g.do(err)
	g.archive.File(to, 0o755, data)
}

func (g *toolsGuest) takeTools() {
	const tools = `sh busybox mdadm lvm dmsetup udevadm sfdisk blkid wipefs blockdev blkdiscard mkfs.ext4 mkfs.xfs mount umount flock
		setsid chroot cat chmod cmp cp cut dd basename dirname grep head ls mkdir mkfifo mv readlink rm sed sleep sort sync tail tee tr wc xargs`
	testkit.Need(g.t, strings.Fields(tools)...)
	var paths []string
	for _, name := range strings.Fields(tools) {
		path, err := exec.LookPath(name)
		g.do(err)
		g.take(path, "usr/bin/"+name)
		paths = append(paths, path)
	}
	needed, _ := exec.Command("ldd", paths...).Output() // it fails for the static busybox
	for _, library := range slices.Compact(slices.Sorted(slices.Values(regexp.MustCompile(`/lib\S+`).FindAllString(string(needed), -1)))) {
		g.take(library, "usr"+library)
	}
	rules, _ := filepath.Glob("/lib/udev/rules.d/[569]*")
	for _, rule := range rules {
		if regexp.MustCompile(`-(dm|lvm|md-raid|persistent-storage\.|persistent-storage-dm|block)`).MatchString(rule) {
			g.take(rule, "usr"+rule)
		}
	}
	for name, target := range map[string]string{"bin": "usr/bin", "sbin": "usr/bin", "usr/sbin": "bin", "lib64": "usr/lib64",
		"lib": "usr/lib", "usr/lib/systemd/systemd-udevd": "/usr/bin/udevadm"} {
		g.archive.Link(name, target)
	}
}

// disk adds a SCSI disk. With a GUID, it has a data partition.
func (g *toolsGuest) disk(serial string, mib int64, sector int, guid string) {
	path := filepath.Join(g.dir, serial)
	g.do(os.WriteFile(path, nil, 0o600))
	g.do(os.Truncate(path, mib<<20))
	if guid != "" {
		fdisk := exec.Command("fdisk", "--sector-size", fmt.Sprint(sector), path)
		fdisk.Stdin = strings.NewReader(fmt.Sprintf("g\nn\n1\n\n%d\nx\nu\n%s\nr\nw\n", int(mib-7)<<20/sector-1, guid))
		g.do(fdisk.Run())
	}
	g.qemu = append(g.qemu, "-drive", "if=none,format=raw,cache=unsafe,discard=unmap,id="+serial+",file="+path, "-device",
		fmt.Sprintf("scsi-hd,drive=%s,serial=%[1]s,logical_block_size=%d,physical_block_size=%[2]d", serial, sector))
	g.disks++
}

func (g *toolsGuest) set(name string, level wire.RAIDLevel, disks int, mib int64, sector int, volumes ...wire.DataVolume) wire.DataSet {
	set := wire.DataSet{Name: name, RAID: level, Volumes: volumes}
	for i := range disks {
		serial, guid := fmt.Sprintf("%s-%d", strings.ToUpper(name), i), fmt.Sprintf("d15c0000-0000-4000-8000-%012d", g.disks)
		g.disk(serial, mib, sector, guid)
		set.Parts = append(set.Parts, wire.DataPart{Disk: wire.DiskID{Serial: serial}, GUID: guid})
	}
	return set
}

// boot returns what the guest has written on its console.
func (g *toolsGuest) boot() string {
	cache := debian.Cache{Dir: "../../../build/images/.packages", Log: g.t.Logf}
	kernel, err := cache.Kernel(g.t.Context(), "linux-image-cloud-amd64")
	g.do(err)
	modules, err := initramfs.Open(kernel.Modules)
	g.do(err)
	files, err := modules.Resolve(strings.Fields("crc32c_generic virtio_pci sd_mod virtio_scsi raid0 raid1 raid10 raid456 dm_mod ext4 xfs"))
	g.do(err)
	order := ""
	for _, file := range files {
		data, err := modules.Read(file)
		g.do(err)
		g.archive.File("drivers/"+initramfs.Name(file), 0o644, data)
		order += "/drivers/" + initramfs.Name(file) + "\n"
	}
	g.archive.File("etc/drivers", 0o644, []byte(order))
	g.archive.CharDevice("dev/console", 5, 1)
	for _, dir := range []string{"proc", "sys", "run", "tmp"} {
		g.archive.Dir(dir)
	}
	initrd, err := os.Create(filepath.Join(g.dir, "initrd"))
	g.do(err)
	_, err = g.archive.WriteTo(initrd)
	g.do(err)
	g.do(initrd.Close())

	testkit.Guests(g.t, 1)
	ctx, cancel := context.WithTimeout(g.t.Context(), 30*time.Minute)
	defer cancel()
	console := filepath.Join(g.dir, "console")
	args := []string{"-m", "768", "-nodefaults", "-display", "none", "-no-reboot", "-serial", "file:" + console, "-device", "virtio-scsi-pci",
		"-kernel", kernel.Image, "-initrd", initrd.Name(), "-append", "console=ttyS0 quiet panic=-1 mitigations=off norandmaps scsi_mod.scan=sync"}
	said, err := exec.CommandContext(ctx, "qemu-system-x86_64", append(args, g.qemu...)...).CombinedOutput()
	text, _ := os.ReadFile(console)
	g.t.Logf("%s%s", said, text)
	g.do(err)
	return string(text)
}

// curlToConsole stands for curl and a node.
const curlToConsole = `#!/bin/sh
for word; do case $word in @*) echo "REPORT $(cat "${word#@}")" >/dev/console ;; esac; done
[ ! -p /run/heard ] || echo heard >/run/heard
printf 204
`

// TestMirrorToolsOnARealKernel has lpmos-disks make, keep and mend every kind of data set, and mend a mirror.
// The steps are in testdata/disks_init.sh.
func TestMirrorToolsOnARealKernel(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "qemu-system-x86_64", "fdisk")
	g := &toolsGuest{t: t, dir: t.TempDir(), archive: initramfs.New()}
	ext4 := func(mount string) wire.DataVolume { return wire.DataVolume{Filesystem: "ext4", Mount: mount} }
	plan := wire.Storage{Data: []wire.DataSet{
		g.set("r0", wire.RAID0, 2, 24, 512, ext4("/r0")),
		g.set("r1", wire.RAID1, 2, 24, 4096, ext4("/r1")),
		g.set("r5", wire.RAID5, 3, 24, 512, ext4("/r5")),
		g.set("r6", wire.RAID6, 4, 24, 512, ext4("/r6")),
		g.set("r10", wire.RAID10, 4, 190, 512, wire.DataVolume{Name: "db", Filesystem: "xfs", Mount: "/srv/db"},
			wire.DataVolume{Name: "srv", SizeBytes: 16 << 20, Filesystem: "ext4", Mount: "/srv"}),
		g.set("plain", "", 1, 320, 512, wire.DataVolume{Filesystem: "xfs", Mount: "/plain"}),
		g.set("pool", "", 2, 24, 512, wire.DataVolume{Name: "pool", Filesystem: "ext4", Mount: "/pool"}),
	}}
	g.disk("NEW-4K", 24, 4096, "")
	g.disk("SYS-0", 52, 512, "")
	g.disk("SYS-1", 64, 512, "")
	g.disk("NEW-SYS", 49, 512, "")
	g.takeTools()
	g.take("testdata/disks_init.sh", "init")
	g.archive.File("usr/bin/curl", 0o755, []byte(curlToConsole))
	for _, f := range storage.Files(plan, []string{"http://node/up"}, "") {
		g.archive.File(f.Path[1:], fs.FileMode(f.Mode), []byte(f.Data))
	}

	console := g.boot()
	if !strings.Contains(console, "== all has passed") {
		t.Fatal("the guest has stopped at its last step")
	}
	wanted := [][]string{
		{"r0 raid0 2: R0-0 R0-1", "r5 raid5 3: R5-0 R5-1 R5-2", "r6 raid6 4: R6-0 R6-1 R6-2 R6-3", "/srv/db on r10", "/plain on "},
		{"r1 raid1 2: - R1-1", "r6 raid6 4: R6-0 R6-1 - R6-3", "/r6 on r6"},
		{"r1 raid1 2: NEW-4K R1-1", "r6 raid6 4: R6-0 R6-1 R6-2 R6-3"},
		{"root raid1 2: SYS-0 SYS-1", "/ on root"},
		{"root raid1 2: - SYS-1", "esp raid1 2: - SYS-1"},
		{"root raid1 2: NEW-SYS SYS-1", "esp raid1 2: NEW-SYS SYS-1"},
		{"root raid1 2: SYS-0 SYS-1", "esp raid1 2: SYS-0 SYS-1"},
	}
	reports := regexp.MustCompile(`REPORT (.*)`).FindAllStringSubmatch(console, -1)
	if len(reports) != len(wanted) {
		t.Fatalf("the guest has sent %d reports, want %d", len(reports), len(wanted))
	}
	for i, report := range reports {
		var r wire.StorageReport
		g.do(json.Unmarshal([]byte(report[1]), &r))
		facts := factsOfReport(r)
		for _, want := range wanted[i] {
			if !slices.Contains(facts, want) || len(r.Failed) > 0 {
				t.Errorf("report %d lacks %q: %q, %v", i+1, want, facts, r.Failed)
			}
		}
	}
}

// factsOfReport names the disks that are in sync in each running array, and what each mount lies on.
func factsOfReport(r wire.StorageReport) (facts []string) {
	for _, a := range r.Arrays {
		slots := slices.Repeat([]string{"-"}, a.Disks)
		for _, m := range a.Members {
			if a.Running && m.State == wire.MemberInSync {
				slots[m.Slot] = m.Serial
			}
		}
		facts = append(facts, fmt.Sprintf("%s %s %d: %s", a.Name, a.Level, a.Disks, strings.Join(slots, " ")))
	}
	for _, m := range r.Mounts {
		facts = append(facts, m.Path+" on "+m.Array)
	}
	return facts
}
