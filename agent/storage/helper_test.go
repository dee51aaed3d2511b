package storage

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

const mib = 1 << 20

// machine is a directory that stands for an installed system. Its disks and partitions are separate files.
type machine struct {
	t     *testing.T
	root  string
	shell string
	env   []string
}

func newMachine(t *testing.T, plan wire.Storage, homes ...string) *machine {
	testkit.Need(t, "/sbin/blkid", "/sbin/blockdev", "/sbin/mkfs.ext4", "/sbin/sfdisk", "/sbin/wipefs") // the script searches /sbin
	m := &machine{t: t, root: t.TempDir(), shell: "dash"}
	for _, f := range Files(plan, homes, "") {
		m.write(f.Path, f.Data)
	}
	for _, empty := range []string{"log", "proc/self/mountinfo", "bin/.keep"} {
		m.write(empty, "")
	}
	m.write("proc/uptime", "100\n")
	m.write("proc/sys/kernel/random/uuid", "12345678-aaaa-4bbb-8ccc-123456789abc\n")
	fake, err := filepath.Abs("testdata/tools.sh")
	m.do(err)
	_, err = os.Stat(fake) // so that go test notices a change of it
	m.do(err)
	for _, name := range strings.Fields("mdadm udevadm mount umount sleep sync efibootmgr cryptsetup") {
		m.do(os.Symlink(fake, m.path("bin/"+name)))
	}
	for _, name := range strings.Fields("curl python3 cat cp dd flock head iconv ls mkdir mv readlink rm sed sort tail tee tr uname wc") {
		m.do(os.Symlink(tool(t, name), m.path("bin/"+name)))
	}
	return m
}

func tool(t *testing.T, name string) string {
	t.Helper()
	testkit.Need(t, name)
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	if name != "python3" {
		return path
	}
	// The wrapper of a version manager such as pyenv does not work with the machine's PATH.
	interpreter, err := exec.Command(path, "-c", "import sys; print(sys.executable)").Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(interpreter))
}

func (m *machine) do(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) path(name string) string { return filepath.Join(m.root, name) }

func (m *machine) write(name, text string) {
	m.t.Helper()
	m.do(os.MkdirAll(filepath.Dir(m.path(name)), fs.ModePerm))
	m.do(os.WriteFile(m.path(name), []byte(text), 0o600))
}

func (m *machine) read(name string) string {
	data, _ := os.ReadFile(m.path(name)) // one that is missing counts as empty
	return string(data)
}

// tool runs a real program of this host.
func (m *machine) tool(input, name string, args ...string) string {
	m.t.Helper()
	cmd := exec.Command(tool(m.t, name), args...)
	cmd.Stdin = strings.NewReader(input)
	said, err := cmd.CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s %v: %v\n%s", name, args, err, said)
	}
	return string(said)
}

func (m *machine) disk(name, serial string, bytes int64) {
	m.write("sys/block/"+name+"/serial", serial)
	m.write("sys/block/"+name+"/size", fmt.Sprintln(bytes/512))
	m.write("sys/block/"+name+"/queue/logical_block_size", "512\n")
	m.write("dev/"+name, "")
	m.do(os.Truncate(m.path("dev/"+name), bytes))
}

func (m *machine) partition(disk string, number int, bytes int64) {
	name := fmt.Sprint(disk, number)
	m.write("sys/block/"+disk+"/"+name+"/partition", fmt.Sprintln(number))
	m.write("sys/block/"+disk+"/"+name+"/size", fmt.Sprintln(bytes/512))
	m.write("dev/"+name, "")
	m.do(os.Truncate(m.path("dev/"+name), bytes))
}

// array adds a RAID 1 of two disks. Its members are such as "sda1 0 in_sync".
func (m *machine) array(md, name string, members ...string) {
	dir := "sys/block/" + md + "/"
	m.write(dir+"export", "MD_UUID=uuid-"+name+"\nMD_NAME=any:"+name+"\n")
	m.write(dir+"md/level", "raid1\n")
	m.write(dir+"md/raid_disks", "2\n")
	m.write(dir+"md/array_state", "clean\n")
	for _, member := range members {
		f := strings.Fields(member)
		m.write(dir+"md/dev-"+f[0]+"/block/dev", "")
		m.write(dir+"md/dev-"+f[0]+"/slot", f[1]+"\n")
		m.write(dir+"md/dev-"+f[0]+"/state", f[2]+"\n")
	}
}

func (m *machine) mount(device, inside, path string) {
	old := m.read("proc/self/mountinfo")
	number := fmt.Sprint("9:", strings.Count(old, "\n"))
	m.write("sys/dev/block/"+number+"/uevent", "MAJOR=9\nDEVNAME="+device+"\n")
	m.write("proc/self/mountinfo", fmt.Sprintf("%s1 1 %s %s %s rw shared:1 - ext4 /dev/any rw\n", old, number, inside, path))
}

func (m *machine) command(args ...string) *exec.Cmd {
	cmd := exec.Command(tool(m.t, m.shell), append([]string{m.path("usr/local/sbin/lpmos-disks")}, args...)...)
	cmd.Env = append([]string{"LPMOS_DISKS_ROOT=" + m.root, "PATH=" + m.path("bin")}, m.env...)
	cmd.Dir = m.root
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a power cut ends its group
	return cmd
}

func (m *machine) run(args ...string) string {
	m.t.Helper()
	said, err := m.command(args...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("lpmos-disks %v: %v\n%s", args, err, said)
	}
	return string(said)
}

func (m *machine) fails(want string, args ...string) {
	m.t.Helper()
	said, err := m.command(args...).CombinedOutput()
	if err == nil || !strings.Contains(string(said), want) {
		m.t.Fatalf("lpmos-disks %v should fail with %q: %v\n%s", args, want, err, said)
	}
}

// node answers with its status, and keeps the reports.
type node struct {
	home    string
	status  atomic.Int32
	reports chan wire.StorageReport
}

func newNode(t *testing.T, status int32) *node {
	n := &node{reports: make(chan wire.StorageReport, 16)}
	n.status.Store(status)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var report wire.StorageReport
		decoder := json.NewDecoder(r.Body)
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&report); err != nil || r.Method+r.URL.Path != "POST/up/token/storage" {
			t.Errorf("%s %s: %v", r.Method, r.URL, err)
		}
		n.reports <- report
		w.WriteHeader(int(n.status.Load()))
	}))
	t.Cleanup(server.Close)
	n.home = server.URL + "/up/token"
	return n
}
