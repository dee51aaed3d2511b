package operators

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// stage is what a machine is doing.
type stage string

const (
	off        stage = "off"
	inFirmware stage = "in its firmware"
	inAgent    stage = "in the agent"
	writing    stage = "writing its disk"
	inKexec    stage = "in a fast boot"
	inSystem   stage = "running its system"
	inProfile  stage = "running a profile"
	hung       stage = "hung"
)

// host is a machine's hardware.
type host struct {
	*world
	ledger
	dice
	tenancy *tenancy // nil outside a pool
	member  *member  // nil outside a random rollout
	truth   *truth   // nil outside the sequences with faults, which judge alerts instead of consents

	redfish *redfishBMC // nil outside the mixed sequences, which use the real driver

	name, mac, uuid, serial, bmcAddress string

	disks        []*disk
	hiddenData   bool   // on a disk to which Linux gives no size
	unseenSince  string // the task of an install after which no agent has reported
	lastInstall  string // its task
	installedAt  time.Time
	halfWritten  bool   // a write has destroyed its OS, and has not finished
	lostInstall  string // lastInstall, if a restore has lost it
	netbootFirst bool
	slowness     float64       // multiplies the time of a boot or a write, unless it is 0
	shutdownTime time.Duration // of its system; 0 if that ignores the power button

	stage    stage
	boot     int // counts starts and stops, each of which ends what the machine was about to do
	override bool
	fault    fault
	phone    string // the token that its system reports with
	slow     bool   // its fast boot takes so long that it seems to hang

	brokeAt    time.Time // when its BMC last got a fault
	inserted   string    // the URL of the ISO in its BMC
	insertedAt time.Time
	bootsISO   bool // at the next start

	firmwareAsked, systemAsked time.Time // when it last used DHCP
	agent                      agent
	firstBoot                  *firstBoot
}

func (w *world) newHost(n int) *host {
	h := &host{world: w, dice: newDice(w.random.Uint64()), name: fmt.Sprint("web-", n), mac: fmt.Sprintf("52:54:00:00:00:%02x", n), serial: fmt.Sprintf("SRV%05d", n),
		uuid: fmt.Sprintf("4c4c4544-0051-4a10-8053-%012x", n), bmcAddress: fmt.Sprint("192.0.2.", n), stage: off, netbootFirst: w.chance(50)}
	if w.chance(85) {
		h.shutdownTime = w.between(3*time.Second, 90*time.Second)
	}
	h.disks = []*disk{w.newDisk(480), w.newDisk(960)}
	if w.chance(75) {
		h.disks[0].fill(w.otherSystem())
	}
	if w.chance(50) {
		h.disks[1].fill(w.otherSystem())
	}
	for range w.random.IntN(3) {
		h.disks = append(h.disks, w.newDisk(960))
	}
	h.hiddenData = w.chance(10)
	return h
}

func (h *host) inventory() wire.Inventory {
	inv := wire.Inventory{Version: wire.InventoryVersion, System: wire.System{Serial: h.serial, UUID: h.uuid}, Firmware: wire.Firmware{Mode: "uefi"},
		CPU: wire.CPU{Arch: "amd64"}, NICs: []wire.NIC{{Name: "eth0", MAC: h.mac, Link: true, Boot: true}}}
	for i, d := range h.disks {
		inv.Disks = append(inv.Disks, d.describe(fmt.Sprintf("sd%c", 'a'+i)))
	}
	if h.hiddenData {
		inv.Unusable = []string{"HIDDEN-" + h.serial}
	}
	return inv
}

func (h *host) disk(serial string) *disk { return diskWith(serial, h.disks) }

// next schedules what the machine does next, unless it is stopped or restarted before.
func (h *host) next(least, most time.Duration, f func()) {
	boot := h.boot
	h.after(h.between(least, most), func() {
		if h.boot == boot {
			f()
		}
	})
}

// nextAtOwnSpeed is next for work that takes longer on a slow machine.
func (h *host) nextAtOwnSpeed(least, most time.Duration, f func()) {
	h.next(h.atOwnSpeed(least), h.atOwnSpeed(most), f)
}

func (h *host) atOwnSpeed(d time.Duration) time.Duration {
	return time.Duration(float64(d) * cmp.Or(h.slowness, 1))
}

func (h *host) enter(s stage) {
	h.truth.changesStage(h.stage, s)
	h.stage, h.lastActivity = s, time.Now()
	h.say("%s is %s", h.name, s)
}

func (h *host) stop() {
	h.boot++
	h.enter(off)
}

