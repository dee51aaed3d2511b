package operators

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// These moves are what happens to disks behind LPMOS's back.

func (w *world) changeDisks() {
	h := pick(w, w.hosts)
	if h.letsIn() {
		pick(w, []func(){h.addDisk, h.fillDisk, h.loseDisk, h.moveDisks, h.growSet, h.growSet, h.spoilDisk})()
	}
}

// letsIn reports whether somebody can get at the disks now. A machine in the agent is restarted for that.
func (h *host) letsIn() bool {
	if h.isOffToInstaller() || h.tenancy != nil { // a pool has its own moves, which keep track of holders' data
		return false
	}
	if h.stage == inAgent {
		h.say("somebody restarts %s to work on its disks", h.name)
		h.startedBy = nil
		h.start()
	}
	return h.stage == off || h.stage == inFirmware || h.stage == inSystem
}

// isOffToInstaller reports whether the agent has had its last look at the disks before an approved installer.
// Nothing of LPMOS runs on the machine between the two, so no change could be noticed.
func (h *host) isOffToInstaller() bool {
	return slices.ContainsFunc(h.consents, func(c *consent) bool {
		return c.lasts() && c.erases.image == installerImage && h.agent.reported.After(c.at)
	})
}

func (h *host) putIn(d *disk) {
	delete(d.dataSeen, h) // nobody has told LPMOS that it is back
	h.disks = slices.Insert(h.disks, h.random.IntN(len(h.disks)+1), d)
	h.say("somebody puts %s into %s", d, h.name)
}

// takeOut leaves a new disk in place of the last.
func (h *host) takeOut(d *disk) {
	h.disks = slices.DeleteFunc(h.disks, func(other *disk) bool { return other == d })
	h.say("%s loses %s", h.name, d)
	if len(h.disks) == 0 {
		h.putIn(h.newDisk(480))
	}
}

func (h *host) addDisk() {
	d := h.newDisk(pick(h.world, []uint64{240, 480, 960}))
	if h.chance(60) {
		d.fill(h.ownersData())
	}
	h.putIn(d)
}

func (h *host) fillDisk() {
	d := pick(h.world, h.disks)
	d.fill(h.ownersData())
	h.say("the owner of %s formats and fills %s", h.name, d)
}

// loseDisk has a disk die. It may be replaced.
func (h *host) loseDisk() {
	d := pick(h.world, h.disks)
	h.takeOut(d)
	if h.chance(40) {
		h.putIn(h.newDisk(d.sizeBytes / 1e9))
	}
}

// moveDisks takes a disk to another machine or another bay, mostly with the rest of its set.
func (h *host) moveDisks() {
	to, first := pick(h.world, h.hosts), pick(h.world, h.disks)
	if !to.letsIn() {
		return
	}
	wholeSet := first.set != nil && h.chance(70)
	for _, d := range slices.Clone(h.disks) {
		isMoved := d == first || (wholeSet && d.set == first.set)
		if isMoved && !d.isVolume {
			h.takeOut(d)
			to.putIn(d)
		}
	}
}

// growSet is vgextend or mdadm --add, with a whole disk or a partition.
func (h *host) growSet() {
	i := slices.IndexFunc(h.disks, func(d *disk) bool { return d.set != nil && d.set.kind != "" })
	if i < 0 {
		return
	}
	set, d := h.disks[i].set, h.newDisk(960)
	c := wire.Contents{Signatures: []string{set.kind}}
	if h.chance(50) {
		c = wire.Contents{Table: "gpt", Partitions: partitions()}
		c.Partitions[0].Filesystem, c.Partitions[0].Label = set.kind, "primary"
	}
	if set.kind == "md" && h.chance(30) {
		d.holding = holding{contents: c, set: set, spare: true}
	} else {
		set.add(d, c)
	}
	d.byHand = true
	h.putIn(d)
}

// spoilDisk makes a disk unreadable, or lets the one recover that is.
func (h *host) spoilDisk() {
	d := pick(h.world, h.disks)
	i := slices.IndexFunc(h.disks, func(d *disk) bool { return d.unreadable })
	if i >= 0 {
		d = h.disks[i]
	}
	d.unreadable = !d.unreadable
	h.say("%s now has %s", h.name, d)
}

func (w *world) replaceSystem() {
	h := pick(w, w.hosts)
	switch h.stage {
	case off:
		h.disks[0] = w.newDisk(480)
		if w.chance(50) {
			h.disks[0].fill(w.otherSystem())
		}
		w.say("somebody swaps the first disk of %s for %s", h.name, h.disks[0])
	case inSystem:
		h.disks[0].fill(w.otherSystem())
		w.say("somebody installs another system on %s: %s", h.name, h.disks[0])
	}
}
