package installcmd

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/types"
)

func allowLockoutFlag(cmd *cobra.Command, allow *bool) {
	cmd.Flags().BoolVar(allow, "allow-lockout", false, "install even if the OS will not boot, cloud-init will discard user data, or you could not log in")
}

const bareRootLockout = "the running OS is on a whole disk with no partition table or boot code, so the provider boots " +
	"it with its own kernel or bootloader, which will not start the new OS; set the server to boot directly from its disk " +
	"(Direct Disk at Linode) and then use --allow-lockout"

// withBareRoots returns a copy of the review with the one lockout that the node cannot find, because an inventory
// does not include boot code.
func (t *takeover) withBareRoots(review types.Review) types.Review {
	review.Machines = slices.Clone(review.Machines)
	for i := range review.Machines {
		row := &review.Machines[i]
		h := t.hosts[row.MachineID]
		if h == nil || !h.bareRoot || row.Problem != "" {
			continue
		}
		row.Lockout = append(row.Lockout, bareRootLockout)
		row.Warnings = append(row.Warnings, bareRootLockout)
		row.Notices = append(row.Notices, types.Notice{Level: types.NoticeDanger, Title: "You may be locked out", Text: bareRootLockout})
	}
	return review
}

// withLockoutsLeftOut returns a copy of the review in which each approval that the node would refuse is a problem.
func (r *reviewFlags) withLockoutsLeftOut(review types.Review) types.Review {
	if r.allowLockout {
		return review
	}
	review.Machines = slices.Clone(review.Machines)
	for i := range review.Machines {
		row := &review.Machines[i]
		reasons := row.WillFail
		if r.ssh != nil {
			reasons = row.Lockout
		}
		if row.Problem != "" || len(reasons) == 0 {
			continue
		}
		row.Problem = types.LockoutProblem(reasons)
		row.PlanHash = ""
		isRepeated := func(warning string) bool { return slices.Contains(reasons, warning) }
		row.Warnings = slices.DeleteFunc(slices.Clone(row.Warnings), isRepeated)
		review.Warnings = slices.DeleteFunc(slices.Clone(review.Warnings), isRepeated)
	}
	return review
}
