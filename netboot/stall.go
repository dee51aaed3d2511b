package netboot

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot/tftp"
)

// A machine that does not boot says nothing: it stops. What it did last, and what it
// did not do then, nearly always names the cause. docs/not-booting.md has them all.

// Stall is why a machine does not go on, as far as that can be told from outside.
type Stall struct {
	ID    string    `json:"id"`    // "loader-silent"
	Text  string    `json:"text"`  // "took snponly.efi, then nothing for 40 s: did Secure Boot refuse it?"
	Hint  string    `json:"hint"`  // what to do
	Since time.Time `json:"since"` // the last thing it did
	At    time.Time `json:"at"`    // when it was named
}

// MachineState is what is known of a machine beyond the wire, from the agents' server and
// the fleet. The zero Journey is an unknown client's.
type MachineState struct {
	AgentSpoke time.Time // when its agent last said anything, to whichever node
	AgentDue   bool      // its agent should be talking now
	ToDisk     bool      // nothing is asked of it: it is to boot its own disk
	Installed  time.Time // when its last install was completed, if the disk is to be booted
	CameUp     time.Time // when the installed system first reported from its disk
	// UpTook is the longest that it took before, on this machine, from the end of an
	// install to that; 0 if none is known.
	UpTook   time.Duration
	Question string // a clash of ids that a person has to settle
}

// How long a machine may be silent before that is a stall. Each is longer than what
// is healthy (BOOTING.md has the times) and short enough to be named in a minute.
const (
	stopTime      = 5 * time.Second  // after a transfer that broke off: the firmware tries again at once
	missingTime   = 15 * time.Second // after a file that is not here: GRUB and shim ask for many
	againTime     = 10 * time.Second // after something that failed before
	loaderAskTime = 25 * time.Second // from its boot file's name to the request for it
	loaderTime    = 40 * time.Second // from a loader to iPXE's DISCOVER
	scriptTime    = 30 * time.Second // from iPXE's address to its script: it may wait 16 s for an IPv6 router
	kernelTime    = 20 * time.Second // from the script to the kernel, and from that to the initramfs
	agentTime     = 50 * time.Second // from the initramfs to the agent's first word
	agentSilence  = 55 * time.Second // of an agent, which asks for its approval every 25 s
	diskTime      = 55 * time.Second // from being told to boot its disk to the system's first word, of a machine that is known to be quicker, and
	diskUnknown   = 5 * time.Minute  // of one that nothing is known of: a Debian that makes its disk larger and its keys first has been seen to take 195 s
	diskMost      = 12 * time.Minute // whatever it took before: somebody may have had it off. It is less than watchedFor
	rebootTime    = 10 * time.Minute // from an install to any sign of life: servers take minutes to start
	proxyTime     = 25 * time.Second // from a proxy's offer to port 4011
	offersFor     = 5 * time.Second  // that three offers in a row are not one attempt
	togetherTime  = 10 * time.Minute // in which what is repeated is one story
	stallLasts    = 24 * time.Hour   // without an event: somebody has switched it off
	watchedFor    = 15 * time.Minute // after its last event a machine is not looked at any more
	loopTimes     = 3
)

// agentMemory is with how many megabytes the agent has been seen to report; with 128 its
// kernel stops.
const agentMemory = 200

// stalled says why a machine does not go on, from what it was seen to do, oldest
// first. It is a function of what it is given, and ends a stall by not naming it any more.
func stalled(seen []Event, j MachineState, others others, now time.Time) (Stall, bool) {
	var d detector
	return d.look(seen, j, others, now)
}

// detector is stalled for many machines, one after the other.
type detector struct{ own []Event }

// others are the other DHCP servers that are known on the networks of this node.
type others struct {
	any  bool
	boot bool // one of them says what to boot, too
}

