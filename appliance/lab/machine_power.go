package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// quitLimit is how long QEMU may take to close its disks before it is killed.
const quitLimit = 5 * time.Second

// errState means that a command does not fit the state a machine or the node is in.
var errState = errors.New("not allowed in the current state")

// guest is a machine with its power button. QEMU runs while it is on.
type guest struct {
	accel   string
	console *console
	taps    taps
	say     func(format string, args ...any) // prints one event of this machine
	now     func() time.Time

	press     sync.Mutex // held while the button is pressed: on and off take their time
	mu        sync.Mutex // guards what follows
	m         Machine
	run       *qemuRun  // nil without power
	since     time.Time // of the last change of power; zero before the first
	lastReset time.Time
	selfTests int  // how many have begun
	wanted    bool // it is meant to be on
}

// qemuRun is one QEMU process.
type qemuRun struct {
	cmd      *exec.Cmd
	qmp      *qmp
	keyboard io.WriteCloser
	gone     chan struct{} // closed when the process is reaped
	err      error         // how it ended; set before gone is closed
}

// PowerOn powers the machine on. With netboot, this one start tries the network first.
func (g *guest) PowerOn(netboot bool) error {
	g.press.Lock()
	defer g.press.Unlock()
	return g.start(netboot)
}

// start powers the machine on; the caller holds g.press.
func (g *guest) start(netboot bool) error {
	m, run, _ := g.state()
	if run != nil {
		return fmt.Errorf("%s is already powered on: %w", m.Name, errState)
	}
	for _, d := range m.Disks {
		if err := makeSparse(d.Path, d.Bytes); err != nil {
			return fmt.Errorf("cannot create a disk for %s: %w", m.Name, err)
		}
	}
	if netboot && m.Firmware == "uefi" {
		if err := editVariables(m, variableStore.netbootOnce); err != nil {
			return err
		}
	}
	run, err := g.startQEMU(m, netboot)
	if err != nil {
		return fmt.Errorf("cannot power on %s: %w", m.Name, err)
	}
	g.mu.Lock()
	g.run, g.since, g.wanted = run, g.now(), true
	g.mu.Unlock()
	g.say("power on: %s, %s, %d disk(s)", m.Firmware, m.MAC, len(m.Disks))
	if netboot {
		g.say("network boot requested through the BMC")
	}
	go g.watch(run)
	go g.selfTest(run)
	return nil
}

// startQEMU returns once QEMU has built the machine and lets it run.
func (g *guest) startQEMU(m Machine, netboot bool) (*qemuRun, error) {
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	log, err := os.OpenFile(m.qemuLog(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		ours.Close()
		return nil, err
	}
	defer log.Close()
	args := append(qemuArgs(m, g.accel), bootOrderArgs(m, netboot)...)
	run := &qemuRun{cmd: exec.Command(qemuProgram, args...), gone: make(chan struct{})}
	run.cmd.Stdout, run.cmd.Stderr = io.MultiWriter(g.console, &g.taps), log
	run.cmd.ExtraFiles = []*os.File{theirs} // becomes qmpFD
	var tpm *tpmRun
	if m.TPM {
		tpm, err = startTPM(m, log)
		if err != nil {
			_ = ours.Close()
			return nil, fmt.Errorf("cannot start the TPM: %w", err)
		}
		run.cmd.ExtraFiles = append(run.cmd.ExtraFiles, tpm.conn) // becomes tpmFD
	}
	run.cmd.SysProcAttr = dieWithParent()
	// An emulating QEMU spends a fifth of its time in one large hash table, and less with huge pages.
	run.cmd.Env = append([]string{"GLIBC_TUNABLES=glibc.malloc.hugetlb=1"}, os.Environ()...)
	if run.keyboard, err = run.cmd.StdinPipe(); err != nil {
		tpm.stop()
		ours.Close()
		return nil, err
	}
	if err := startChild(run.cmd); err != nil {
		tpm.stop()
		ours.Close()
		return nil, err
	}
	// Only QEMU may hold its end now, or its death would go unseen.
	theirs.Close()
	go func() {
		run.err = run.cmd.Wait()
		tpm.stop()
		close(run.gone)
	}()
	if run.qmp, err = newQMP(ours, g.event); err != nil {
		_ = run.cmd.Process.Kill()
		<-run.gone
		return nil, fmt.Errorf("%w: %s", err, lastLine(m.qemuLog()))
	}
	return run, nil
}

// watch notices when QEMU exits, for whatever reason.
func (g *guest) watch(run *qemuRun) {
	<-run.gone
	run.qmp.close()
	g.lost(run)
	g.mu.Lock()
	log, wanted := g.m.qemuLog(), g.wanted
	g.mu.Unlock()
	if run.err == nil {
		g.say("power off")
		return
	}
	g.say("power off: QEMU exited with %v: %s", run.err, lastLine(log))
	if wanted && crashed(run.err) {
		g.revive()
	}
}

// lost notes that a run has ended, whoever sees it first.
func (g *guest) lost(run *qemuRun) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.run == run {
		g.run, g.since = nil, g.now()
	}
}

