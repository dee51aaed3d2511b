package stall

import (
	"fmt"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// agentMemory is the least memory, in MB, with which the agent has worked. With 128 its kernel stops.
const agentMemory = 200

// scriptNotAsked finds an iPXE that has an address but does not fetch its script.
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
	return event.Stall{ID: "script-not-asked", Since: l.seen[i].At, Text: "iPXE got an address and its script's URL, but has not requested the script for " + event.Duration(l.since(l.seen[i])),
		Hint: "it cannot open a TCP connection to this node: open the boot port (TCP 80 by default) in the firewall, and check that its address belongs to the network it is on"}, true
}

// kernelNotAsked finds a machine that was told to start the agent and does not.
func (l evidence) kernelNotAsked() (event.Stall, bool) {
	i := l.lastAt(event.StepScript)
	if i < 0 || l.seen[i].Action != pxe.BootAgent {
		return event.Stall{}, false
	}
	told, kernel := l.seen[i], event.Event{}
	for _, s := range l.seen[i+1:] {
		switch {
		case pxe.IsInitrd(s.File), s.Stage != "":
			return event.Stall{}, false // it continued, or restarted
		case pxe.IsKernel(s.File):
			kernel = s
		}
	}
	switch {
	case kernel.Step == "" && l.since(told) >= kernelTime:
		return event.Stall{ID: "kernel-not-asked", Since: told.At, Text: fmt.Sprintf("fetched its script but has not requested the kernel for %s: HTTP to the boot port is cut off after the first responses", event.Duration(l.since(told))),
			Hint: "check its screen for an iPXE error, and look for firewalls or proxies that inspect HTTP"}, true
	case kernel.Step == event.StepServed && l.since(kernel) >= kernelTime:
		return event.Stall{ID: "initrd-not-asked", Since: kernel.At, Text: fmt.Sprintf("fetched the kernel but has not requested the initramfs for %s", event.Duration(l.since(kernel))),
			Hint: "check its screen for an iPXE error: it may have too little memory"}, true
	}
	return event.Stall{}, false
}

// agentNeverSpoke finds a machine that loaded the agent but never reported.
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
	if s, ok := l.last(event.StepScript); ok && s.Action == pxe.BootProfile {
		return event.Stall{}, false // the initramfs of a profile may have the same name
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
		return event.Stall{ID: "agent-unheard", Since: l.seen[i].At, Text: fmt.Sprintf("started and has an address, but its agent has not reported for %s", event.Duration(l.since(l.seen[i]))),
			Hint: "its console (lpmos machine console MACHINE) says why: TLS to the boot port may be blocked, or the agent has another cluster's pin"}, true
	}
	quiet := event.Duration(l.since(l.seen[i]))
	if s, ok := l.last(event.StepScript); ok && s.Memory > 0 && s.Memory < agentMemory {
		return event.Stall{ID: "too-little-memory", Since: l.seen[i].At, Text: fmt.Sprintf("loaded the agent, then silent for %s: its memory module has %d MB, too little for the agent", quiet, s.Memory),
			Hint: "add memory: 512 MB is enough"}, true
	}
	if l.seen[i].File == pxe.FileAgent {
		return event.Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("loaded the agent, then silent for %s: did Secure Boot refuse it? If not, it may have less than 512 MB of memory or no driver for the network card", quiet),
			Hint: "check its screen. The agent is not signed for HTTPS boot: disable Secure Boot, or boot over PXE"}, true
	}
	return event.Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("loaded the agent, then silent for %s: its kernel stopped, or it has less than 512 MB of memory or no driver for the network card", quiet),
		Hint: "check its console (lpmos machine console MACHINE, or its screen) for a kernel panic, too little memory, a missing network driver or a link that is slow to come up"}, true
}

// agentSilent finds an agent that stopped reporting.
func (l evidence) agentSilent() (event.Stall, bool) {
	quiet := l.now.Sub(l.state.AgentSpoke)
	if !l.state.AgentDue || l.state.AgentSpoke.IsZero() || quiet < agentSilence {
		return event.Stall{}, false
	}
	for _, s := range l.seen {
		if s.Stage == pxe.StagePXE || s.Stage == pxe.StageHTTP || s.Stage == pxe.StageIPXE {
			return event.Stall{}, false // it is rebooting, which other rules cover
		}
	}
	if l.state.Relayed {
		return event.Stall{ID: "agent-silent", Since: l.state.AgentSpoke, Text: "its relayed agent has not responded for " + event.Duration(quiet),
			Hint: "run the same lpmos install --ssh command again to resume. Do not restart the machine: its disk may be half written"}, true
	}
	return event.Stall{ID: "agent-silent", Since: l.state.AgentSpoke, Text: "its agent has not responded for " + event.Duration(quiet),
		Hint: "check its console (lpmos machine console MACHINE): the machine has lost power or its link, or the agent has stopped. It resumes by itself at the next network boot"}, true
}
