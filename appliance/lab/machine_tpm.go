package lab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

const tpmProgram = "swtpm"

// tpmFD is the number under which QEMU finds its connection to the TPM.
const tpmFD = qmpFD + 1

// TPMState is the folder with the memory of the machine's TPM. Removing it while the machine is off is like replacing
// the mainboard.
func (m Machine) TPMState() string { return filepath.Join(m.Dir, "tpm") }

func tpmArgs() []string {
	return []string{"-chardev", fmt.Sprintf("socket,id=swtpm,fd=%d", tpmFD), "-tpmdev", "emulator,id=tpm,chardev=swtpm", "-device", "tpm-crb,tpmdev=tpm"}
}

// tpmRun is one swtpm process, which lives as long as the machine has power.
type tpmRun struct {
	cmd  *exec.Cmd
	conn *os.File // QEMU's end of the connection
}

func startTPM(m Machine, log *os.File) (*tpmRun, error) {
	err := os.MkdirAll(m.TPMState(), 0o700)
	if err != nil {
		return nil, err
	}
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	own, conn := os.NewFile(uintptr(fds[0]), "tpm"), os.NewFile(uintptr(fds[1]), "tpm-peer")
	defer func() { _ = own.Close() }()
	cmd := exec.Command(tpmProgram, "socket", "--tpm2", "--tpmstate", "dir="+m.TPMState(), "--ctrl", "type=unixio,clientfd=3")
	cmd.ExtraFiles, cmd.Stderr, cmd.SysProcAttr = []*os.File{own}, log, dieWithParent()
	err = startChild(cmd)
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return &tpmRun{cmd: cmd, conn: conn}, nil
}

// stop takes the TPM's power. r is nil for a machine without one.
func (r *tpmRun) stop() {
	if r == nil {
		return
	}
	_ = r.conn.Close()
	_ = r.cmd.Process.Kill()
	_ = r.cmd.Wait()
}
