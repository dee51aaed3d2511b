package storage

import (
	"net/http"
	"os"
	"reflect"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAReportHasTheArraysAndMounts(t *testing.T) {
	t.Parallel()
	for shell, without := range map[string]string{"dash": "curl", "bash": "python3"} {
		busy, good, proxy := newNode(t, http.StatusServiceUnavailable), newNode(t, http.StatusNoContent), newNode(t, http.StatusOK)
		m := newMachine(t, wire.Storage{}, busy.home, good.home)
		m.shell, m.env = shell, []string{"http_proxy=" + proxy.home, "ALL_PROXY=" + proxy.home}
		m.do(os.Remove(m.path("bin/" + without)))

		m.disk("sda", "", 8*mib)
		m.write("sys/block/sda/device/vpd_pg80", "\x00\x80\x00\x0a   WD-123\x00") // its length is a line feed
		m.write("sys/block/sda/device/wwid", "naa.5000c5\n")
		m.disk("vdb", "a\"b\\c\x01\xff$(d) *", 16*mib)
		m.write("sys/block/vdb/wwid", "t10.ATA made up\n")
		for number := 1; number <= 3; number++ {
			m.partition("sda", number, 0)
			m.partition("vdb", number, 0)
		}
		m.array("md125", "srv", "sda2 none faulty", "vdb2 1 in_sync,write_mostly", "pulled1 0 in_sync")
		m.do(os.RemoveAll(m.path("sys/block/md125/md/dev-pulled1/block")))
		m.array("md126", "root", "sda1 0 in_sync", "vdb1 1 spare")
		m.array("md127", "old", "sda3 none spare")
		for name, text := range map[string]string{"array_state": "inactive\n", "level": "\n", "raid_disks": "\n"} {
			m.write("sys/block/md127/md/"+name, text)
		}
		m.write("sys/block/dm-0/slaves/md125", "")
		m.mount("md126", "/", "/")
		m.mount("dm-0", "/", `/srv/ü\040"b"`)
		m.mount("md126", "/etc/hosts", "/run/container/hosts")
		m.mount("vdb3", "/", "/plain")
		m.run("report")

		sda := func(slot int, state wire.MemberState) wire.MemberReport {
			return wire.MemberReport{Slot: slot, State: state, Serial: "WD-123", WWN: "naa.5000c5", SizeBytes: 8 * mib}
		}
		vdb := func(state wire.MemberState) wire.MemberReport {
			return wire.MemberReport{Slot: 1, State: state, Serial: `a"b\c $(d) *`, SizeBytes: 16 * mib}
		}
		want := wire.StorageReport{
			Arrays: []wire.ArrayReport{
				{Name: "srv", Level: wire.RAID1, Disks: 2, Running: true, Members: []wire.MemberReport{sda(-1, wire.MemberFaulty), vdb(wire.MemberInSync)}},
				{Name: "root", Level: wire.RAID1, Disks: 2, Running: true, Members: []wire.MemberReport{sda(0, wire.MemberInSync), vdb(wire.MemberRebuilding)}},
				{Name: "old", Members: []wire.MemberReport{sda(-1, wire.MemberSpare)}},
			},
			Mounts: []wire.MountReport{{Path: "/", Array: "root"}, {Path: `/srv/ü "b"`, Array: "srv"}, {Path: "/plain"}},
			Failed: []wire.DataFailure{},
		}
		if len(proxy.reports) > 0 || len(busy.reports) != 1 {
			t.Fatalf("without %s, the proxy has %d reports and the first node %d", without, len(proxy.reports), len(busy.reports))
		}
		if got := <-good.reports; !reflect.DeepEqual(got, want) {
			t.Errorf("%s without %s reports\n%+v, want\n%+v", shell, without, got, want)
		}
	}
}

func TestTheWatcherReportsEachChangeUntilItIsTaken(t *testing.T) {
	t.Parallel()
	n := newNode(t, http.StatusNoContent)
	m := newMachine(t, wire.Storage{Data: []wire.DataSet{{Name: "srv"}}}, n.home)
	m.array("md127", "root", "sda1 0 in_sync", "sdb1 1 in_sync")
	m.write("etc/lpmos/disks/srv.making", "")
	m.do(syscall.Mkfifo(m.path("asleep"), 0o600))
	m.do(syscall.Mkfifo(m.path("wake"), 0o600))
	watcher := m.command("watch")
	m.do(watcher.Start())
	defer func() {
		_ = syscall.Kill(-watcher.Process.Pid, syscall.SIGKILL)
		_ = watcher.Wait()
	}()
	expect := func(when string, reports int) {
		t.Helper()
		m.read("asleep")
		if len(n.reports) != reports {
			t.Fatalf("%s, %d reports have come in all, want %d", when, len(n.reports), reports)
		}
	}
	wakeAt := func(uptime string) {
		m.write("proc/uptime", uptime+".25 7.00\n")
		m.write("wake", "\n")
	}

	expect("at the start", 1)
	if _, err := os.Stat(m.path("etc/lpmos/disks/srv.making")); err == nil {
		t.Error("an unfinished set can still be erased after the system has come up")
	}
	m.write("sys/block/md127/md/sync_action", "resync\n")
	wakeAt("200")
	expect("during a resync", 1)

	n.status.Store(http.StatusServiceUnavailable)
	m.array("md127", "root", "sdb1 1 faulty")
	wakeAt("203")
	expect("after a failure", 2)
	n.status.Store(http.StatusNotFound)
	wakeAt("206")
	expect("after a refusal", 3)
	wakeAt("600")
	expect("once no node knows the install", 3)
	wakeAt("4000")
	expect("an hour later", 4)
}
