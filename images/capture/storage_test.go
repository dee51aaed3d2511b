package capture

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/images/prepare"
)

func TestStorageOnLVMBecomesPlainPartitions(t *testing.T) {
	t.Parallel()
	st, err := lvmServer(t).storage(Selection{})
	must(t, err)
	c := &Capture{storage: st, Plan: Plan{Sector: 512, Volumes: st.volumes}}
	must(t, c.Plan.arrange(&survey{byMount: map[string]int64{"/": 10 * gib, "/home": 10 * gib, "/boot": 300 * mib}}, prepare.Options{}))
	image := tempFile(t, c.Plan.imageBytes())
	must(t, c.writeTable(image))
	table, err := disk.ReadTable(image, c.Plan.imageBytes(), 512)
	must(t, err)
	var got []string
	for _, p := range table.Partitions {
		got = append(got, fmt.Sprint(p.Number, " ", p.Type, " ", p.Start/mib, " ", p.Size/mib, " ", p.Unique == disk.MakeGUID(fmt.Sprint(p.Number))))
	}
	var copied []string
	for _, m := range st.copied {
		copied = append(copied, m.dir)
	}
	for _, pair := range [][2][]string{
		{got, {"1 EFI system 2 600 true", "2 Linux 602 1072 true", "3 Linux 1674 25604 true", "4 BIOS boot 1 1 true"}},
		{{c.Plan.root().UUID, c.Plan.root().FSLabel}, {rootUUID, "my root"}},
		{copied, {"/", "/boot", "/home"}},
		{slices.Sorted(maps.Keys(st.covered)), {"/boot/efi", "/dev", "/net", "/snap/core/1", "/srv/big data"}},
		{st.leftAlone, {"/dev/mapper/rl-swap (swap, 4 GB)", "/net (nfs4 on files:/export)", "/srv/big data (xfs on /dev/sdb)"}},
	} {
		if !slices.Equal(pair[0], pair[1]) {
			t.Errorf("got %q, want %q", pair[0], pair[1])
		}
	}
}

func TestStorageCopiesAFilesystemWhereItIsMountedAndNotWhereItIsBound(t *testing.T) {
	t.Parallel()
	const bind = "10 1 253:1 / /export/home rw - ext4 /dev/mapper/rl-home rw\n"
	byAge, byFstab := lvmServer(t), lvmServer(t)
	byAge.mounts += bind
	byFstab.mounts = bind + byFstab.mounts
	byFstab.fstab = "/home /export/home none bind 0 0\n/dev/mapper/rl-home /home ext4 nodev 0 2\n"
	for _, s := range []source{byAge, byFstab} {
		st, err := s.storage(Selection{})
		must(t, err)
		if st.mountOf("/home/a") != "/home" || !st.covered["/export/home"] || st.originalOf("/export/home/a") != "/home/a" {
			t.Errorf("with the fstab %q, these are copied: %+v", s.fstab, st.copied)
		}
	}
}

func TestStorageThatCannotBeClonedIsRefused(t *testing.T) {
	t.Parallel()
	server := lvmServer(t)
	mbr := server
	mbr.head = server.head[:450] + "\x83" + server.head[451:]
	const swapLine = "/dev/dm-2 /dev/sda3"
	for _, c := range []struct {
		source source
		want   string
	}{
		{mbr, "MBR"},
		{server.with("/ / rw - xfs", "/ / rw - btrfs"), "is btrfs"},
		{server.with("253:0 / / rw", "253:0 /containers/1 / rw"), "container"},
		{server.with("3 1 8:2 / /boot rw - xfs /dev/sda2 rw\n", ""), "/boot is inside LVM"},
		{server.with("3 1 8:2 / /boot rw - xfs /dev/sda2", "3 1 253:2 / /boot rw - xfs /dev/mapper/rl-swap"), "/boot is inside LVM"},
		{server.with("/boot rw - xfs", "/boot rw - vfat"), "/boot is a FAT"},
		{server.with("rl-root lvm", "rl-root crypt"), "root filesystem is encrypted"},
		{server.with("rl-home lvm", "rl-home crypt"), "rl-home on the OS disk is encrypted"},
		{server.with("TYPE=ext4", "TYPE=crypto_LUKS"), "rl-home on the OS disk is encrypted"},
		{server.with("nfs4", "ecryptfs"), "eCryptfs"},
		{server.with("rl-root lvm", "rl-root raid1"), "--mirror"},
		{server.with("rl-root lvm", "rl-root mpath"), "mpath"},
		{server.with(swapLine, "/dev/dm-0 /dev/sdb /dev/mapper/rl-root lvm 253:0 1 512\n"+swapLine), "several disks"},
		{server.with(`/srv/big\040data`, "/var"), "/var is not on the OS disk"},
		{server.with("shared:4 - ext4", "shared:4 - btrfs"), "/home is btrfs"},
		{server.with(rootUUID, "$(reboot)"), "does not match"},
	} {
		_, err := c.source.storage(Selection{})
		wantError(t, err, c.want)
	}

	_, err := server.with("rl-swap lvm", "rl-swap crypt").storage(Selection{})
	must(t, err)
	_, err = server.with("shared:4 - ext4", "shared:4 - btrfs").storage(Selection{Exclude: []string{"/home"}})
	must(t, err)
}

