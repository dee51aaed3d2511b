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
	return event.Stall{ID: "script-not-asked", Since: l.seen[i].At, Text: "iPXE received an address and a boot script URL, but has not requested the script after " + event.Duration(l.since(l.seen[i])),
		Hint: "the machine cannot open a TCP connection to this node: open the boot port (TCP 80 by default) in the firewall, and check that the machine's IP address is valid for its network"}, true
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
		return event.Stall{ID: "kernel-not-asked", Since: told.At, Text: fmt.Sprintf("downloaded its boot script but has not requested the kernel after %s: HTTP traffic to the boot port is blocked after the first responses", event.Duration(l.since(told))),
			Hint: "check the console for an iPXE error, and look for firewalls or proxies that inspect HTTP"}, true
	case kernel.Step == event.StepServed && l.since(kernel) >= kernelTime:
		return event.Stall{ID: "initrd-not-asked", Since: kernel.At, Text: fmt.Sprintf("downloaded the kernel but has not requested the initramfs after %s", event.Duration(l.since(kernel))),
			Hint: "check the console for an iPXE error: the machine may not have enough memory"}, true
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
		return event.Stall{ID: "agent-unheard", Since: l.seen[i].At, Text: fmt.Sprintf("booted and has an IP address, but the agent has not connected after %s", event.Duration(l.since(l.seen[i]))),
			Hint: "check the console for the cause: TLS to the boot port may be blocked, or the agent may have another cluster's CA pin"}, true
	}
	quiet := event.Duration(l.since(l.seen[i]))
	if s, ok := l.last(event.StepScript); ok && s.Memory > 0 && s.Memory < agentMemory {
		return event.Stall{ID: "too-little-memory", Since: l.seen[i].At, Text: fmt.Sprintf("no activity for %s after loading the agent: the %d MB memory module is too small for the agent", quiet, s.Memory),
			Hint: "install at least 512 MB of memory"}, true
	}
	if l.seen[i].File == pxe.FileAgent {
		hint := "check the console. The agent is not signed for HTTPS boot: disable Secure Boot, or boot over PXE"
		if l.seen[i].Addr.Is6() {
			hint = "check the console. Over IPv6, the agent is not signed for HTTP boot or behind a relay: " +
				"disable Secure Boot, or boot by PXE on a network that a node is attached to"
		}
		return event.Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("no activity for %s after loading the agent: possible causes are Secure Boot, less than 512 MB of memory or a missing NIC driver", quiet),
			Hint: hint}, true
	}
	return event.Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("no activity for %s after loading the agent: possible causes are a kernel hang, less than 512 MB of memory or a missing NIC driver", quiet),
		Hint: "check the console or a monitor for a kernel panic, insufficient memory, a missing NIC driver or a link that is slow to come up. " +
			"To see more kernel messages, add loglevel=7 to kernel_args"}, true
}

// agentWaits finds an agent whose report cannot be recorded.
func (l evidence) agentWaits() (event.Stall, bool) {
	since := l.state.AgentWaits
	if since.IsZero() || l.now.Sub(since) < agentTime {
		return event.Stall{}, false
	}
	return event.Stall{ID: "agent-waits", Since: since,
		Text: "the agent is running, but this node has been unable to save its report for " + event.Duration(l.now.Sub(since)),
		Hint: "run lpmos status: the site is disconnected, or the leader's disk is full. The machine is not at fault"}, true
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
		return event.Stall{ID: "agent-silent", Since: l.state.AgentSpoke, Text: "the agent has not responded through the relay for " + event.Duration(quiet),
			Hint: "run the same lpmos install --ssh command again to resume. Do not reboot the machine: its disk may be partially written"}, true
	}
	return event.Stall{ID: "agent-silent", Since: l.state.AgentSpoke, Text: "the agent has not responded for " + event.Duration(quiet),
		Hint: "check the console: the machine lost power or its network link, or the agent stopped. The agent resumes automatically at the next network boot"}, true
}
