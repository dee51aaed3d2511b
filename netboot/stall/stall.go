// Package stall works out why a machine does not boot. Such a machine reports nothing, but what it
// did last, and what should have followed, nearly always shows the cause.
//
// To add a stall, write a rule in the rules_*.go of its boot stage, list it in rules, and add a row
// to TestStalls. Then go test ./netboot/stall -update rewrites docs/reference/stalls.md.
package stall

import (
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
)

// MachineState is what the fleet and the agent server know. Only NeedsShim is set for an unknown client.
type MachineState struct {
	AgentSpoke time.Time // when its agent last contacted any node
	AgentDue   bool      // its agent should be talking now
	AgentWaits time.Time // since when this node cannot record its agent's report
	Relayed    bool      // only through an install command
	ToDisk     bool      // it should boot its own disk
	Installed  time.Time // when its last install was completed, if the disk is to be booted
	CameUp     time.Time // when the installed system first reported from its disk
	Silent     bool      // the installed system cannot report
	HasStorage bool      // its first boot makes arrays or data sets, or waits for a lost disk
	// UpTook is the longest time from Installed to CameUp on this machine so far; 0 if unknown.
	UpTook     time.Duration
	IDConflict string     // a clash of ids that a person has to settle
	Installer  *Installer // nil unless one was started on this card
	// NeedsShim is when a machine without a record or a task last fetched an unsigned bootloader that it did not run.
	NeedsShim time.Time
}

// HostFault is a fault in the network settings of the node's own host.
type HostFault struct {
	Problem, Fix string
	BreaksDHCP   bool // and not only TFTP
}

// How long a machine may be silent: longer than in a healthy boot, but mostly under a minute.
const (
	stopTime      = 5 * time.Second  // after a transfer that broke off: the firmware tries again at once
	missingTime   = 15 * time.Second // after a file that is not here: GRUB and shim ask for many
	againTime     = 10 * time.Second // after something that failed before
	loaderAskTime = 25 * time.Second // from its boot file's name to the request for it
	loaderTime    = 40 * time.Second // from a loader to iPXE's DISCOVER
	scriptTime    = 30 * time.Second // from iPXE's address to its script: it may wait 16 s for an IPv6 router
	kernelTime    = 20 * time.Second // from the script to the kernel, and from that to the initramfs
	agentTime     = 50 * time.Second // from the initramfs to the agent's first report
	agentSilence  = 55 * time.Second // of an agent, which asks for its approval every 25 s
	diskTime      = 55 * time.Second // from being sent to its disk to the system's first report, at least
	diskUnknown   = 5 * time.Minute  // the same without history: a Debian that first grows its disk and creates keys has taken 195 s
	diskMost      = 12 * time.Minute // the same at most, as it may have been switched off last time; less than event.watchedFor
	rebootTime    = 10 * time.Minute // from an install to any sign of life: servers take minutes to start
	answersTime   = 5 * time.Minute  // from an installer's last download to its request for answers
	installerTime = 45 * time.Minute // from its start to its restart, with a slow mirror
	proxyTime     = 25 * time.Second // from a proxy's offer to port 4011
	offersFor     = 5 * time.Second  // offers within this time are one attempt
	togetherTime  = 10 * time.Minute // repetitions within this time belong together
	notAddedTime  = time.Hour        // for which an unknown machine that needs shim is shown
	loopTimes     = 3
)

// OtherServers are the other DHCP servers that are known on the networks of this node.
type OtherServers struct {
	Any  bool
	Boot bool // one of them says what to boot, too
}

// rules are tried in this order: a cause comes before its effects.
var rules = []func(evidence) (event.Stall, bool){
	evidence.twoMachines, evidence.behindNAT, evidence.wrongInterface,
	evidence.agentWaits, evidence.agentSilent, evidence.neverCameUp, evidence.notAdded,
	evidence.loaderLoop, evidence.diskLoop, evidence.wrongPlatform, evidence.missing, evidence.stopped,
	evidence.noAddress, evidence.noLoader, evidence.notOverIPv6, evidence.elsewhere, evidence.offerNotTaken, evidence.proxyNotTaken,
	evidence.certificateRefused, evidence.loaderSilent, evidence.ipxeSilent, evidence.loaderNotAsked, evidence.scriptNotAsked, evidence.kernelNotAsked, evidence.agentNeverSpoke,
	evidence.answersNotAsked, evidence.installerSilent,
}

// Detector finds stalls, reusing its memory from one machine to the next. The zero value is ready.
type Detector struct {
	// HostFault (optional) returns the fault that affects a machine. addr is invalid if its address is unknown.
	HostFault func(mac string, addr netip.Addr) (HostFault, bool)

	own []event.Event
}

// Find says why a machine is stuck, given its events, oldest first. It remembers nothing: a stall
// ends when it is no longer found.
func (d *Detector) Find(events []event.Event, state MachineState, servers OtherServers, now time.Time) (event.Stall, bool) {
	if !state.NeedsShim.IsZero() && now.Sub(state.NeedsShim) >= notAddedTime {
		return event.Stall{}, false // nobody has added it, so it is somebody else's server
	}
	d.own = d.own[:0]
	for _, s := range events {
		if own(s) && s.At.After(state.AgentSpoke) && s.At.After(state.CameUp) {
			d.own = append(d.own, s)
		}
	}
	l := evidence{all: events, seen: d.own, state: state, others: servers, now: now, hostFault: d.HostFault}
	for _, rule := range rules {
		if s, ok := rule(l); ok {
			s = l.blameHost(s)
			s.At = now
			return s, true
		}
	}
	return event.Stall{}, false
}
