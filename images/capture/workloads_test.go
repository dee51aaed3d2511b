package capture

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestOnlyDatabasesContainersAndVMsHaveToStop(t *testing.T) {
	t.Parallel()
	m := &machine{firstUID: 1000, accounts: parseAccounts(testAccounts+"\npostgres:1005:100:/home/postgres:/bin/sh", 1000)}
	homes := []Home{{Dir: "/srv/people/bob"}}
	const unit = "0::/system.slice/system-postgresql.slice/postgresql@17-main.service\n"
	for _, c := range []struct {
		name                         string
		uid                          int
		dir, groups, arguments, want string
	}{
		{name: "postgres", uid: 120, groups: unit, want: "systemctl stop 'postgresql@17-main.service'"},
		{name: "postgres", uid: 1005, dir: "/home/postgres/data", want: "a database"},
		{name: "mariadbd", uid: 1000, dir: "/srv/shop", want: "a database"},
		{name: "redis-server", dir: "/root", want: "a database"},
		{name: "etcd", uid: 62000, dir: "/", want: "a database"},
		{name: "ora_pmon_shop", uid: 120, want: "a database"},
		{name: "java", uid: 120, arguments: "java\x00org.elasticsearch.bootstrap.Elasticsearch\x00", want: "a database"},
		{name: "containerd-shim", groups: "0::/system.slice/containerd.service\n", want: "docker stop"},
		{name: "conmon", uid: 1000, dir: "/", want: "a container"},
		{name: "incusd", arguments: "[lxc monitor] /var/lib/incus/containers web", want: "a container"},
		{name: "qemu-system-aar", uid: 1000, dir: "/", want: "a virtual machine"},
		{name: "VBoxHeadless", want: "a virtual machine"},

		{name: "mysqld", uid: 1000, dir: "/home/anna/.local/share/akonadi/db_data"},
		{name: "mysqld-akonadi", uid: 1001, dir: "/srv/people/bob/.local/share/akonadi/db_data"},
		{name: "postgres", uid: 1_234_567, dir: "/"},
		{name: "java", arguments: "java\x00-jar\x00app.jar\x00"},
		{name: "incusd", arguments: "incusd\x00--group\x00incus-admin\x00"},
		{name: "dockerd"}, {name: "containerd"}, {name: "libvirtd"}, {name: "qemu-ga"}, {name: "kvm-irqfd-clean"}, {name: "postgres_export"},
	} {
		got, _ := m.describeWorkload(process{name: c.name, uid: c.uid}, c.dir+"\n\x00"+c.groups+"\x00"+c.arguments, homes)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestARunningDatabaseIsRefused(t *testing.T) {
	testkit.Need(t, "dash")
	shell, err := exec.LookPath("dash")
	must(t, err)
	name := filepath.Join(t.TempDir(), "rethinkdb")
	must(t, os.Symlink(shell, name))
	server := exec.Command(name)
	server.Dir = "/usr"
	stdin, err := server.StdinPipe()
	must(t, err)
	must(t, server.Start())
	c := &Capture{session: localSession(t), machine: &machine{firstUID: 1000}}
	_, err = c.checkWorkloads()
	wantError(t, err, "rethinkdb (process")
	must(t, stdin.Close())
	must(t, server.Wait())
}

func TestAZombieIsNotRunning(t *testing.T) {
	t.Parallel()
	got := parseProcesses("Name:\tpostgres\nState:\tZ (zombie)\nPid:\t7\nUid:\t0\t0\nName:\tWeb Content\nState:\tS (sleeping)\nPid:\t8\nUid:\t1000\t0\n")
	if len(got) != 1 || got[0] != (process{pid: 8, uid: 1000, name: "Web Content"}) {
		t.Errorf("got %+v", got)
	}
}
