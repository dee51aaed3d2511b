package storage

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	guid     = "0a0a0a0a-1111-4222-8333-444444444444"
	dataPart = "dev/disk/by-partuuid/" + guid
)

// withDataDisk has one plain disk for ext4.
func withDataDisk(t *testing.T, kept bool, mount string) (*machine, *node) {
	n := newNode(t, http.StatusNoContent)
	m := newMachine(t, wire.Storage{Data: []wire.DataSet{{
		Name: "srv", Kept: kept, Parts: []wire.DataPart{{Disk: wire.DiskID{Serial: "WD 1"}, GUID: strings.ToUpper(guid)}},
		Volumes: []wire.DataVolume{{Filesystem: "ext4", Mount: mount}},
	}}}, n.home)
	m.write("etc/fstab", "UUID=1 / ext4 defaults 0 1")
	m.write(dataPart, string(make([]byte, 2*mib)))
	return m, n
}

// boot forgets what a boot does not keep.
func (m *machine) boot() {
	m.do(os.RemoveAll(m.path("run")))
	m.write("proc/self/mountinfo", "")
}

func (m *machine) failure(n *node) string {
	m.t.Helper()
	m.run("report")
	for _, f := range (<-n.reports).Failed {
		return f.Name + ": " + f.Reason
	}
	return ""
}

func TestASetIsMadeOnceEvenAcrossAPowerCut(t *testing.T) {
	t.Parallel()
	const mount = `/srv/a b\$(touch x)'*`
	m, n := withDataDisk(t, false, mount)
	m.write(mount+"/old", "from the image")
	m.write("power-cut", "")
	m.fails("creating data set srv", "mount")
	if got := m.read("etc/fstab"); strings.Contains(got, guid) {
		t.Fatalf("an unfinished set is in fstab:\n%s", got)
	}

	m.boot()
	m.run("mount")
	want := "UUID=1 / ext4 defaults 0 1\nUUID=" + guid + ` /srv/a\040b\134$(touch\040x)'* ext4 defaults,nofail,x-systemd.before=local-fs.target 0 2` + "\n"
	if got := m.read("etc/fstab"); got != want {
		t.Errorf("fstab is\n%s", got)
	}
	if m.read("run/lpmos-disks/new/old") != "from the image" {
		t.Error("the image's file was not copied to the new file system")
	}

	// Not even a partition that has become blank is formatted again.
	m.boot()
	m.write(dataPart, "")
	m.run("mount")
	if m.read(dataPart) != "" || m.read("etc/fstab") != want {
		t.Errorf("the next boot has changed the partition, or fstab:\n%s", m.read("etc/fstab"))
	}
	m.run("report")
	if got := <-n.reports; len(got.Failed) > 0 || len(got.Mounts) != 1 || got.Mounts[0].Path != mount {
		t.Errorf("the report is %+v", got)
	}

	m.boot()
	m.write("etc/fstab", "")
	m.run("mount")
	if m.read("etc/fstab")+m.read("proc/self/mountinfo") != "" {
		t.Error("a volume that its owner has taken out of fstab has come back")
	}
}

func TestAUsedPartitionIsLeftAloneAndReportedUntilItIsMended(t *testing.T) {
	t.Parallel()
	m, n := withDataDisk(t, false, "/srv")
	m.tool("", "mkfs.ext4", "-q", m.path(dataPart))
	before := m.read(dataPart)
	m.write("etc/lpmos/disks/srv.making", "") // what is on it is not from that run
	for range 2 {
		m.boot()
		m.fails("not blank", "mount")
		if got := m.failure(n); !strings.HasPrefix(got, "srv: the partition on disk WD 1 is not blank (ext4)") {
			t.Errorf("the failure is %q", got)
		}
	}
	if m.read(dataPart) != before {
		t.Fatal("the partition was changed")
	}
	m.tool("", "wipefs", "--all", m.path(dataPart))
	m.run("mount")
	if got := m.failure(n); got != "" {
		t.Errorf("after it is mended, the failure is %q", got)
	}
}

func TestAKeptSetIsNeverWrittenTo(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ mkfs, want string }{
		{"", "srv: expected ext4 on the volume for /srv but found no filesystem; the volume was not modified"},
		{"mkswap", "srv: expected ext4 on the volume for /srv but found swap; the volume was not modified"},
		{"mkfs.ext4", ""},
	} {
		m, n := withDataDisk(t, true, "/srv")
		m.write("srv/old", "")
		if c.mkfs != "" {
			m.tool("", c.mkfs, m.path(dataPart))
		}
		before := m.read(dataPart)
		said, _ := m.command("mount").CombinedOutput()
		if got := m.failure(n); got != c.want || m.read(dataPart) != before {
			t.Errorf("after %q the failure is %q, or the partition was changed:\n%s", c.mkfs, got, said)
		}
		if c.want == "" && !strings.Contains(m.run("status"), "hides the image's files") {
			t.Error("nobody is told of the hidden file")
		}
	}
}

func TestAMissingDiskIsNamedAndWaitedForOnlySoLong(t *testing.T) {
	t.Parallel()
	m, _ := withDataDisk(t, false, "/srv")
	m.do(os.Remove(m.path(dataPart)))
	m.fails("the partition on disk WD 1 was not found", "mount")
}

func TestAWaitingESPIsStartedAndAStaleHalfIsNot(t *testing.T) {
	t.Parallel()
	m := newMachine(t, mirror)
	m.write("etc/mdadm.conf", "# MAILADDR nobody\n")
	m.array("md125", "root", "sda1 0 in_sync")
	m.array("md126", "root", "sdb1 none spare")
	m.array("md127", "esp", "sda15 none spare")
	m.write("sys/block/md126/md/array_state", "inactive\n")
	m.write("sys/block/md127/md/array_state", "inactive\n")
	m.run("mount")
	if log := m.read("log"); strings.Count(log, "--run") != 1 || !strings.Contains(log, "--run "+m.path("dev/md127")) {
		t.Errorf("it has run\n%s", log)
	}
	m.run("mount")
	if got := m.read("etc/mdadm.conf"); got != "# MAILADDR nobody\n\nMAILADDR root\n" {
		t.Errorf("mdadm.conf is %q", got)
	}
}