func (d *detector) look(seen []Event, j MachineState, others others, now time.Time) (Stall, bool) {
	l := evidenceOf(d.own[:0], seen, j, others, now)
	d.own = l.seen
	for _, rule := range []func(evidence) (Stall, bool){ // the cause before what follows from it
		evidence.twoMachines, evidence.agentSilent, evidence.neverCameUp, evidence.loop, evidence.wrongPlatform, evidence.missing, evidence.stopped,
		evidence.noAddress, evidence.noLoader, evidence.elsewhere, evidence.offerNotTaken, evidence.proxyNotTaken,
		evidence.certificateRefused, evidence.loaderSilent, evidence.loaderNotAsked, evidence.scriptNotAsked, evidence.kernelNotAsked, evidence.agentNeverSpoke,
	} {
		if s, ok := rule(l); ok {
			s.At = now
			return s, true
		}
	}
	return Stall{}, false
}

func (l evidence) twoMachines() (Stall, bool) {
	const hint = "compare the labels of both machines; a MAC that was set by hand (bonding, virtual machines, a replaced card) is the usual cause. Nothing is overwritten before somebody settles it"
	if l.j.Question != "" {
		at := l.now
		if len(l.all) > 0 {
			at = l.all[len(l.all)-1].At
		}
		return Stall{ID: "two-machines", Text: "may be two machines: " + l.j.Question, Since: at,
			Hint: "look at both machines, then settle the question on the machine's page or with lpmos machine settle"}, true
	}
	uuid := map[Stage]Event{}
	for _, s := range l.all {
		if !s.own() || s.UUID == "" || s.Stage == "" || l.quiet(s) > togetherTime {
			continue
		}
		if other, ok := uuid[s.Stage]; ok && other.UUID != s.UUID {
			return Stall{ID: "two-machines", Since: other.At, Hint: hint,
				Text: fmt.Sprintf("two machines use this MAC: one says its UUID is %s, another %s", other.UUID, s.UUID)}, true
		}
		uuid[s.Stage] = s
	}
	return Stall{}, false
}

// agentSilent is for an agent that has spoken and should go on to.
func (l evidence) agentSilent() (Stall, bool) {
	quiet := l.now.Sub(l.j.AgentSpoke)
	if !l.j.AgentDue || l.j.AgentSpoke.IsZero() || quiet < agentSilence {
		return Stall{}, false
	}
	for _, s := range l.seen {
		if s.Stage == StagePXE || s.Stage == StageHTTP || s.Stage == StageIPXE {
			return Stall{}, false // it starts anew, which is told by what comes of that
		}
	}
	return Stall{ID: "agent-silent", Since: l.j.AgentSpoke, Text: "its agent spoke, then said nothing for " + spanOf(quiet),
		Hint: "look at its console: the machine has lost power or its link, or the agent has stopped. It goes on by itself when it netboots again"}, true
}

// neverCameUp is for a machine that was installed.
func (l evidence) neverCameUp() (Stall, bool) {
	if l.j.Installed.IsZero() || !l.j.CameUp.IsZero() && !l.j.CameUp.Before(l.j.Installed) {
		return Stall{}, false
	}
	told, toDisk, ok := l.told()
	limit, before := diskUnknown, "how long it takes is not known yet"
	if took := l.j.UpTook; took > 0 {
		limit, before = min(max(diskTime, took+took/2), diskMost), "it took "+spanOf(took)+" before"
	}
	switch {
	case ok && toDisk && told.At.After(l.j.Installed) && l.quiet(told) >= limit:
		return Stall{ID: "never-came-up", Since: told.At, Text: fmt.Sprintf("was installed and told to boot its disk, and the new system has not come up for %s; %s", spanOf(l.quiet(told)), before),
			Hint: "look at its console: does the firmware find the disk (boot order, RAID or NVMe driver, UEFI or BIOS), does the system start, has it got an address?"}, true
	case !ok && l.now.Sub(l.j.Installed) >= rebootTime && slices.ContainsFunc(l.all, Event.netboots):
		return Stall{ID: "never-came-up", Since: l.j.Installed, Text: fmt.Sprintf("was installed %s ago and has not been seen since: neither its firmware nor the new system", spanOf(l.now.Sub(l.j.Installed))),
			Hint: "look at its console: it may be off, or wait for a key, or boot its disk without a network"}, true
	}
	return Stall{}, false
}

