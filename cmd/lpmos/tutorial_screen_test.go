package main

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// screen is a command at a terminal of 100 columns, and what a person sees there.
type screen struct {
	command  string
	process  *os.Process
	keyboard *os.File
	changed  chan struct{}
	ended    chan struct{}
	err      error // of the command, once it has ended

	mu      sync.Mutex
	printed []byte
}

// startAtTerminal runs a line of shell in dir. It knows no configuration, login or node of this host.
func startAtTerminal(t *testing.T, dir, command string) *screen {
	t.Helper()
	person, terminal := pseudo(t)
	defer func() { _ = terminal.Close() }() // or reading would never end
	err := unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 40, Col: 100})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", command)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = dir, terminal, terminal, terminal
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "LPMOS_CONFIG=", "LPMOS_DATA_DIR=" + dir, "NO_COLOR=1", "GORACE=atexit_sleep_ms=0"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	err = cmd.Start()
	if err != nil {
		t.Fatal(err)
	}
	s := &screen{command: command, process: cmd.Process, keyboard: person, changed: make(chan struct{}, 1), ended: make(chan struct{})}
	go func() {
		s.watch()
		s.err = cmd.Wait()
		close(s.ended)
	}()
	t.Cleanup(s.interrupt)
	return s
}

func (s *screen) watch() {
	piece := make([]byte, 4096)
	for {
		n, err := s.keyboard.Read(piece)
		if err != nil {
			return
		}
		s.mu.Lock()
		s.printed = append(s.printed, piece[:n]...)
		s.mu.Unlock()
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
}

// shows returns the lines on the screen, without those that were cleared again.
func (s *screen) shows() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines strings.Builder
	for line := range strings.Lines(string(s.printed)) {
		pieces := strings.Split(line, cli.ClearLine)
		last := pieces[len(pieces)-1]
		if last != "" {
			lines.WriteString(strings.TrimRight(last, " \r\n") + "\n")
		}
	}
	return lines.String()
}

func (s *screen) enter(keys string) {
	_, _ = s.keyboard.WriteString(keys) // if the command has ended, its output tells
}

// await returns when the screen shows something.
func (s *screen) await(ctx context.Context, t *testing.T, want *regexp.Regexp) {
	t.Helper()
	for !want.MatchString(s.shows()) {
		select {
		case <-s.changed:
		case <-s.ended:
			if !want.MatchString(s.shows()) {
				t.Fatalf("%s ended (%v) before it showed %s:\n%s", s.command, s.err, want, s.shows())
			}
		case <-ctx.Done():
			t.Fatalf("%s has not shown %s:\n%s", s.command, want, s.shows())
		}
	}
}

// end returns the screen of a command that has succeeded.
func (s *screen) end(ctx context.Context, t *testing.T) string {
	t.Helper()
	select {
	case <-s.ended:
	case <-ctx.Done():
		t.Fatalf("%s does not end:\n%s", s.command, s.shows())
	}
	if s.err != nil {
		t.Fatalf("%s: %v\n%s", s.command, s.err, s.shows())
	}
	t.Logf("$ %s\n%s", s.command, s.shows())
	return s.shows()
}

// interrupt presses Ctrl-C and waits for the command to end.
func (s *screen) interrupt() {
	s.enter("\x03")
	select {
	case <-s.ended:
	case <-time.After(testkit.Patience):
		_ = s.process.Kill() // it may have ended just now
	}
}
