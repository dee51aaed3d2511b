//go:build system

package journey

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
)

// Without KVM, QEMU keeps the code that it has translated for the old OS, and every write to such a page is slow. To
// tell that from an effect of kexec itself, every second reinstall drops those translations at each kexec.
// This is a diagnosis: the figures of BenchmarkLoginBesideTheLimit are taken without such help.
func BenchmarkFirstBoot(b *testing.B) {
	b.Run("kexec", func(b *testing.B) {
		guest := newBench(b, "1gbit", lab.Options{Firmware: []string{"bios"}})
		key := newKey(b)
		done := guest.installDebian(key, false)
		b.Logf("first boot through the firmware: %.1f s", guest.loginSince(done.Approval.At, key).firstBoot.Seconds())

		socket := filepath.Join(b.TempDir(), "gdb")
		command := map[string]string{"command-line": "gdbserver unix:" + socket + ",server=on,wait=off"}
		_, err := guest.c.QMP(guest.ctx, guest.machine.Name, "human-monitor-command", command)
		guest.do(err)

		reinstall := func() login { return guest.reinstallUntilLogin(key, "--ssh", "debian@{address}", "--confirm", "1") }
		for range sshRuns {
			b.Logf("translations dropped: %s", guest.withoutOldTranslations(socket, reinstall))
			b.Logf("translations kept: %s", reinstall())
		}
	})
}

func (b *bench) withoutOldTranslations(gdbSocket string, reinstall func() login) login {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancel(b.ctx)
	defer cancel()
	from := b.lines(b.machine.Name)
	watcher.Go(func() {
		for _, line := range []string{"kexec_core: Starting new kernel", "booting the new OS with kexec"} {
			_, err := b.c.WaitSerial(ctx, b.machine.Name, line, from)
			if err == nil {
				err = dropTranslations(gdbSocket)
			}
			if err != nil {
				b.t.Errorf("drop QEMU's translations at %q: %v", line, err)
				return
			}
		}
	})
	l := reinstall()
	jit, err := b.c.QMP(b.ctx, b.machine.Name, "x-query-jit", nil)
	b.do(err)
	_, count, _ := strings.Cut(string(jit), "TB flush count")
	count, _, _ = strings.Cut(count, `\n`)
	b.t.Logf("QEMU has dropped its translations %s times so far", strings.TrimSpace(count))
	return l
}

// dropTranslations single-steps the guest and detaches. QEMU 7.2 empties its translation cache at a debugger's stop.
func dropTranslations(gdbSocket string) error {
	conn, err := net.Dial("unix", gdbSocket)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	replies := bufio.NewReader(conn)
	for _, step := range []struct{ send, await string }{{"$s#73", "$T05"}, {"+$D#44", "$OK"}} {
		if _, err := io.WriteString(conn, step.send); err != nil {
			return err
		}
		for reply := ""; !strings.Contains(reply, step.await); {
			reply, err = replies.ReadString('#')
			if err != nil {
				return fmt.Errorf("wait for %s: %w", step.await, err)
			}
		}
	}
	return nil
}
