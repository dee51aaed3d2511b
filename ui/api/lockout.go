package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// An install that is known to fail is not approved unless the request sets allow_lockout. This is decided before the
// log and only when someone approves, so an unapproved task can always be created and an existing approval stays valid.

const lockoutTitle = "You may be locked out"

// knownFailures are the reasons why one install is known to fail. Each one names its fix.
type knownFailures struct {
	boot     []string // the plan's findings, which have their own notices
	settings string   // that would have no effect
	userData string   // may quote the user data
	login    string

	fields []string // the settings that repair them
}

func (f knownFailures) reasons() []string {
	return slices.DeleteFunc(slices.Concat(f.boot, []string{f.settings, f.userData, f.login}), func(reason string) bool { return reason == "" })
}

// consequences completes "install anyway, although …".
func (f knownFailures) consequences() (all []string) {
	add := func(applies bool, text string) {
		if applies {
			all = append(all, text)
		}
	}
	add(len(f.boot) > 0, "the OS may not boot or have a network")
	add(f.settings != "", "some settings will have no effect")
	add(f.userData != "", "user data will be discarded")
	add(f.login != "", "nobody will be able to log in")
	return all
}

// forViewers words the reasons for a place that viewers read, who may not see user data.
func (f knownFailures) forViewers() []string {
	if f.userData != "" {
		f.userData = "the OS would discard user data; correct it, or set the value that its template needs (the install review has the details)"
	}
	return f.reasons()
}

// amend adds the reasons that have no notice yet. It replaces the warning of a login that may be missing, if it is
// known to be.
func (f knownFailures) amend(warnings []types.Notice) []types.Notice {
	if f.settings != "" {
		warnings = append(warnings, view.Notices(types.NoticeDanger, "Settings would have no effect", f.settings)...)
	}
	if f.login == "" {
		return warnings
	}
	warnings = slices.DeleteFunc(warnings, func(n types.Notice) bool { return n.Text == noLogin })
	return append(warnings, view.Notices(types.NoticeDanger, lockoutTitle, f.login)...)
}

// failureCheck finds known failures. It reads each image at most once, and is not safe for concurrent use.
type failureCheck struct {
	imageLacksLogin func(digest string) bool
	lacksLogin      map[string]bool // by digest
	usesNetplan     func(image string) bool
}

func (s *Server) newFailureCheck() failureCheck {
	return failureCheck{imageLacksLogin: s.cfg.ImageLacksLogin, lacksLogin: map[string]bool{}, usesNetplan: s.usesNetplan}
}

// find checks a plan, which may be nil. files must be the result of withPlan. Call it outside Cluster.View.
func (c failureCheck) find(plan *wire.Plan, files firstBootCheck) (f knownFailures) {
	if plan == nil || !plan.Installs() {
		return f
	}
	if files.isInstaller {
		return installerFailures(plan)
	}
	f.boot = finding.Concerns(plan)
	for _, found := range plan.Findings {
		// The OS would boot, but without a disk or its network, or with a provider's first-boot data instead of the plan's.
		isDiskMissing := found.Kind == "disk_not_found"
		if isDiskMissing || found.Kind == "network_ignored" || finding.Includes(found, "config_drive_wins") {
			f.boot = append(f.boot, finding.Text(found))
		}
	}
	f.settings = c.whyIgnored(plan, files)
	if !plan.Layout.NoSeed {
		f.userData = files.discarded
	}
	if reason := whyNoLogin(plan, files); reason != "" && c.hasNoOwnLogin(plan.Image.Digest) {
		f.login = reason
	}
	f.fields = f.repairedBy(plan, files)
	return f
}

// installerFailures is find for a profile. The planner refuses whatever else is known to fail.
func installerFailures(plan *wire.Plan) (f knownFailures) {
	for _, found := range plan.Findings {
		if found.Kind == "installer_may_lack_login" {
			f.boot = append(f.boot, finding.Text(found))
		}
	}
	return f
}

// repairedBy names the setting that each reason advises changing.
func (f knownFailures) repairedBy(plan *wire.Plan, files firstBootCheck) (fields []string) {
	readsNothing := readsNoFirstBootData(plan, files.system)
	if len(f.boot) > 0 {
		fields = append(fields, "image")
	}
	if f.userData != "" {
		fields = append(fields, "user_data")
	}
	switch {
	case f.settings == "":
	case readsNothing || files.system == wire.ConfigTalosMetal:
		fields = append(fields, "image")
	default:
		fields = append(fields, "network")
	}
	switch {
	case f.login == "":
	case readsNothing:
		fields = append(fields, "image")
	case files.hasKeys:
		fields = append(fields, "user_data")
	default:
		fields = append(fields, "ssh_keys")
	}
	return fields
}

