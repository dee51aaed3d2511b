package testkit

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// TPM is a TPM 2.0 that swtpm emulates.
type TPM struct {
	t   testing.TB
	dir string
	cmd *exec.Cmd
}

// NewTPM starts a TPM that has never been used. It lasts as long as the test.
func NewTPM(t testing.TB) *TPM {
	t.Helper()
	return CopyTPM(t, t.TempDir())
}

// CopyTPM starts a TPM from a copy of swtpm's state in a folder.
func CopyTPM(t testing.TB, state string) *TPM {
	t.Helper()
	Need(t, "swtpm", "tpm2")
	dir, err := os.MkdirTemp("", "tpm") // a test's own folder may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	tpm := &TPM{t: t, dir: dir}
	t.Cleanup(func() {
		tpm.stop()
		_ = os.RemoveAll(dir)
	})
	err = os.CopyFS(dir, os.DirFS(state))
	if err != nil {
		t.Fatal(err)
	}
	tpm.start()
	return tpm
}

func (tpm *TPM) socket() string { return filepath.Join(tpm.dir, "socket") }

func (tpm *TPM) start() {
	tpm.t.Helper()
	tpm.cmd = exec.Command("swtpm", "socket", "--tpm2", "--tpmstate", "dir="+tpm.dir, "--flags", "not-need-init,startup-clear",
		"--server", "type=unixio,path="+tpm.socket(), "--ctrl", "type=unixio,path="+tpm.socket()+".ctrl")
	err := tpm.cmd.Start()
	if err != nil {
		tpm.t.Fatal(err)
	}
	_ = tpm.Dial().Close()
}

func (tpm *TPM) stop() {
	if tpm.cmd.Process != nil {
		_ = tpm.cmd.Process.Kill()
		_ = tpm.cmd.Wait()
	}
}

// CutPower restarts the TPM without an orderly shutdown.
func (tpm *TPM) CutPower() {
	tpm.t.Helper()
	tpm.stop()
	_ = os.Remove(tpm.socket())
	_ = os.Remove(tpm.socket() + ".ctrl")
	tpm.start()
}

// Dial returns a connection that takes commands like /dev/tpm0. The TPM serves one connection at a time.
func (tpm *TPM) Dial() net.Conn {
	tpm.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		conn, err := net.Dial("unix", tpm.socket())
		if err == nil {
			return conn
		}
		if time.Now().After(deadline) {
			tpm.t.Fatalf("swtpm does not listen: %v", err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Command prepares tpm2-tools or clevis to use this TPM.
func (tpm *TPM) Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "TPM2TOOLS_TCTI=swtpm:path="+tpm.socket())
	return cmd
}