// crashed distinguishes a crash of the emulator from a deliberate kill.
func crashed(err error) bool {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && (status.Signal() == syscall.SIGSEGV || status.Signal() == syscall.SIGABRT)
}

// revive restarts a machine whose emulator crashed; to the machine that is a power cut, which it has
// to survive. Multi-threaded TCG crashes once in a few hundred boots.
func (g *guest) revive() {
	time.Sleep(restartDelay)
	g.press.Lock()
	defer g.press.Unlock()
	g.mu.Lock()
	wanted := g.wanted && g.run == nil
	g.mu.Unlock()
	if !wanted {
		return
	}
	g.say("the emulator crashed: powering on again")
	if err := g.start(false); err != nil {
		g.say("%v", err)
	}
}

func (g *guest) event(name, reason string) {
	switch {
	case name == "RESET":
		g.wasReset(reason)
	case name == "SHUTDOWN" && reason == "guest-shutdown":
		g.say("powered itself off")
	}
}

// wasReset acts on a reset only once, although SeaBIOS follows it with a hard reset of its own.
func (g *guest) wasReset(reason string) {
	g.mu.Lock()
	echo := g.now().Sub(g.lastReset) < 2*time.Second
	g.lastReset = g.now()
	run := g.run
	g.mu.Unlock()
	switch {
	case echo:
		return
	case reason == "guest-reset":
		g.say("rebooted itself")
	default:
		g.say("reset")
	}
	if run != nil {
		go g.selfTest(run) // not here: this goroutine reads QEMU's answers
	}
}

// off cuts the power, like a pulled plug. It does nothing if the machine is off.
func (g *guest) off() {
	g.mu.Lock()
	g.wanted = false
	g.mu.Unlock()
	g.press.Lock()
	defer g.press.Unlock()
	_, run, _ := g.state()
	if run == nil {
		return
	}
	// quit lets QEMU finish the writes the guest was told are done.
	go run.qmp.execute("quit", nil)
	select {
	case <-run.gone:
	case <-time.After(quitLimit):
		_ = run.cmd.Process.Kill()
		<-run.gone
	}
	g.lost(run) // the caller may change the disks as soon as we return
}

// reset presses the reset button.
func (g *guest) reset() error {
	_, err := g.command("system_reset", nil)
	return err
}

// command hands a QMP command to the machine's QEMU.
func (g *guest) command(name string, arguments json.RawMessage) (json.RawMessage, error) {
	m, run, _ := g.state()
	if run == nil {
		return nil, fmt.Errorf("%s is powered off: %w", m.Name, errState)
	}
	var args any
	if len(arguments) > 0 {
		args = arguments
	}
	return run.qmp.execute(name, args)
}

// typeText types on the serial console.
func (g *guest) typeText(text io.Reader) error {
	m, run, _ := g.state()
	if run == nil {
		return fmt.Errorf("%s is powered off: %w", m.Name, errState)
	}
	if _, err := io.Copy(run.keyboard, text); err != nil {
		return fmt.Errorf("cannot send keystrokes to %s: %w", m.Name, err)
	}
	return nil
}

// setDisks changes the disks of a machine that is off.
func (g *guest) setDisks(disks []Disk) error {
	if err := validateDisks(disks); err != nil {
		return badRequest{err}
	}
	g.press.Lock()
	defer g.press.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.run != nil {
		return fmt.Errorf("power off %s before changing its disks: %w", g.m.Name, errState)
	}
	g.m.Disks = disks
	return nil
}

func (g *guest) state() (Machine, *qemuRun, time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.m, g.run, g.since
}

// socketPair returns two connected ends: one to talk on, one to give away.
func socketPair() (net.Conn, *os.File, error) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("socket pair: %w", err)
	}
	mine := os.NewFile(uintptr(fds[0]), "qmp")
	defer mine.Close() // FileConn works on a duplicate
	conn, err := net.FileConn(mine)
	if err != nil {
		syscall.Close(fds[1])
		return nil, nil, fmt.Errorf("socket pair: %w", err)
	}
	return conn, os.NewFile(uintptr(fds[1]), "qmp-peer"), nil
}