// loop is for what goes round and round.
func (l evidence) loop() (Stall, bool) {
	if got := l.loads(); got.n >= loopTimes {
		first, last := got.first, got.last
		text := fmt.Sprintf("loaded %s %d times in %s and got no further: ", last.File, got.n, spanOf(last.At.Sub(first.At)))
		if got.ipxe {
			hint := "another DHCP server tells iPXE to load iPXE: take the boot file out of its configuration, or have it tell iPXE apart by its user class"
			if s, ok := l.last(StepElsewhere); ok {
				hint = "the DHCP server " + s.Server.String() + " answers iPXE, too: " + hint
			}
			return Stall{ID: "chainload-loop", Since: first.At, Text: text + "iPXE loads itself again", Hint: hint}, true
		}
		return Stall{ID: "loader-loop", Since: first.At, Text: text + "it does not start on this machine", Hint: loaderHint(last.File)}, true
	}
	// One boot may try HTTP and then PXE, and be left to its disk by both: each is counted
	// by itself. An offer is not yet an answer that it takes, and an answer that comes
	// again a moment later was lost.
	type round struct {
		n           int
		first, last time.Time
	}
	rounds := map[Stage]round{}
	for _, s := range l.seen {
		switch {
		case !l.recent(s):
		case s.Step == StepScript && s.Action == BootLocal, s.leavesToDisk() && (s.Step == StepAck || s.Step == StepProxyAck):
			r := rounds[s.Stage]
			if s.Step != StepScript && r.n > 0 && s.At.Sub(r.last) < againTime {
				continue
			}
			if r.n++; r.n == 1 {
				r.first = s.At
			}
			r.last = s.At
			rounds[s.Stage] = r
		case s.Step == StepScript:
			clear(rounds)
		}
	}
	// What is on its disk may have started after all. U-Boot asks as a system, too, and goes on at once.
	if s, ok := l.dhcp(); ok && s.Stage == StageSystem && l.quiet(s) >= againTime {
		return Stall{}, false
	}
	for _, stage := range []Stage{StageIPXE, StagePXE, StageHTTP} {
		if r := rounds[stage]; r.n >= loopTimes {
			return Stall{ID: "disk-loop", Since: r.first, Text: fmt.Sprintf("was told to boot its own disk %d times in %s and came back each time", r.n, spanOf(r.last.Sub(r.first))),
				Hint: "nothing on its disk starts: put the disk into the boot order behind the network, choose UEFI or BIOS as the system was installed, or install it anew"}, true
		}
	}
	return Stall{}, false
}

// wrongPlatform is for a loader that cannot run on the firmware which asks for it.
func (l evidence) wrongPlatform() (Stall, bool) {
	fw := Event{}
	var bad Event
	for _, s := range l.seen {
		file := platformOfFile(s.File)
		switch {
		case s.Stage == StagePXE || s.Stage == StageHTTP:
			fw, bad = s, Event{} // it begins anew
		case fw.Platform == "" || bad.Step != "":
		case s.Stage == StageIPXE && s.Platform != "" && s.Platform != fw.Platform:
			bad = s
		case file != "" && file != fw.Platform && (s.Step == StepAsked || s.Step == StepMissing || s.Step == StepServed):
			bad = s
		}
		if s.Step == StepServed && isKernel(s.File) {
			bad = Event{} // it went on all the same
		}
	}
	if bad.Step == "" {
		return Stall{}, false
	}
	names := map[string]string{"bios": "BIOS", "uefi": "UEFI"}
	if bad.Stage == StageIPXE {
		return Stall{ID: "wrong-platform", Since: bad.At, Text: fmt.Sprintf("its firmware is %s and the iPXE it runs is for %s", names[fw.Platform], names[bad.Platform]),
			Hint: "set the firmware to one of both in its setup, and see that no other DHCP server gives out a loader"}, true
	}
	return Stall{ID: "wrong-platform", Since: bad.At, Text: fmt.Sprintf("asked for %s, a %s loader, with %s firmware", bad.File, names[platformOfFile(bad.File)], names[fw.Platform]),
		Hint: "another DHCP server or a fixed option 67 names that file for every machine: have it tell them apart by option 93, or leave the boot file to LPMOS"}, true
}

