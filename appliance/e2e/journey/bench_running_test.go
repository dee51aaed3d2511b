//go:build system

package journey

import (
	"bytes"
	"os/exec"
	"strconv"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
)

// sshRuns is how many installs the median of an SSH row is taken from.
const sshRuns = 3

// sshLogins are a chain of installs, in which each new OS is the next one's old OS.
type sshLogins struct {
	setup           login // through the firmware; only its bytes and its first boot count
	direct, relayed []login
}

// reinstallOverSSH alternates between the two paths, so that a slow period of the host affects both. It also
// alternates between the two disks and erases the other, so that no install finds a part of the image.
func (b *bench) reinstallOverSSH(key sshKey, link string) (l sshLogins) {
	m := b.machine
	done := b.installDebian(key, false)
	b.skipSelfTest(m)
	l.setup = b.loginSince(done.Approval.At, key)
	l.setup.bytes = int64(done.details().BytesDownloaded)
	b.t.Logf("the first boot through the firmware took %.1f s", l.setup.firstBoot.Seconds())
	b.limitLink(link)

	install := func(disk lab.Disk, flags ...string) login {
		from := len(b.console(m.Name))
		flags = append(flags, "--ssh", "debian@{address}", "--confirm", "2", "--disk", disk.Serial, "--erase-others=quick")
		run := b.reinstallUntilLogin(key, flags...)
		b.notThroughFirmware(m.Name, from)
		if run.bytes < l.setup.bytes*99/100 {
			b.t.Fatalf("the install fetched only %d of the image's %d bytes", run.bytes, l.setup.bytes)
		}
		return run
	}
	for range sshRuns {
		l.direct = append(l.direct, install(m.Disks[1]))
		l.relayed = append(l.relayed, install(m.Disks[0], "--relay"))
	}
	return l
}

// reinstallByBMC installs onto the disk of the running OS, which still has most of the image.
func (b *bench) reinstallByBMC(key sshKey) login {
	bmc := b.bmcs()[0]
	b.mustCall("PUT", "/api/v1/bmc-networks", map[string]any{"network": lab.BMCNetwork, "user": lab.BMCUser, "password": lab.BMCPassword}, nil)
	b.mustCall("PUT", "/api/v1/machines/"+b.machine.MAC+"/bmc", map[string]any{"address": bmc.Address}, nil)
	b.awaitPower(bmc, "on")
	return b.reinstallUntilLogin(key, "--confirm", "1", "--restart")
}

func (b *bench) reinstallUntilLogin(key sshKey, flags ...string) login {
	mac := b.machine.MAC
	b.inGuest(mac, key, "systemctl is-system-running --wait; touch old-system")
	from := b.lines(b.machine.Name)
	oldTask := b.matches("*")[0].TaskID

	// With --relay the command runs until the new OS is up, and the login must not wait for it.
	command := b.startBesideNode(b.overSSH(key, append([]string{"reinstall", mac, "--fast-boot", "--erase-data"}, flags...)...))
	var done task
	b.await("the reinstall completes", func() bool {
		command.hasEnded()
		id := b.matches("*")[0].TaskID
		if id == oldTask || id == "" {
			return false
		}
		done = b.task(id)
		return completed(done)
	})
	reported := b.matches("*")[0].ReportedAt
	l := b.loginSince(done.Approval.At, key)
	l.toAgent = reported.Sub(done.Approval.At)
	l.write = done.FinishedAt.Sub(reported)
	l.loader = l.total - l.toAgent - l.write - l.firstBoot
	l.bytes = int64(done.details().BytesDownloaded)

	b.await("the command ends", command.hasEnded)
	b.inGuest(mac, key, "test ! -e old-system")
	b.t.Logf("%q: %s", flags, l)
	b.logPauses(from, done.Approval.At)
	return l
}

// benchCommand is a CLI command that runs during a measurement.
type benchCommand struct {
	bench  *bench
	ended  chan struct{}
	err    error
	output bytes.Buffer
}

// startBesideNode starts a command in the node's network namespace, from which the machine can be dialled.
func (b *bench) startBesideNode(cmd *exec.Cmd) *benchCommand {
	c := &benchCommand{bench: b, ended: make(chan struct{})}
	args := append([]string{"--target", strconv.Itoa(b.state().Nodes[0].PID), "--net"}, cmd.Args...)
	inside := exec.CommandContext(b.ctx, "nsenter", args...)
	inside.Env = cmd.Env
	inside.Stdout, inside.Stderr = &c.output, &c.output
	go func() {
		defer close(c.ended)
		c.err = inside.Run()
	}()
	return c
}

// hasEnded fails the benchmark if the command has failed.
func (c *benchCommand) hasEnded() bool {
	select {
	case <-c.ended:
		if c.err != nil {
			c.bench.t.Fatalf("lpmos: %v\n%s", c.err, &c.output)
		}
		return true
	default:
		return false
	}
}

// logPauses shows where the console was silent, so that a slow run can be explained afterwards.
func (b *bench) logPauses(from int, start time.Time) {
	const pause = 7 * time.Second // longer than between two progress lines
	last := lab.Match{At: start, Text: "the approval"}
	for line, end := from, b.lines(b.machine.Name); line < end; line++ {
		next, err := b.c.WaitSerial(b.ctx, b.machine.Name, "^", line)
		b.do(err)
		if next.At.Sub(last.At) >= pause {
			b.t.Logf("silent from %.1f to %.1f s, between %.80q and %.80q",
				last.At.Sub(start).Seconds(), next.At.Sub(start).Seconds(), last.Text, next.Text)
		}
		last = next
	}
}
