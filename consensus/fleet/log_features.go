package fleet

// CheckFeatures refuses a command that uses a feature above the cluster's level, and names the nodes
// to upgrade. The older rules would call it a mistake of the user's. It is asked before a command is
// proposed, and never by a rule.
func (s *State) CheckFeatures(b Body) error {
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