// missing is for a file that is not here.
func (l evidence) missing() (Stall, bool) {
	last, ok := l.outcome()
	if !ok || last.Step != StepMissing {
		return Stall{}, false
	}
	first, times := last, 0
	for _, s := range l.seen {
		switch {
		case s.Step == StepServed || s.Step == StepScript || s.leavesToDisk():
			times = 0
		case s.Step == StepMissing && s.File == last.File:
			if times == 0 {
				first = s
			}
			times++
		}
	}
	if l.quiet(last) < missingTime && (times < loopTimes || l.quiet(first) < stopTime) {
		return Stall{}, false
	}
	hint := "another DHCP server or a fixed option 67 names that file: have it name " + LoaderBIOS + " or " + LoaderUEFI + ", or leave the boot file to LPMOS"
	if isOurs(last.File) {
		hint = "this node was built without that file: build it with make boot-image, and start it again"
	}
	return Stall{ID: "file-missing", Since: first.At, Text: fmt.Sprintf("asked for the boot file %s, which there is not here", last.File), Hint: hint}, true
}

// stopped is for a transfer that broke off.
func (l evidence) stopped() (Stall, bool) {
	s, ok := l.outcome()
	if !ok || s.Step != StepStopped || l.quiet(s) < stopTime {
		return Stall{}, false
	}
	switch {
	case s.Kind == KindHTTP:
		return Stall{ID: "http-stopped", Since: s.At, Text: fmt.Sprintf("HTTP stopped in the middle of %s, at %d of %d bytes", s.File, s.Bytes, s.Size),
			Hint: "the machine or something between ended the connection: look at its screen, at the link's errors, and at the path's MTU"}, true
	case s.End == EndUnheard:
		return Stall{ID: "tftp-unheard", Since: s.At, Text: fmt.Sprintf("asked for %s over TFTP, and nothing that it was sent came back acknowledged", s.File),
			Hint: "its request came through and the answers do not: they leave from a port of their own. Let UDP from this node's high ports to the machine through the firewall"}, true
	case s.Bytes == 0 && s.End == EndSilent && s.Block > tftp.DefaultBlock:
		return Stall{ID: "tftp-block", Since: s.At, Text: fmt.Sprintf("TFTP stopped at block 1: a %d-byte block does not pass this path", s.Block),
			Hint: fmt.Sprintf("a packet of %d bytes gets lost between here and the machine: look for a smaller MTU (tunnel, VPN, VLAN stacking) on the way", s.Block+32)}, true
	}
	how := "the machine fell silent"
	if s.End == EndHungUp {
		how = "the machine ended it"
	}
	return Stall{ID: "tftp-stopped", Since: s.At, Text: fmt.Sprintf("TFTP stopped in the middle of %s, at %d of %d bytes: %s", s.File, s.Bytes, s.Size, how),
		Hint: "packets get lost on the way, or the machine was switched off: look at the link's errors, its speed and duplex"}, true
}

func (l evidence) noAddress() (Stall, bool) {
	s, ok := l.dhcp()
	if !ok || s.End != EndNoAddress || l.quiet(s) < stopTime { // another node may have one
		return Stall{}, false
	}
	return Stall{ID: "no-address", Since: s.At, Text: s.Text,
		Hint: "make the range of the interface larger, or wait: firmware's addresses are free after 10 minutes, a system's after its lease_time"}, true
}

func (l evidence) noLoader() (Stall, bool) {
	s, ok := l.dhcp()
	if !ok || s.End != EndNoLoader {
		return Stall{}, false
	}
	if s.Firmware == raspberryPi {
		return raspberryPiStall(s), true
	}
	return Stall{ID: "no-loader", Since: s.At, Text: "asks for a boot loader as " + s.Firmware + ", and there is none for that here",
		Hint: noLoaderHint(s.Firmware)}, true
}

func noLoaderHint(firmware string) string {
	if firmware == (Firmware{Stage: StagePXE, Platform: "uefi", CPU: "arm64"}).String() {
		return "this node was built where apt had no packages of arm64: build it where it has, with make boot-image build"
	}
	return "x86-64 machines, with BIOS or UEFI, and arm64 machines with UEFI can be booted; choose another boot mode in its setup if there is one"
}

