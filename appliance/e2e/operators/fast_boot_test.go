package operators

import (
	"context"
	"net/netip"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// fastBoot starts the new system without the firmware, unless its kernel hangs.
func (h *host) fastBoot(task string) {
	h.boot++
	h.count(fastBooted)
	h.enter(inKexec)
	h.reset = nil
	if h.resetShown {
		h.reset = &consent{subject: task, at: time.Now(), until: time.Now().Add(31 * time.Minute), shutdown: true}
	}
	h.slow = h.chance(45)
	if h.chance(25) {
		h.phone = "" // its report does not get through
	}
	if h.chance(40) {
		h.bootDisk()
	}
}

// comeUpLate has a slow system report at the worst moment: its time is up, and LPMOS turns to its BMC.
// With a fixed address it uses no DHCP, and its report is the only sign of life.
func (h *host) comeUpLate() {
	if h.stage != inKexec || !h.slow || h.phone == "" || !h.allowsReset() {
		return
	}
	h.count(cameUpLate)
	if h.chance(30) || h.leader().lost.Load() {
		h.comeUp()
		return
	}
	h.enter(inSystem)
	h.reportUp()
}

// resets reports whether a review has said that a machine is restarted if it stays silent.
func resets(notes ...string) bool {
	return strings.Contains(strings.Join(notes, "\n"), "hard reset once through its BMC")
}

// allowsReset reports whether the machine may lose its power for having been silent. LPMOS cannot tell a
// hang from the self-test after somebody has pressed the button.
func (h *host) allowsReset() bool {
	seemsToHang := h.stage == inKexec || h.stage == inFirmware
	return seemsToHang && h.reset.allowsShutdown() && time.Since(h.reset.at) >= planning.FastBootSilence
}

// watchFastBoots is the node's part in it. Only DHCP and reports show that a system runs.
func (w *world) watchFastBoots(ctx context.Context, n *node) {
	watcher := presence.FastBootWatcher{
		Cluster: n, Quorum: func() bool { return !n.lost.Load() }, Networks: func() []presence.Network { return nil },
		Contact: w.contact.LastContact, Asked: w.asked,
		Reach: func(context.Context, netip.Addr) (asked, answered bool) { return true, false },
	}
	w.controllers.Go(func() { _ = watcher.Run(ctx) })
}
