package api

import (
	"errors"
	"fmt"
	"slices"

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
	return append(finding.Lockouts(plan), own...)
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
