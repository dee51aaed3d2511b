package main

import (
	"time"

	"github.com/lpmos/lpmos/agent/kmsg"
)

const (
	// unheardTime is longer than a switch port takes to start forwarding with spanning tree.
	unheardTime = time.Minute
	// consoleLines fit on a screen of 25 lines, with what the agent says next.
	consoleLines = 20
)

// showKernelLog is for a machine that reaches no node. Its console is then the only place where somebody can
// learn why a driver has given up.
func showKernelLog(say func(format string, args ...any), records []kmsg.Record) {
	if len(records) == 0 {
		return
	}
	say("still unable to reach a node; recent kernel messages:")
	for _, line := range kmsg.Lines(records, consoleLines) {
		say("kernel %s", line)
	}
}
