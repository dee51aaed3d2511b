package fleet

import (
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// CheckFeatures refuses a command that uses a feature above the cluster's level, and names the nodes
// to upgrade. The older rules would call it a mistake of the user's. It is asked before a command is
// proposed, and never by a rule.
func (s *State) CheckFeatures(b Body) error {
	switch b.(type) {
	case PutPreset, CreateBatch:
		if s.level < LevelRacks && len(s.Behind(LevelRacks)) > 0 {
			return refuse(Conflict, "to use presets and batches, first upgrade these nodes: %s", strings.Join(s.Behind(LevelRacks), ", "))
		}
	}
	if settingsIn(b).SkipClear {
		return s.CheckLevel(LevelDefaults, "use --skip-clear")
	}
	if hasUserDataOptions(b) {
		return s.CheckLevel(LevelObserved, "use --user-data-timeout or --ignore-user-data-errors")
	}
	if settingsIn(b).AllowUnencrypted { // higher levels come first, because each check returns
		return s.CheckLevel(LevelVerified, "use --allow-unencrypted")
	}
	if p, ok := b.(PutPolicy); ok && p.Power != nil && s.level < LevelRacks {
		return refuse(Conflict, "to change the power policy, first finish upgrading the nodes")
	}
	if p, ok := b.(PutProfile); ok && p.Profile.usesRecord() {
		return s.CheckLevel(LevelHosts, "use machine record variables in a boot profile")
	}
	if hasNetworkVariables(settingsIn(b)) { // an older node would not fill it in
		return s.CheckLevel(LevelHosts, "use variables in a network file")
	}
	if p, ok := b.(PutProfile); ok && p.Profile.Kind == ProfileProgram && p.Profile.Args != "" {
		return s.CheckLevel(LevelConsent, "pass --args to a boot program")
	}
	if batch, ok := b.(CreateBatch); ok && batch.Roll != nil {
		return s.CheckLevel(LevelPlans, "use rollouts")
	}
	if survey, ok := b.(SurveyMachine); ok && survey.Inventory.Host != nil {
		return s.CheckLevel(LevelHosts, "install over SSH") // the plan would not know the disks of the running OS
	}
	if givesHolderRole(b) {
		return s.CheckLevel(LevelPlans, "assign the holder role")
	}
	if liftsCap(b) {
		return s.CheckLevel(LevelPlans, "override the approval cap outside a batch")
	}
	set := settingsIn(b)
	if set.EraseCommand != "" {
		return s.CheckLevel(LevelPlans, "choose an erase command")
	}
	if set.EmptiesDisks() {
		return s.CheckLevel(LevelConsent, "erase disks")
	}
	if set.UsesStorage() {
		return s.CheckLevel(LevelConsent, "use a mirror or data disks")
	}
	if set.FastBoot {
		return s.CheckLevel(LevelConsent, "use fast boot")
	}
	if s.level >= LevelRacks {
		return nil
	}
	feature, behind := featureOfRacks(b), s.Behind(LevelRacks)
	if feature == "" || len(behind) == 0 {
		return nil
	}
	return refuse(Conflict, "to use %s, first upgrade these nodes: %s", feature, strings.Join(behind, ", "))
}

func hasUserDataOptions(b Body) bool {
	batch, _ := b.(CreateBatch)
	return batch.Roll != nil && (batch.Roll.UserDataTimeout != 0 || batch.Roll.IgnoreUserDataErrors)
}

func liftsCap(b Body) bool {
	switch b := b.(type) {
	case CreateTask:
		return b.Approve != nil && b.Approve.OverCap
	case AskBoot:
		return b.Approve != nil && b.Approve.OverCap
	case DecideTask:
		return b.OverCap
	}
	return false
}

// settingsIn returns the settings that a command has, if any.
func settingsIn(b Body) Settings {
	switch b := b.(type) {
	case CreateTask:
		return b.Spec.Settings
	case CreateBatch:
		return b.Settings
	case PutPreset:
		return b.Preset.Settings
	}
	return Settings{}
}

func featureOfRacks(b Body) string {
	switch b := b.(type) {
	case PutProfile:
		if b.Profile.Kind == ProfileLoader {
			return "custom bootloaders"
		}
		if b.Profile.check(LevelFirst) != nil && b.Profile.check(LevelRacks) == nil {
			return "this profile's templates and files"
		}
	case CreateTask:
		if name := b.Spec.Hostname; !plain.ValidHostname(name) && plain.ValidFQDN(name) {
			return "a fully qualified hostname"
		}
		disk := b.Spec.Disk
		if rule, _ := settings.ParseDiskRule(disk); rule != nil && len(rule.Conditions) > 0 || strings.HasPrefix(disk, "/dev/disk/by-path/") {
			return "a disk rule or disk path"
		}
	}
	return ""
}
