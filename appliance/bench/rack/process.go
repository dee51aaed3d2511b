package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// process is a program on a host. It ends with the rack at the latest.
type process struct {
	cmd  *exec.Cmd
	log  string
	gone chan struct{}
	err  error // set once gone is closed
}

// start runs a program. Output that goes nowhere else is added to the host's log.
func (h *host) start(cmd *exec.Cmd) (*process, error) {
	p := &process{cmd: cmd, log: filepath.Join(h.rack.dir, h.name+".log"), gone: make(chan struct{})}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd.Stderr = log
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	err = netns.Start(h.ns, cmd, func(err error) {
		if err != nil {
			p.err = fmt.Errorf("%s on %s: %w; see %s", filepath.Base(cmd.Path), h.name, err, p.log)
		}
		close(p.gone)
	})
	if err != nil {
		return nil, fmt.Errorf("on %s: %w", h.name, err)
	}
	h.rack.onClose(p.kill)
	return p, nil
}

// run runs a short program to its end.
func (h *host) run(input, program string, args ...string) error {
	return netns.Do(h.ns, func() error {
		cmd := exec.Command(program, args...)
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s on %s: %w: %s", program, h.name, err, bytes.TrimSpace(out))
		}
		return nil
	})
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.gone
}

func (p *process) exited() bool {
	select {
	case <-p.gone:
		return true
	default:
		return false
	}
}

func (p *process) wait(ctx context.Context) error {
	select {
	case <-p.gone:
		return p.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// await repeats try until it succeeds, for up to a minute and only while the process lives.
func (p *process) await(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		err := try()
		if err == nil {
			return nil
		}
		if p.exited() || pause(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("%w; see %s", err, p.log)
		}
	}
}

// awaitLog waits until the host's log has the text.
func (p *process) awaitLog(ctx context.Context, text string) error {
	return p.await(ctx, func() error {
		log, err := os.ReadFile(p.log)
		if err == nil && !bytes.Contains(log, []byte(text)) {
			return fmt.Errorf("%s has not said %q", p.cmd.Path, text)
		}
		return err
	})
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}
