//go:build system

package journey

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/prepare"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// plantedSecret is in every file of make-golden-machine that must not reach an image.
const plantedSecret = "PLANTED-SECRET"

// goldenFiles returns the directory of make-golden-machine.
func goldenFiles(t testing.TB) string {
	testkit.NeedRoot(t)
	testkit.Need(t, "ssh", "mformat", "losetup", "/dev/loop-control")
	return filepath.Dir(testkit.Made(t, "build/images/golden/done"))
}

// captureSource is a machine that the ssh in home reaches as "source".
type captureSource struct {
	*rack
	home string
	work string // TMPDIR of the capture
}

// newCaptureSource takes what precedes ssh on its command line, and lines of its configuration.
func newCaptureSource(r *rack, wrapper string, config ...string) *captureSource {
	s := &captureSource{rack: r, home: r.t.TempDir(), work: r.t.TempDir()}
	ssh, err := exec.LookPath("ssh")
	s.do(err)
	script := fmt.Sprintf("#!/bin/sh\necho $$ >%s/ssh.pid\nexec %s %s -F %[1]s/config \"$@\"\n", s.home, wrapper, ssh)
	config = append(config, "IdentityAgent none", "BatchMode yes", "LogLevel ERROR", "StrictHostKeyChecking no", "UserKnownHostsFile /dev/null")
	s.do(os.WriteFile(filepath.Join(s.home, "ssh"), []byte(script), 0o700))
	s.do(os.WriteFile(filepath.Join(s.home, "config"), []byte(strings.Join(config, "\n")), 0o600))
	return s
}

// newGoldenSource is for a disk of make-golden-machine. Once that answers, its apt is pointed at a server with its
// packages, so that a capture needs no flags.
func newGoldenSource(r *rack, golden string, config ...string) *captureSource {
	s := newCaptureSource(r, "", append(config, "User teacher", "IdentityFile "+filepath.Join(golden, "key"))...)
	repository := httptest.NewServer(http.FileServer(http.Dir(filepath.Join(golden, "repo"))))
	r.t.Cleanup(repository.Close)
	r.await("the golden machine answers", func() bool { return s.ssh("true").Run() == nil })
	s.run(s.ssh("echo 'deb [trusted=yes] " + repository.URL + " ./' >/etc/apt/sources.list"))
	return s
}

// chrootSource serves the golden machine's files without a boot.
func chrootSource(r *rack, golden string) *captureSource {
	disk := filepath.Join(r.t.TempDir(), "plain.raw")
	r.do(shell(`cp --sparse=always "$1" "$2"`, filepath.Join(golden, "plain.raw"), disk))
	loop := strings.TrimSpace(r.run(exec.Command("losetup", "--find", "--partscan", "--show", disk)))
	r.t.Cleanup(func() { r.do(shell(`losetup -d "$1"`, loop)) })
	r.do(shell(`[ -e "$1"p1 ] || partx -a "$1"`, loop))
	sshd := filepath.Join(repository(r.t), "appliance/e2e/journey/testdata/chroot-sshd")
	return newGoldenSource(r, golden, "ProxyCommand "+sshd+" "+loop+"p3")
}

