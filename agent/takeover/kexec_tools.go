package takeover

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
)

// firstSystemdWithKexec is the first version that starts a loaded kernel by itself. Earlier ones run "kexec -e", and
// reboot through the firmware if that program is missing (src/shutdown/shutdown.c).
const firstSystemdWithKexec = 246

// systemdVersion returns 0 if the version is not known.
func systemdVersion() (version int) {
	out, _ := exec.Command("systemctl", "--version").Output()
	_, _ = fmt.Sscanf(string(out), "systemd %d", &version)
	return version
}

// checkKexecTools refuses an OS whose shutdown would end in a plain reboot instead of the agent.
func (l linux) checkKexecTools(systemd int) error {
	const fix = "; install kexec-tools on the host and run this command again"
	switch {
	case slices.ContainsFunc([]string{"usr/sbin/kexec", "sbin/kexec", "usr/bin/kexec"}, l.probe.Exists):
		return nil
	case systemd > 0 && systemd < firstSystemdWithKexec:
		return fmt.Errorf("systemd %d requires the kexec command to boot the agent"+fix, systemd)
	case l.probe.Exists("run/initramfs/.need_shutdown"):
		// systemd then hands the last step to dracut, which only knows "kexec -e" (modules.d/99shutdown/shutdown.sh).
		return errors.New("the host shuts down through dracut, which requires the kexec command to boot the agent" + fix)
	}
	return nil
}
