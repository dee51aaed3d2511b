package stall

import (
	"fmt"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// agentMemory is with how many megabytes the agent has been seen to report; with 128 its
// kernel stops.
const agentMemory = 200

// scriptNotAsked is for iPXE that has an address and does not come for its script.
func (l evidence) scriptNotAsked() (event.Stall, bool) {
	i := l.lastAt(event.StepAck, event.StepProxy, event.StepProxyAck)
	if i < 0 || l.seen[i].Stage != pxe.StageIPXE || l.since(l.seen[i]) < scriptTime {
		return event.Stall{}, false
	}
	for _, s := range l.seen[i+1:] {
		if s.Step == event.StepScript || s.Step == event.StepAsked || s.Step == event.StepElsewhere {
			return event.Stall{}, false
		}
	}
	return event.Stall{ID: "script-not-asked", Since: l.seen[i].At, Text: "iPXE has an address and was told where its script is, and has not come for it for " + event.Duration(l.since(l.seen[i])),
		Hint: "it cannot open a TCP connection to this node: let the boot port through the firewall, and see that the address it was lent is of the network it is in"}, true
}

// kernelNotAsked is for a machine that was told to start the agent and does not.
func (l evidence) kernelNotAsked() (event.Stall, bool) {
	i := l.lastAt(event.StepScript)
	if i < 0 || l.seen[i].Action != pxe.BootAgent {
		return event.Stall{}, false
	}
	told, kernel := l.seen[i], event.Event{}
	for _, s := range l.seen[i+1:] {
		switch {
		case pxe.IsInitrd(s.File), s.Stage != "":
			return event.Stall{}, false // it went on, or began anew
		case pxe.IsKernel(s.File):
			kernel = s
		}
	}
	switch {
	case kernel.Step == "" && l.since(told) >= kernelTime:
		return event.Stall{ID: "kernel-not-asked", Since: told.At, Text: fmt.Sprintf("fetched its script and for %s never asked for the kernel: HTTP to the boot port is cut off after the first answers", event.Duration(l.since(told))),
			Hint: "look at the machine's screen for iPXE's error, and at firewalls or proxies between that look into HTTP"}, true
	case kernel.Step == event.StepServed && l.since(kernel) >= kernelTime:
		return event.Stall{ID: "initrd-not-asked", Since: kernel.At, Text: fmt.Sprintf("fetched the kernel and for %s never asked for the initramfs", event.Duration(l.since(kernel))),
			Hint: "look at the machine's screen for iPXE's error: it may have too little memory"}, true
	}
	return event.Stall{}, false
}

// agentNeverSpoke is for a machine that has all of the agent and says nothing.
func (l evidence) agentNeverSpoke() (event.Stall, bool) {
	i := -1
	for k, s := range l.seen {
		if s.Step == event.StepServed && pxe.IsInitrd(s.File) {
			i = k
		}
	}
	if i < 0 || l.since(l.seen[i]) < agentTime {
		return event.Stall{}, false
	}
	system := false
	for _, s := range l.seen[i+1:] {
		switch s.Stage {
		case pxe.StagePXE, pxe.StageHTTP, pxe.StageIPXE:
			return event.Stall{}, false
		case pxe.StageSystem:
			system = system || s.Step == event.StepAck
		}
	}
	if system {
		return event.Stall{ID: "agent-unheard", Since: l.seen[i].At, Text: fmt.Sprintf("started and has an address, and its agent has not spoken for %s", event.Duration(l.since(l.seen[i]))),
			Hint: "its console says why: TLS to the boot port may be cut off, or its cluster's pin is another"}, true
	}
	quiet := event.Duration(l.since(l.seen[i]))
	if s, ok := l.last(event.StepScript); ok && s.Memory > 0 && s.Memory < agentMemory {
		return event.Stall{ID: "too-little-memory", Since: l.seen[i].At, Text: fmt.Sprintf("has the agent's kernel and initramfs, then nothing for %s: its memory module has %d MB, in which the agent does not start", quiet, s.Memory),
			Hint: "give it more memory: 512 MB are enough"}, true
	}
	if l.seen[i].File == pxe.FileAgent {
		return event.Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("has the agent, then nothing for %s: does Secure Boot refuse it? Else, has it 512 MB of memory, and a driver for the network card?", quiet),
			Hint: "look at its screen; what comes over HTTPS is not signed, so switch Secure Boot off in its setup, or have it boot by PXE"}, true
	}
	return event.Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("has the agent's kernel and initramfs, then nothing for %s: does the kernel start, has it 512 MB of memory, and a driver for the network card?", quiet),
		Hint: "look at its console (screen, and serial line 1 at 115200; kernel_args: console=ttyS1,115200 for a BMC that shows line 2): a kernel that stops, too little memory, a card without a driver in the boot image, or a link that takes long to come up"}, true
}

// agentSilent is for an agent that has spoken and should go on to.
func (l evidence) agentSilent() (event.Stall, bool) {
	quiet := l.now.Sub(l.state.AgentSpoke)
	if !l.state.AgentDue || l.state.AgentSpoke.IsZero() || quiet < agentSilence {
		return event.Stall{}, false
	}
	for _, s := range l.seen {
		if s.Stage == pxe.StagePXE || s.Stage == pxe.StageHTTP || s.Stage == pxe.StageIPXE {
			return event.Stall{}, false // it starts anew, which is told by what comes of that
		}
	}
	return event.Stall{ID: "agent-silent", Since: l.state.AgentSpoke, Text: "its agent spoke, then said nothing for " + event.Duration(quiet),
		Hint: "look at its console: the machine has lost power or its link, or the agent has stopped. It goes on by itself when it netboots again"}, true
}
