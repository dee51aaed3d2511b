//go:build system

package journey

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// agentTimeout replaces the five minutes after which an agent that has not written anything gives up.
const agentTimeout = 90 * time.Second

// One server meets all six faults in turn, because each boot takes minutes. Every run is the same command. A jump host
// makes it harder: the command has to log in there again after each cut.
//
//tier:full-debian
func TestALaptopInstallSurvivesKillsAndCutLinks(t *testing.T) {
	t.Parallel()
	l := newLaptopRig(t, laptopOptions{firmware: "bios", port: "22", jumpHost: true})
	l.run(l.typed("ssh -o StrictHostKeyChecking=accept-new root@" + l.host() + " true"))

	l.cutBeforeKexec()
	l.killBeforeKexec()
	l.cutAfterKexec()
	l.killAfterKexec()
	l.cutAndKillMidWrite()
	l.resumeToTheEnd()
}

func (l *laptopRig) startInstall() (s *session, pid int) {
	return l.inTerminal(fmt.Sprintf("env LPMOS_KERNEL_ARGS=lpmos.patience=%.0f %s", agentTimeout.Seconds(), l.installCommand()))
}

// The link is cut while the boot image is on its way.
func (l *laptopRig) cutBeforeKexec() {
	l.t.Log("fault: the link is cut before the kexec")
	boot := l.oldBootID()
	l.limitUpload(20)
	install, _ := l.startInstall()
	l.awaitUpload(install, 12<<20) // more than the agent, which comes first
	l.cutLink()
	l.fails(install, "nothing was changed")
	l.restoreLink()
	l.limitUpload(1000)
	l.checkStillRunning(boot)
}

// The command dies with an approved task. Its ssh is stopped first, so that the order to shut down never arrives.
func (l *laptopRig) killBeforeKexec() {
	l.t.Log("fault: the command is killed before the kexec")
	boot := l.oldBootID()
	install, pid := l.startInstall()
	install.awaits(eraseQuestion)
	l.do(syscall.Kill(-pid, syscall.SIGSTOP))
	l.do(syscall.Kill(pid, syscall.SIGCONT))
	install.types("1")
	l.await("the command shows the progress of its task", func() bool {
		_, rest, _ := strings.Cut(install.shows(), eraseQuestion)
		_, rest, _ = strings.Cut(rest, "\n")
		return strings.TrimSpace(rest) != ""
	})
	l.kill(install, pid)
	l.checkStillRunning(boot)
}

// The link stays down until the agent has given up.
func (l *laptopRig) cutAfterKexec() {
	l.t.Log("fault: the link is cut after the kexec")
	install, _, line := l.runUntilKexec()
	l.cutLink()
	install.awaits("canceled task") // of the run that was killed
	before := l.diskChecksum()
	l.qmp("cont")

	l.waitSerial(l.machine.Name, "rebooting into the existing OS", line)
	l.qmp("stop")
	if after := l.diskChecksum(); after != before {
		l.t.Errorf("the disk has the checksum %s after the agent, want %s as before it", after, before)
	}
	l.qmp("cont")
	l.restoreLink()
	l.awaitOldOS(line)
	l.fails(install, "running its old OS, and no disk was changed")
}

func (l *laptopRig) killAfterKexec() {
	l.t.Log("fault: the command is killed after the kexec")
	install, pid, line := l.runUntilKexec()
	l.kill(install, pid)
	l.qmp("cont")
	l.waitSerial(l.machine.Name, "waiting for lpmos install", line)
}

// The outage outlasts the agent's timeout. A reboot now would leave the server without an OS.
func (l *laptopRig) cutAndKillMidWrite() {
	l.t.Log("fault: the link is cut mid-write")
	l.limitUpload(20)
	install, pid := l.startInstall()
	install.awaits("resuming the install")
	l.awaitUpload(install, 30<<20)
	l.cutLink()
	l.checkHalfWritten()
	console := len(l.console(l.machine.Name))
	install.awaits("lost the connection")
	time.Sleep(agentTimeout) // the length of the fault, in which nothing is to happen
	if since := l.console(l.machine.Name)[console:]; bytes.Contains(since, []byte("rebooting into the existing OS")) {
		l.t.Fatalf("the agent gave up on a half-written disk:\n%s", since)
	}
	l.restoreLink()
	l.awaitUpload(install, 30<<20)

	l.t.Log("fault: the command is killed mid-write")
	l.kill(install, pid)
	l.checkHalfWritten()
}

func (l *laptopRig) resumeToTheEnd() {
	l.limitUpload(1000)
	before := l.uploaded()
	install, _ := l.startInstall()
	install.awaits("resuming the install")
	install.succeeds()
	l.t.Logf("the last run sent %d MB", (l.uploaded()-before)/1e6)
	l.logIn(install)
}

// runUntilKexec leaves the server paused in the agent's kernel. line is where the console was before the shutdown.
func (l *laptopRig) runUntilKexec() (install *session, pid, line int) {
	install, pid = l.startInstall()
	install.awaits(eraseQuestion)
	line = l.lines(l.machine.Name)
	install.types("1")
	l.waitSerial(l.machine.Name, "kexec_core: Starting new kernel|Linux version", line)
	l.qmp("stop")
	return install, pid, line
}

func (l *laptopRig) qmp(command string) {
	_, err := l.c.QMP(l.ctx, l.machine.Name, command, nil)
	l.do(err)
}

func (l *laptopRig) kill(install *session, pid int) {
	l.t.Helper()
	l.do(syscall.Kill(-pid, syscall.SIGKILL))
	l.await("the killed command ends", install.hasEnded)
}

func (l *laptopRig) fails(install *session, message string) {
	l.t.Helper()
	install.awaits(message)
	l.await("the command ends", install.hasEnded)
	if install.err == nil {
		l.t.Fatal("the command succeeded, want a failure")
	}
}

func (l *laptopRig) awaitUpload(install *session, size int) {
	l.t.Helper()
	goal := l.uploaded() + size
	l.await(fmt.Sprintf("the command sends %d bytes", size), func() bool { return install.hasEnded() || l.uploaded() >= goal })
	if install.hasEnded() {
		l.t.Fatalf("the command ended too early: %v", install.err)
	}
}

// oldBootID also checks that the user's data is there, and that no kernel is loaded for the next reboot.
func (l *laptopRig) oldBootID() string {
	l.t.Helper()
	return l.run(l.inOldOS("sha256sum -c /old-os && grep 0 /sys/kernel/kexec_loaded && cat /proc/sys/kernel/random/boot_id"))
}

func (l *laptopRig) checkStillRunning(bootID string) {
	l.t.Helper()
	if now := l.oldBootID(); now != bootID {
		l.t.Fatalf("the old OS has rebooted: got %s, want %s", now, bootID)
	}
}

func (l *laptopRig) diskChecksum() string {
	return l.run(exec.Command("cksum", l.machine.Disks[0].Path))
}

// checkHalfWritten relies on the order of an install: it wipes the partition table first, and writes the new one last.
func (l *laptopRig) checkHalfWritten() {
	l.t.Helper()
	start := make([]byte, 1024)
	_, err := open(l.t, l.machine.Disks[0].Path).ReadAt(start, 0)
	l.do(err)
	if bytes.Contains(start, []byte("EFI PART")) {
		l.t.Fatal("the disk has a partition table, want the fault to come in the middle of the write")
	}
}