func TestLayoutRefusesWhatDoesNotFit(t *testing.T) {
	t.Parallel()
	found := func(bytes int64) *survey {
		return &survey{byMount: map[string]int64{"/": bytes}, byFolder: map[string]int64{"/usr/lib": gib, "/home/teacher": bytes - gib}}
	}
	must(t, lvmPlan(t).arrange(found(45*gib), prepare.Options{}))
	wantError(t, lvmPlan(t).arrange(found(60*gib), prepare.Options{}), "The largest are /home/teacher")
	wantError(t, lvmPlan(t).arrange(found(45*gib), prepare.Options{Splits: []prepare.Split{{Path: "/home", Bytes: 20 * gib}}}), "exceeds the limit")
	wantError(t, lvmPlan(t).arrange(found(10*gib), prepare.Options{RootBytes: 8 * gib}), "--root-size of at least")
}

func TestProbeDescribesThisHost(t *testing.T) {
	t.Parallel()
	text, err := localSession(t).output(probeScript)
	must(t, err)
	m, err := parseProbe(text)
	must(t, err)
	if len(m.accounts) == 0 || m.accounts[0].home != "/root" || !m.has("grep") || !m.has("find") || len(m.hostnames) == 0 || len(m.mounts) == 0 || len(m.processes) < 2 {
		t.Errorf("got %+v", m)
	}
}

func TestProbeRefusesAnOSThatCannotBePrepared(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*machine){
		"":               func(*machine) {},
		"OSTree":         func(m *machine) { m.isOSTree = true },
		"Flatcar":        func(m *machine) { m.release = map[string]string{"ID": "flatcar", "PRETTY_NAME": "Flatcar"} },
		"GRUB menu":      func(m *machine) { m.hasGRUB = false },
		"dnf is running": func(m *machine) { m.processes = []process{{name: "sshd"}, {name: "dnf"}} },
		"share that key": func(m *machine) { m.sshd = parseSSHD("hostkey=\"/etc/keys/host\"") },
		"riscv64":        func(m *machine) { m.arch = "riscv64" },
	} {
		m := &machine{release: map[string]string{"ID": "rocky", "ID_LIKE": "rhel centos"}, programs: []string{"dnf", "lsblk", "blkid"},
			sshd:    parseSSHD("HostKey /etc/ssh/ssh_host_rsa_key\nHostKeyAlgorithms ssh-ed25519"),
			hasGRUB: true, arch: map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]}
		change(m)
		if err := m.checkOS(prepare.Options{}); want == "" {
			must(t, err)
		} else {
			wantError(t, err, want)
		}
	}
}

func TestProbeSeesOnlyLocksOfThePackageDatabase(t *testing.T) {
	t.Parallel()
	const locks = `lslocks() { printf '%s\n' 'apt-get /var/lib/apt/lists/lock' 'dnf /var/cache/dnf/metadata_lock.pid' \
'dpkg /var/lib/dpkg/lock' 'rpm /usr/lib/sysimage/rpm/.rpm.lock'; }; `
	text, err := localSession(t).output(locks + packageScript)
	must(t, err)
	if holders, _, _ := strings.Cut(text, "\x00"); holders != "dpkg\nrpm\n" {
		t.Errorf("got %q, want dpkg and rpm", holders)
	}
}

func FuzzStorage(f *testing.F) {
	server := lvmServer(f)
	f.Add(server.mounts, server.devices, server.tags)
	f.Add(server.mounts, server.devices+"/dev/sda /dev/dm-0 /dev/sda disk 8:0 1 512\n", server.tags)
	f.Fuzz(func(t *testing.T, mounts, devices, tags string) {
		st, err := source{mounts, devices, tags, server.head, ""}.storage(Selection{})
		if err == nil && st.volumes[len(st.volumes)-1].Mount != "/" {
			t.Errorf("the root is not last in %+v", st.volumes)
		}
	})
}

func FuzzProbe(f *testing.F) {
	f.Add("ID=debian\x00x86_64\x00pc\x00\x00\x00Name:\tsh\nState:\tS\nPid:\t1\nUid:\t0\x00\x00\x00/swap\\040file file 1 0 -2" +
		"\x00\x00\x00500\x00a:500:500:/a:/bin/sh" + strings.Repeat("\x00", probeSections-13))
	f.Fuzz(func(_ *testing.T, text string) {
		if m, err := parseProbe(text); err == nil {
			_ = m.checkOS(prepare.Options{})
			_ = m.defaultUser()
			_ = sshdWarnings(m.sshd)
		}
	})
}