func (c failureCheck) hasNoOwnLogin(digest string) bool {
	lacks, isKnown := c.lacksLogin[digest]
	if !isKnown && c.imageLacksLogin != nil {
		lacks = c.imageLacksLogin(digest)
		c.lacksLogin[digest] = lacks
	}
	return lacks
}

// whyIgnored says why the user data or the network settings would have no effect, or returns "".
func (c failureCheck) whyIgnored(plan *wire.Plan, files firstBootCheck) string {
	readsNothing := readsNoFirstBootData(plan, files.system) || files.system == wire.ConfigTalosMetal
	lostNetwork := files.discardedNetwork(plan, c.usesNetplan)
	switch {
	case readsNothing && (files.userData != "" || files.hasNetwork):
		return "image " + plan.Image.Name + " cannot apply user data or network settings; " +
			"use an image that reads NoCloud, or leave them out (for a preset's, add --without user-data,network)"
	case lostNetwork != "":
		return "network configuration, " + lostNetwork
	}
	return ""
}

func readsNoFirstBootData(plan *wire.Plan, system wire.Configurer) bool {
	return system == wire.ConfigNone || (system == wire.ConfigCloudInit && plan.Layout.NoSeed)
}

// whyNoLogin says why the install adds no login to its image, or returns "" if it may add one.
func whyNoLogin(plan *wire.Plan, files firstBootCheck) string {
	image := "image " + plan.Image.Name
	switch {
	case readsNoFirstBootData(plan, files.system):
		return image + " cannot install the SSH keys or user data, and has no password or authorized key of its own; " +
			"use an image whose cloud-init reads NoCloud, such as the distribution's cloud image"
	case !files.takesKeys, files.mayGiveLogin, files.overrides.MayRunCommands():
		return ""
	case !files.hasKeys:
		return "no SSH key or password is set and " + image + " has none of its own, so you will not be able to log in; " +
			"add an SSH key, for example with --ssh-keys ~/.ssh/id_ed25519.pub"
	case files.overrides.DropsKeys():
		return "the user data prevents the SSH keys from being installed and sets no other key or password; " +
			"remove the setting that the user data warning names"
	}
	return ""
}

// findSessionLockouts returns the reasons why the way of the last SSH login would not lead to the new OS. They refuse
// only an install over SSH, because the session stays in the machine's record after it has ended.
func (row *draftRow) findSessionLockouts(files firstBootCheck) []string {
	plan := row.task.Plan
	if plan == nil {
		return nil
	}
	isKnownFailure := func(reason string) bool { return slices.Contains(row.failures.boot, reason) }
	reasons := slices.DeleteFunc(finding.Lockouts(plan), isKnownFailure)
	if ports := plan.FirstBoot.SSHPorts; len(ports) > 0 && plan.FirstBoot.Ignition == nil && files.overrides.RestrictsVendorData() {
		reason := fmt.Sprintf("the user data restricts vendor_data, so sshd would not listen on port %d; remove that setting", ports[0])
		row.warnings = append(row.warnings, view.Notices(types.NoticeDanger, lockoutTitle, reason)...)
		reasons = append(reasons, reason)
	}
	return reasons
}

// refuseLockouts leaves out the machines whose approved plans are known to fail. A plan without a hash only creates
// a task.
func (d *batchDraft) refuseLockouts(plans []fleet.BatchPlan, overSSH bool) {
	isApproved := map[string]bool{}
	for _, p := range plans {
		isApproved[p.MachineID] = p.PlanHash != ""
	}
	for _, row := range d.rows {
		reasons := row.failures.forViewers()
		if overSSH {
			reasons = slices.Concat(row.sessionLockouts, reasons)
		}
		if row.err == nil && isApproved[row.machine.ID] && len(reasons) > 0 {
			row.err = errors.New(types.LockoutProblem(reasons))
		}
	}
}

// refuseLockout returns an error if a single task's plan is known to fail. The machine and the plan may be nil.
func (s *Server) refuseLockout(ctx context.Context, m *fleet.Machine, sp fleet.Spec, plan *wire.Plan) error {
	reasons := s.newFailureCheck().find(plan, checkFirstBoot(sp, s.systemOf(sp)).withPlan(plan)).reasons()
	if m == nil || len(reasons) == 0 {
		return nil
	}
	if err := s.CheckUse(ctx, m.ID); err != nil { // the reasons may quote another holder's user data
		return err
	}
	return types.NewProblem(http.StatusConflict, "machine "+m.Name+": "+types.LockoutProblem(reasons))
}