// bootLVMSource starts the golden machine in a guest outside the rack. Its static address can be reached only
// through a port on loopback.
func bootLVMSource(r *rack, golden string) (s *captureSource, powerOff func()) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	r.do(err)
	port := listener.Addr().(*net.TCPAddr).Port
	r.do(listener.Close())
	disk := filepath.Join(r.dir, "golden.raw") // here, its writes count as the rack's progress
	r.do(shell(`cp --sparse=always "$1" "$2"`, filepath.Join(golden, "lvm.raw"), disk))
	qemu := exec.CommandContext(r.ctx, "qemu-system-x86_64", "-nodefaults", "-display", "none", "-device", "VGA", "-m", "1024",
		"-cpu", testkit.GuestCPU, "-serial", "file:"+filepath.Join(r.dir, "golden-console.raw"),
		"-netdev", fmt.Sprintf("user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:%d-10.0.2.99:22", port),
		"-device", "virtio-net-pci,netdev=net,addr=3,romfile=", "-drive", "if=virtio,format=raw,cache=unsafe,file="+disk)
	qemu.Stderr = testWriter{r.t}
	r.do(qemu.Start())
	powerOff = func() {
		_ = qemu.Process.Kill() // it may be off already
		_ = qemu.Wait()
	}
	r.t.Cleanup(powerOff)
	s = newGoldenSource(r, golden, "HostName 127.0.0.1", fmt.Sprint("Port ", port), "ConnectTimeout 30")
	s.run(s.ssh("systemctl is-system-running --wait || systemctl --failed"))
	return s, powerOff
}

// ssh runs a script as root on the source.
func (s *captureSource) ssh(script string) *exec.Cmd {
	cmd := exec.CommandContext(s.ctx, filepath.Join(s.home, "ssh"), "source", "sudo sh -e 2>/dev/null")
	cmd.Stdin = strings.NewReader("exec 2>&1\n" + script)
	return cmd
}

func (s *captureSource) captureCommand(args ...string) *exec.Cmd {
	cmd := s.lpmos(append([]string{"image", "capture", "--ssh", "source"}, args...)...)
	cmd.Env = append(cmd.Env, "TMPDIR="+s.work, "PATH="+s.home+":"+os.Getenv("PATH"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // as a shell does, for Ctrl-C
	return cmd
}

// captureAndAct runs a capture, and calls act when it prints a line that has the text.
func (s *captureSource) captureAndAct(text string, act func(*exec.Cmd), args ...string) (cmd *exec.Cmd, output string, err error) {
	s.t.Helper()
	cmd = s.captureCommand(append(args, "--yes")...)
	stderr, err := cmd.StderrPipe()
	s.do(err)
	s.do(cmd.Start())
	var all bytes.Buffer
	acted := false
	for lines := bufio.NewScanner(io.TeeReader(stderr, &all)); lines.Scan(); {
		if !acted && strings.Contains(lines.Text(), text) {
			acted = true
			act(cmd)
		}
	}
	err = cmd.Wait()
	s.t.Logf("%q: %v\n%s", cmd.Args, err, &all)
	if !acted {
		s.t.Fatalf("the capture never printed %q", text)
	}
	return cmd, all.String(), err
}

// captureAndKeepCopy imports a capture under a name, and returns the disk as it was before image prepare read it.
func (s *captureSource) captureAndKeepCopy(name string) (cmd *exec.Cmd, copyName string) {
	s.t.Helper()
	copyName = filepath.Join(s.t.TempDir(), "copy.raw")
	keep := func(*exec.Cmd) { s.do(shell(`ln "$1"/lpmos-capture-*/copy.raw "$2"`, s.work, copyName)) }
	cmd, _, err := s.captureAndAct("s  copied ", keep, "--as", name)
	s.do(err)
	return cmd, copyName
}

// nodeOnly is a rack that starts no guest.
func nodeOnly(t testing.TB) *rack { return emptyRack(t, lab.Options{Simulated: true}) }

func (r *rack) digestOf(name string) string {
	var img types.Image
	out, err := r.lpmos("image", "show", name, "--json").Output()
	r.do(err)
	r.do(json.Unmarshal(out, &img))
	return img.Digest
}

// saveImage writes what the node has stored to a raw file.
func (r *rack) saveImage(name, file string) {
	api := client.AtTheNode(r.Nodes()[0].DataDir())
	remote, err := images.OpenRemote(r.digestOf(name), func(path string) (io.ReadCloser, error) { return api.ImageData(r.ctx, path) })
	r.do(err)
	r.do((&prepare.Disk{Size: remote.Size(), Read: remote.Read}).Save(r.ctx, file))
}