// start is a power-on or a restart.
func (h *host) start() {
	h.boot++
	h.enter(inFirmware)
	var post time.Duration
	if h.truth != nil {
		post = h.truth.post
	}
	if h.redfish != nil {
		post = h.redfish.beginPOST()
	}
	h.next(post+h.atOwnSpeed(25*time.Second), post+h.atOwnSpeed(80*time.Second), func() {
		overridden := h.override && h.fault != firmwareIgnoresOverride
		triesISO := h.bootsISO
		h.override, h.bootsISO = false, false
		if triesISO && h.bootISO() {
			return
		}
		if overridden || h.netbootFirst || !h.bootable() {
			h.netboot()
		} else {
			h.bootDisk()
		}
	})
}

func (h *host) bootable() bool {
	return slices.ContainsFunc(h.disks, (*disk).boots)
}

func (h *host) bootDisk() {
	if !h.bootable() {
		return
	}
	h.nextAtOwnSpeed(20*time.Second, 30*time.Second, h.comeUp)
}

func (h *host) comeUp() {
	if h.truth != nil && h.truth.hangsAtBoot {
		h.enter(hung)
		return
	}
	h.enter(inSystem)
	h.systemAsked = time.Now()
	if h.member != nil {
		h.member.takenDown = false
	}
	h.reportUp()
}

func (h *host) reportUp() {
	if f := h.firstBoot; f != nil && h.phone == f.token {
		h.runUserData(f)
		return
	}
	if h.phone != "" {
		_, _ = h.propose(fleet.ReportUp{PhoneToken: h.phone}) // a system reports once, whatever the answer
		h.phone = ""
	}
}

func (h *host) netboot() {
	h.firmwareAsked = time.Now()
	var d fleet.BootDecision
	known, isRequested := false, false
	h.leader().View(func(s *fleet.State) {
		d = s.NetbootAt(h.mac, h.now())
		isRequested = d.Action != s.BootAt(h.mac, h.now()).Action
		known = d.MachineID != "" || s.TaskForMAC(h.mac) != nil
	})
	h.say("%s netboots, and is told: %s", h.name, d.Action)
	if isRequested && h.beforeRequestedBoot != nil {
		h.beforeRequestedBoot(h)
	}
	switch d.Action {
	case fleet.BootLocal:
		h.bootDisk()
	case fleet.BootOnce:
		h.bootProfile(d.Once)
	case fleet.BootAgent, fleet.BootHold:
		if known {
			_, _ = h.propose(fleet.ServeBoot{MAC: h.mac}) // the script is served even without a leader
		}
		if d.Action == fleet.BootAgent {
			h.truth.bootBegins()
			h.nextAtOwnSpeed(5*time.Second, 30*time.Second, h.startAgent)
		}
	}
}

func (h *host) bootProfile(once *fleet.NextBoot) {
	result, err := h.propose(fleet.TakeBoot{MAC: h.mac, ID: once.ID, UUIDs: []string{h.uuid}})
	if err != nil {
		h.bootDisk()
		return
	}
	h.truth.bootBegins()
	h.enter(inProfile)
	if once.Profile != installer {
		if h.tenancy != nil {
			h.writeInRescue()
		}
		h.end(oneTimeBoot)
		return
	}
	// The installer is bound to no disk, so it needs consent to all that it was handed. It uses only the first.
	boot := result.(*fleet.Machine).LastBoot
	handed := slices.Clone(boot.Disks())
	for i, planned := range handed {
		d := h.disk(planned.Serial)
		if d == nil {
			h.end(boot.TaskID)
			return
		}
		handed[i].Contents = d.read()
	}
	d := h.disk(handed[0].Serial)
	h.judgeWrite(erasureOf(handed, installerImage))
	h.count(profileErased)
	d.beginInstall(h)
	h.next(time.Minute, 2*time.Minute, func() {
		d.fill(h.otherSystem())
		d.systemOf, h.phone = h, once.Token
		h.firstBoot = nil
		h.start()
	})
}

// asked tells the controller what the network has heard from a machine.
func (w *world) asked(mac string, since time.Time) (firmware, system bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := w.hostWith(mac)
	return !h.firmwareAsked.Before(since), !h.systemAsked.Before(since)
}

func (w *world) hostWith(mac string) *host {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.mac == mac })]
}

func (w *world) pressButton() {
	h := pick(w, w.hosts)
	w.say("somebody presses the power button of %s", h.name)
	h.startedBy = nil
	if h.stage == off {
		h.owed = nil
		h.start()
	} else if w.chance(50) {
		h.start()
	} else {
		h.stop()
	}
}
