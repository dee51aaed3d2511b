//go:build system

package journey

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Forty machines that are off and unknown are installed with three lines typed at the prompts: the password,
// and a confirmation each for the table and the install. Half-way, two pairs of BMCs swap addresses.
//
//tier:no-qemu
func TestARackIsInstalledFromItsBMCs(t *testing.T) {
	t.Parallel()
	const machines, network = 40, "10.79.0.0/26"
	r := newRack(t, lab.Options{Simulated: true})
	r.silence += 2 * time.Minute // between two polls of a BMC
	fleet := r.lpmos("lab", "sim", "--dir", r.dir, "--unknown", "--quick", "--short", "0.1", "--machines", fmt.Sprint(machines))
	fleet.Stdout = testWriter{t}
	wait := r.start(fleet)
	t.Cleanup(func() {
		r.do(fleet.Process.Signal(os.Interrupt))
		wait()
	})
	r.await("all BMCs are there", func() bool {
		all, _ := r.c.BMCs(r.ctx)
		return len(all) == machines
	})
	for _, b := range byProtocol(r.bmcs())[0] {
		r.do(r.c.SetBMCFaults(r.ctx, b.Machine, "no-redfish"))
	}
	began := time.Now()

	discover := r.atTerminal(r.lpmos("bmc", "discover", network, "--user", lab.BMCUser, "--label", "rack=r7"))
	discover.awaits("Password for admin: ")
	r.everyBMC("got a login before the password was typed", func(b lab.BMCState) bool { return b.Logins == 0 })
	discover.types(lab.BMCPassword)
	discover.awaits("Type 40 to store 40 BMCs and 40 new machines: ")
	r.everyBMC("did not get one login and nothing else", func(b lab.BMCState) bool { return b.Logins == 1 && b.PowerOns == 0 })
	discover.types("40")
	discover.succeeds()

	install := r.atTerminal(r.lpmos("install", "--select", "rack=r7", "--image", "tiny", "--restart", "--wait-for-machines", "5m", "--wait"))
	// Of each protocol, the BMC of a running machine swaps with that of one that waits for its turn. The
	// protocols get half-way at their own times: all machines of one may be started before the others.
	var swapped []string
	var halfWay [2]bool
	r.await("half of the machines of each protocol are on", func() bool {
		for i, half := range byProtocol(r.bmcs()) {
			off := stillOff(half)
			if halfWay[i] || len(off) > len(half)/2 {
				continue
			}
			if len(off) == 0 {
				t.Fatal("the machines of one protocol were all started at once")
			}
			on := slices.IndexFunc(half, func(b lab.BMCState) bool { return b.Power })
			swapped = append(swapped, half[on].Machine, off[len(off)-1].Machine)
			r.do(r.c.SwapBMCs(r.ctx, half[on].Machine, off[len(off)-1].Machine))
			halfWay[i] = true
		}
		return halfWay[0] && halfWay[1]
	})
	install.awaits("Type 40 to erase 40 disks")
	install.types("40")
	install.succeeds()
	t.Logf("from the scan to 40 installed systems: %.0f s; swapped: %s", time.Since(began).Seconds(), swapped)

	r.everyBMC("was not started exactly once, or was switched off", func(b lab.BMCState) bool { return b.PowerOns == 1 && b.PowerOffs+b.Shutdowns == 0 })
	for _, b := range r.bmcs() {
		sameAsImage(t, filepath.Join(r.dir, "machines", b.Machine+".raw"), tinyImage(t))
		// A BMC that no request has needed since the swap is followed at its next poll.
		_, actual, _ := strings.Cut(b.Address, "://")
		r.await("the BMC of "+b.Machine+" is on record at "+actual, func() bool {
			var stored types.MachineBMC
			r.call("GET", "/api/v1/machines/"+b.MAC+"/bmc", nil, &stored)
			return strings.HasSuffix(stored.Address, "://"+actual)
		})
	}

	again := r.atTerminal(r.lpmos("bmc", "discover", network))
	again.awaits("no password was sent, and nothing was changed")
	again.succeeds()
}

// byProtocol returns the BMCs that are to speak only IPMI, and the others.
func byProtocol(all []lab.BMCState) (halves [2][]lab.BMCState) {
	for i, b := range all {
		halves[i%2] = append(halves[i%2], b)
	}
	return halves
}

func stillOff(all []lab.BMCState) []lab.BMCState {
	return slices.DeleteFunc(slices.Clone(all), func(b lab.BMCState) bool { return b.Power })
}

func (r *rack) everyBMC(otherwise string, holds func(lab.BMCState) bool) {
	r.t.Helper()
	for _, b := range r.bmcs() {
		if !holds(b) {
			r.t.Errorf("%s %s: %+v", b.Machine, otherwise, b)
		}
	}
}

// session is a command that runs at a pseudo-terminal.
type session struct {
	r      *rack
	person *os.File
	ended  chan struct{}
	err    error // once it has ended

	mu     sync.Mutex
	screen bytes.Buffer
}

func (r *rack) atTerminal(cmd *exec.Cmd) *session {
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	r.do(err)
	r.t.Cleanup(func() { _ = person.Close() })
	n, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	r.do(err)
	r.do(unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0))
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	r.do(err)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	r.do(cmd.Start())
	r.do(terminal.Close())
	s := &session{r: r, person: person, ended: make(chan struct{})}
	go func() {
		_, _ = io.Copy(s, person) // fails when the command has gone
		s.err = cmd.Wait()
		close(s.ended)
	}()
	r.t.Cleanup(func() { r.t.Logf("%s\n%s", cmd.Args[1:], s.shows()) })
	return s
}

func (s *session) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.screen.Write(p)
}

// shows leaves out the lines of progress that were overwritten.
func (s *session) shows() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines := strings.Split(s.screen.String(), "\r\n")
	for i, line := range lines {
		parts := strings.Split(line, "\r\x1b[K")
		lines[i] = parts[len(parts)-1]
	}
	return strings.Join(lines, "\n")
}

func (s *session) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

func (s *session) awaits(text string) {
	s.r.t.Helper()
	s.r.await("the terminal shows "+text, func() bool { return s.hasEnded() || strings.Contains(s.shows(), text) })
	if !strings.Contains(s.shows(), text) {
		s.r.t.Fatalf("the command ended without %q: %v", text, s.err)
	}
}

func (s *session) types(line string) {
	_, err := fmt.Fprintln(s.person, line)
	s.r.do(err)
}

// succeeds also shows that the command asks nothing more.
func (s *session) succeeds() {
	s.r.t.Helper()
	s.r.await("the command ends", s.hasEnded)
	s.r.do(s.err)
}
