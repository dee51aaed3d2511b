package api

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// findLockouts returns the reasons why the owner of a machine that came in without PXE might not get into the new
// OS. Each is also one of the row's warnings.
func (row *draftRow) findLockouts(c firstBootCheck) []string {
	m, plan := row.machine, row.task.Plan
	if plan == nil || !plan.Installs() || m.Inventory == nil || m.Inventory.Uplink == nil {
		return nil
	}
	var own []string
	if c.hasKeys && !c.mayGiveLogin && c.takesKeys && c.overrides.DropsKeys() {
		own = append(own, "the user data prevents the SSH keys from being installed and sets no other key or password")
	}
	if ports := plan.FirstBoot.SSHPorts; len(ports) > 0 && plan.FirstBoot.Ignition == nil && c.overrides.RestrictsVendorData() {
		own = append(own, fmt.Sprintf("the user data restricts vendor_data, so sshd would not listen on port %d; remove that setting", ports[0]))
	}
	if c.lacksLogin() {
		row.warnings = slices.DeleteFunc(row.warnings, func(warning types.Notice) bool { return warning.Text == noLogin })
		own = append(own, noLogin+"; specify --ssh-keys, for example ~/.ssh/id_ed25519.pub")
	}
	row.warnings = append(row.warnings, view.Notices(types.NoticeDanger, "You may be locked out", own...)...)
	return slices.Concat(finding.Lockouts(plan), finding.Concerns(plan), own)
}

// findIgnoredKeys is for a request that has SSH keys of its own, so its sender expects to log in with them. Keys from
// a preset or an earlier install say nothing about this image.
func (s *Server) findIgnoredKeys(d *batchDraft) {
	lacksLogin := map[string]bool{} // by digest
	for _, row := range d.rows {
		if s.cfg.ImageLacksLogin == nil || row.err != nil || !row.ignoresKeys(d.state) {
			continue
		}
		image := row.task.Plan.Image
		if _, isKnown := lacksLogin[image.Digest]; !isKnown {
			lacksLogin[image.Digest] = s.cfg.ImageLacksLogin(image.Digest)
		}
		if lacksLogin[image.Digest] {
			reason := "image " + image.Name + " cannot install the SSH keys, and has no password or authorized key of its own; " +
				"use an image whose cloud-init reads NoCloud, such as the distribution's cloud image"
			row.lockouts = append(row.lockouts, reason)
			row.warnings = append(row.warnings, view.Notices(types.NoticeDanger, "You may be locked out", reason)...)
		}
	}
}

// ignoresKeys reports whether a machine that came in without PXE gets a Linux in which nothing installs SSH keys.
func (row *draftRow) ignoresKeys(st *fleet.State) bool {
	m, plan := row.machine, row.task.Plan
	if plan == nil || !plan.Installs() || m.Inventory == nil || m.Inventory.Uplink == nil {
		return false
	}
	system := st.Image(plan.Image.Name).System()
	return system == wire.ConfigNone || (system == wire.ConfigCloudInit && plan.Layout.NoSeed)
}

// refuseLockouts leaves out the machines that an install over SSH would make unreachable. A client of any release
// says that it comes over SSH only when it creates the batch, so this is not part of the review.
func (d *batchDraft) refuseLockouts() {
	for _, row := range d.rows {
		if row.err == nil && len(row.lockouts) > 0 {
			row.err = errors.New(types.LockoutProblem(row.lockouts))
		}
	}
}