func (l evidence) elsewhere() (Stall, bool) {
	i := l.lastAt(StepElsewhere)
	if i < 0 || l.quiet(l.seen[i]) < stopTime {
		return Stall{}, false
	}
	for _, s := range l.seen[i+1:] {
		if s.Step != StepOffer && s.Step != StepElsewhere {
			return Stall{}, false // it came here after all
		}
	}
	s := l.seen[i]
	return Stall{ID: "other-server", Since: s.At, Text: s.Server.String() + " answered first: the machine took its address, and what to boot from there",
		Hint: "stop the DHCP server at " + s.Server.String() + " on this network, or let LPMOS stand beside it: mode proxy"}, true
}

func (l evidence) offerNotTaken() (Stall, bool) {
	var first Event
	n := 0
	for _, s := range l.seen {
		switch {
		case !l.recent(s):
		case s.Step == StepOffer && s.Stage != StageSystem:
			if n == 0 {
				first = s
			}
			n++
		default:
			n = 0
		}
	}
	if n < loopTimes || l.quiet(first) < offersFor {
		return Stall{}, false
	}
	return Stall{ID: "offer-not-taken", Since: first.At, Text: fmt.Sprintf("asked for an address %d times and took none: the offers do not reach it", n),
		Hint: "look at the switch: a VLAN that is tagged one way only, spanning tree that holds the port back (use portfast), or DHCP snooping that takes this node for a stranger"}, true
}

func (l evidence) proxyNotTaken() (Stall, bool) {
	i := l.lastAt(StepProxy)
	if i < 0 {
		return Stall{}, false
	}
	took := false // an address, from the server this node stands beside
	for _, s := range l.seen[i+1:] {
		if s.Step != StepBeside || !s.asksProxy() {
			return Stall{}, false
		}
		took = true
	}
	first, n := l.seen[i], 0
	for ; i >= 0 && (l.seen[i].Step == StepProxy || l.seen[i].Step == StepBeside); i-- {
		if l.seen[i].Step == StepProxy {
			first, n = l.seen[i], n+1
		}
	}
	if l.quiet(first) < proxyTime {
		return Stall{}, false
	}
	const other = "set the other server's options 66 and 67 to this node and the loader's name, or let LPMOS lend addresses: mode dhcp"
	switch {
	case took:
		return Stall{ID: "proxy-not-taken", Since: first.At, Text: fmt.Sprintf("was told %s what to boot, took an address from the other DHCP server and never came for its boot file", counted(n)),
			Hint: "let UDP port 4011 into this node through the firewall. Some firmware does not merge two offers: " + other}, true
	case !l.others.any:
		return Stall{ID: "proxy-alone", Since: first.At, Text: fmt.Sprintf("asked %s what to boot and has no address: no other DHCP server answers here, and a proxy lends none", counted(n)),
			Hint: "start the network's own DHCP server, or let LPMOS lend addresses: mode dhcp"}, true
	}
	return Stall{ID: "proxy-not-taken", Since: first.At, Text: fmt.Sprintf("was told %s what to boot and never came for it: it got no address from the other DHCP server, or does not merge two offers", counted(n)),
		Hint: "see that the other server has addresses left. If it has, " + other}, true
}

// scriptNotAsked is for iPXE that has an address and does not come for its script.
func (l evidence) scriptNotAsked() (Stall, bool) {
	i := l.lastAt(StepAck, StepProxy, StepProxyAck)
	if i < 0 || l.seen[i].Stage != StageIPXE || l.quiet(l.seen[i]) < scriptTime {
		return Stall{}, false
	}
	for _, s := range l.seen[i+1:] {
		if s.Step == StepScript || s.Step == StepAsked || s.Step == StepElsewhere {
			return Stall{}, false
		}
	}
	return Stall{ID: "script-not-asked", Since: l.seen[i].At, Text: "iPXE has an address and was told where its script is, and has not come for it for " + spanOf(l.quiet(l.seen[i])),
		Hint: "it cannot open a TCP connection to this node: let the boot port through the firewall, and see that the address it was lent is of the network it is in"}, true
}

