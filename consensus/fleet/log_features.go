package fleet

import "slices"

// CheckFeatures refuses a command that uses a feature above the cluster's level, and names the nodes
// to upgrade. The older rules would call it a mistake of the user's. It is asked before a command is
// proposed, and never by a rule.
func (s *State) CheckFeatures(b Body) error {
	if batch, ok := b.(CreateBatch); ok && batch.NextBootLife != 0 {
		return s.CheckLevel(LevelHistory, "use --next-boot")
	}
	if network := settingsIn(b).Network; network != nil && (network.NoMTU || network.NoRoutes) {
		if err := s.CheckLevel(LevelHistory, "use none for the MTU or the routes"); err != nil {
			return err
		}
	}
	if put, ok := b.(PutProfile); ok && slices.ContainsFunc(put.Profile.variableNames(), isInstallVariable) {
		return s.CheckLevel(LevelHistory, "add a profile that takes the keys, user data or network of an install")
	}
	if set := settingsIn(b); set.Profile != "" || len(set.AlsoDisks) > 0 {
		if err := s.CheckLevel(LevelHistory, "boot a profile that erases disks, or install with one"); err != nil {
			return err
		}
	}
	if note, ok := b.(NoteBIOSChange); ok && note.Job != nil {
		return s.CheckLevel(LevelHistory, "reboot for a BIOS change")
	}
	if approval, ok := b.(ApprovePool); ok && s.takesBlankForNew(approval) {
		return s.CheckLevel(LevelHistory, "add a machine that was never erased to a pool")
	}
	return nil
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
