package lab

import (
	"cmp"
	"time"
)

// selfTest pauses the machine to simulate the duration of a server's POST, because QEMU's firmware does not test the
// hardware. A reset during the POST restarts the delay.
func (g *guest) selfTest(run *qemuRun) {
	g.mu.Lock()
	length := time.Duration(g.m.SelfTestSeconds) * time.Second
	g.selfTests++
	mine := g.selfTests
	g.mu.Unlock()
	if length == 0 {
		return
	}
	g.say("simulating POST for %s", length)
	_, stopErr := run.qmp.execute("stop", nil)
	select {
	case <-run.gone:
		return
	case <-time.After(length):
	}
	g.mu.Lock()
	latest := g.selfTests == mine
	if latest {
		g.lastReset = g.now() // SeaBIOS may still have its own reset to do
	}
	g.mu.Unlock()
	if !latest {
		return
	}
	_, contErr := run.qmp.execute("cont", nil)
	err := cmp.Or(stopErr, contErr)
	if err != nil {
		g.say("POST simulation failed: %v", err)
	}
}