// kernelNotAsked is for a machine that was told to start the agent and does not.
func (l evidence) kernelNotAsked() (Stall, bool) {
	i := l.lastAt(StepScript)
	if i < 0 || l.seen[i].Action != BootAgent {
		return Stall{}, false
	}
	told, kernel := l.seen[i], Event{}
	for _, s := range l.seen[i+1:] {
		switch {
		case isInitrd(s.File), s.Stage != "":
			return Stall{}, false // it went on, or began anew
		case isKernel(s.File):
			kernel = s
		}
	}
	switch {
	case kernel.Step == "" && l.quiet(told) >= kernelTime:
		return Stall{ID: "kernel-not-asked", Since: told.At, Text: fmt.Sprintf("fetched its script and for %s never asked for the kernel: HTTP to the boot port is cut off after the first answers", spanOf(l.quiet(told))),
			Hint: "look at the machine's screen for iPXE's error, and at firewalls or proxies between that look into HTTP"}, true
	case kernel.Step == StepServed && l.quiet(kernel) >= kernelTime:
		return Stall{ID: "initrd-not-asked", Since: kernel.At, Text: fmt.Sprintf("fetched the kernel and for %s never asked for the initramfs", spanOf(l.quiet(kernel))),
			Hint: "look at the machine's screen for iPXE's error: it may have too little memory"}, true
	}
	return Stall{}, false
}

// agentNeverSpoke is for a machine that has all of the agent and says nothing.
func (l evidence) agentNeverSpoke() (Stall, bool) {
	i := -1
	for k, s := range l.seen {
		if s.Step == StepServed && isInitrd(s.File) {
			i = k
		}
	}
	if i < 0 || l.quiet(l.seen[i]) < agentTime {
		return Stall{}, false
	}
	system := false
	for _, s := range l.seen[i+1:] {
		switch s.Stage {
		case StagePXE, StageHTTP, StageIPXE:
			return Stall{}, false
		case StageSystem:
			system = system || s.Step == StepAck
		}
	}
	if system {
		return Stall{ID: "agent-unheard", Since: l.seen[i].At, Text: fmt.Sprintf("started and has an address, and its agent has not spoken for %s", spanOf(l.quiet(l.seen[i]))),
			Hint: "its console says why: TLS to the boot port may be cut off, or its cluster's pin is another"}, true
	}
	quiet := spanOf(l.quiet(l.seen[i]))
	if s, ok := l.last(StepScript); ok && s.Memory > 0 && s.Memory < agentMemory {
		return Stall{ID: "too-little-memory", Since: l.seen[i].At, Text: fmt.Sprintf("has the agent's kernel and initramfs, then nothing for %s: its memory module has %d MB, in which the agent does not start", quiet, s.Memory),
			Hint: "give it more memory: 512 MB are enough"}, true
	}
	if l.seen[i].File == FileAgent {
		return Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("has the agent, then nothing for %s: does Secure Boot refuse it? Else, has it 512 MB of memory, and a driver for the network card?", quiet),
			Hint: "look at its screen; what comes over HTTPS is not signed, so switch Secure Boot off in its setup, or have it boot by PXE"}, true
	}
	return Stall{ID: "agent-never-spoke", Since: l.seen[i].At, Text: fmt.Sprintf("has the agent's kernel and initramfs, then nothing for %s: does the kernel start, has it 512 MB of memory, and a driver for the network card?", quiet),
		Hint: "look at its console (screen, and serial line 1 at 115200; kernel_args: console=ttyS1,115200 for a BMC that shows line 2): a kernel that stops, too little memory, a card without a driver in the boot image, or a link that takes long to come up"}, true
}

// isOurs says whether a boot file of that name belongs to a node.
func isOurs(file string) bool {
	switch file {
	case LoaderBIOS, LoaderUEFI, LoaderUEFIAll, LoaderShim, LoaderGRUB, FileKernel, FileInitrd, LoaderShimARM64, LoaderGRUBARM64, FileKernelARM64, FileInitrdARM64:
		return true
	}
	return strings.HasPrefix(file, loaderFiles)
}

// spanOf words a span of time.
func spanOf(d time.Duration) string {
	switch s := int(d.Seconds()); {
	case s < 120:
		return fmt.Sprintf("%d s", s)
	case s < 120*60:
		return fmt.Sprintf("%d min", s/60)
	default:
		return fmt.Sprintf("%d h", s/3600)
	}
}

func counted(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// Stalled is a machine with why it does not go on.
type Stalled struct {
	MAC  string     `json:"mac"`
	Addr netip.Addr `json:"addr,omitzero"`
	Stall
}
