package takeover

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/kexec"
	"github.com/lpmos/lpmos/agent/wire"
)

// kexecError says why the running OS cannot boot the agent. The next step depends on the request.
type kexecError struct {
	error
	maySecureBoot bool // Secure Boot may be the cause
}

func (e kexecError) nextStep(relayed bool) string {
	switch {
	case !relayed:
		return "reboot the host through its BMC (--restart instead of --ssh), or use a boot ISO (lpmos machine medium)"
	case e.maySecureBoot:
		return "turn Secure Boot off or boot a Debian rescue system, and run this command again"
	}
	// A netboot or a boot ISO would need a route to a node.
	return "boot the provider's rescue system, or another Linux with systemd and kexec, and run this command again"
}

type linux struct {
	probe  inventory.Probe
	drives *inventory.Drives
}

// ThisSystem is the Linux that this process runs on. The probe has to show it as the boot image would find it.
func ThisSystem(probe inventory.Probe, drives *inventory.Drives) System {
	// A lost connection must not end this process between loading a kernel and starting or dropping it.
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	return linux{probe, drives}
}

func (l linux) text(name string) string {
	return strings.TrimSpace(string(l.probe.Bytes(name, 64<<10)))
}

func (l linux) Check() error {
	switch {
	case os.Geteuid() != 0:
		return errors.New("root access is required, but sudo is not installed or requires a password; log in as root or as a user with NOPASSWD in sudoers")
	case l.probe.Exists("run/systemd/container"):
		return errors.New("the SSH target is a container; connect to the host machine instead")
	case !l.probe.Exists("run/systemd/system"):
		return kexecError{error: errors.New("the host does not run systemd, which is required for a clean shutdown")}
	case l.text("proc/sys/kernel/kexec_load_disabled") == "1":
		return kexecError{error: errors.New("kexec is disabled on the host (kernel.kexec_load_disabled)")}
	}
	return l.checkKexecTools(systemdVersion())
}

func (l linux) Inventory() wire.Inventory {
	return inventory.Collect(inventory.Options{Probe: withoutPassthrough{l.probe}, Drives: l.drives})
}

func (l linux) TryKernel(kernel, initrd *os.File) error {
	if l.text("sys/kernel/kexec_loaded") == "1" {
		return nil // the system's own stays until somebody has approved
	}
	if err := kexec.LoadFiles(kernel, initrd, ""); err != nil {
		return explain(err)
	}
	kexec.Unload()
	return nil
}

func (linux) StartKernel(kernel, initrd *os.File, args string) error {
	if err := kexec.LoadFiles(kernel, initrd, args); err != nil {
		return explain(err)
	}
	shutdown := exec.Command("systemctl", "kexec")
	said, err := shutdown.CombinedOutput()
	endedByShutdown := shutdown.ProcessState != nil && !shutdown.ProcessState.Exited()
	if err != nil && !endedByShutdown && !isStopping() {
		kexec.Unload()
		return kexecError{error: fmt.Errorf("systemctl kexec failed (%w): %s", err, bytes.TrimSpace(said))}
	}
	return nil
}

// isStopping is true if an earlier request, whose answer was lost, has begun the shutdown.
func isStopping() bool {
	state, _ := exec.Command("systemctl", "is-system-running").Output() // it fails for every state but one
	return string(state) == "stopping\n"
}

// explain words the answer of kexec_file_load (kernel/kexec_file.c).
func explain(err error) error {
	why := "the host failed to load the agent kernel"
	maySecureBoot := false
	switch err {
	case syscall.EPERM, syscall.EKEYREJECTED, syscall.ENOKEY, syscall.ENODATA, syscall.EBADMSG:
		maySecureBoot = true
		why += ": Secure Boot or lockdown requires a signature that the running kernel trusts, and the agent kernel is signed by Debian"
	case syscall.ENOSYS:
		why = "the host kernel was built without kexec_file_load"
	}
	return kexecError{fmt.Errorf("%s (%w)", why, err), maySecureBoot}
}
