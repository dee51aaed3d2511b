package operators

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// What a running OS does to its disks, and the invariant for approving them with any contents.

const (
	partitionAdded   milestone = "an OS added a partition"
	spareFormatted   milestone = "an OS formatted a spare disk"
	erasedByIdentity milestone = "a changed disk was written, because it was approved with any contents"
	commandRepeated  milestone = "a reinstall was typed a second time"
	installLost      milestone = "a restore lost an install"
	lostInstallKept  milestone = "an install that a restore had lost stopped a reinstall with any contents"
	shownAsUnseen    milestone = "a review showed a disk as not seen since the install"
)

const addedLabel = "added"

func TestRandomRestores(t *testing.T) { playRestores(t, sequencesOf(t, usual/10)) }

func playRestores(t *testing.T, sequences int) {
	playAll(t, sequences, usual/10, (*world).reinstallAcrossRestores, map[milestone]int{
		commandRepeated: 50, installLost: 50, lostInstallKept: 10, erasedByIdentity: 10})
}

func (w *world) reinstallAcrossRestores() {
	w.newRoll(3)
	w.backUp()
	request := types.BatchRequest{Reinstall: true, Restart: true}
	reinstall := func() {
		request.Machines = []string{pick(w, w.hosts).record().ID}
		w.look(anna)
		w.typeBatch(anna, request)
		if w.chance(50) {
			w.wait(w.pauseInRollout())
			w.count(commandRepeated)
			w.typeBatch(anna, request)
		}
	}
	for step := 0; step < 12 && w.failure == ""; step++ {
		pick(w, []func(){reinstall, reinstall, reinstall, reinstall, w.restore, w.restore, w.useDisks})()
		w.wait(w.between(2*time.Minute, 10*time.Minute))
		for _, h := range w.hosts {
			var task *fleet.Task
			w.leader().View(func(s *fleet.State) { task = s.OpenTask(s.MachineByMAC(h.mac)) })
			if task != nil && task.Status == wire.StatusNeedsReview && h.lostInstall != "" && h.byIdentity[task.ID] != "" {
				w.count(lostInstallKept)
			}
		}
	}
}

// noteLostInstall is called when a backup is restored.
func (h *host) noteLostInstall(b *backup) {
	h.lostInstall = ""
	if h.installedAt.After(b.at) {
		h.lostInstall = h.lastInstall
		h.count(installLost)
	}
}

func (w *world) useDisks() {
	for _, h := range w.hosts {
		if h.stage == inSystem && !h.isOffToInstaller() && w.chance(50) {
			pick(w, []func(){h.addPartition, h.formatSpareDisks})()
		}
	}
}

func (h *host) addPartition() {
	i := slices.IndexFunc(h.disks, (*disk).boots)
	if i < 0 {
		return
	}
	d := h.disks[i]
	number := len(d.contents.Partitions) + 1
	added := wire.Partition{Number: number, StartBytes: uint64(number) << 32, SizeBytes: 1 << 30, Type: "Linux",
		Filesystem: "xfs", Label: h.newID(addedLabel)}
	d.contents.Partitions = append(slices.Clone(d.contents.Partitions), added)
	h.say("the OS of %s adds a partition to %s", h.name, d)
	h.count(partitionAdded)
}

func (h *host) formatSpareDisks() {
	for _, d := range h.disks {
		if d.read().Blank() {
			d.fill(h.ownersData())
			h.say("the OS of %s formats %s", h.name, d)
			h.count(spareFormatted)
		}
	}
}

func addedPartitions(c wire.Contents) (text string) {
	for _, p := range c.Partitions {
		if strings.HasPrefix(p.Label, addedLabel) {
			text += " and " + p.Label
		}
	}
	return text
}

func (w *world) wantsAnyContents(p person) bool { return !p.script && w.chance(40) }

func chooseAnyContents(rows map[string]shown, chosen bool) {
	for id, s := range rows {
		s.anyContents = chosen && s.start != nil && s.start.InAdvance
		rows[id] = s
	}
}

func (h *host) noteAnyContents(c consent) {
	if h.byIdentity == nil {
		h.byIdentity = map[string]string{}
	}
	if c.anyContents {
		h.byIdentity[c.subject] += c.erases.identities
	}
}

// consentByIdentity returns the consent to write these very disks with any contents, or nil.
func (h *host) consentByIdentity(write erasure) *consent {
	var last *consent
	approvers := map[person]bool{}
	for _, c := range h.consents {
		isSamePlan := c.erases.identities == write.identities && c.erases.image == write.image
		lostInstall := "the install of " + h.lostInstall
		isSurprise := h.lostInstall != "" && strings.Contains(write.disks, lostInstall) && !strings.Contains(c.erases.disks, lostInstall)
		if c.anyContents && isSamePlan && !isSurprise {
			approvers[c.by] = true
			last = c
		}
	}
	if !last.lasts() || (h.twoPeople && len(approvers) < 2) {
		return nil
	}
	h.count(erasedByIdentity)
	return last
}

func (h *host) judgeBlankDisks(row types.ReviewRow) {
	if h.unseenSince == "" {
		return
	}
	install := h.record().Installed
	isLost := install == nil || install.TaskID != h.unseenSince // a restored backup does not know of the install
	isInAdvance := row.Start != nil && row.Start.InAdvance
	if isLost && (h.lostInstall == "" || !isInAdvance) {
		return
	}
	for _, d := range row.DiskContents {
		if d.Text == "blank" {
			h.fail("law 17: the review calls %s of %s blank, but no agent has seen it since the install", d.Serial, h.name)
		}
		if d.Unseen {
			h.count(shownAsUnseen)
		}
	}
}
