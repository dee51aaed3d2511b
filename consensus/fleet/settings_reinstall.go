package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// InstalledWith returns how the machine's system was installed, if that is known. The task says so
// for as long as it exists, so that large user data is not stored a second time. A spare has the settings of the
// machine that it replaced.
func (s *State) InstalledWith(m *Machine) (Spec, bool) {
	if m.Inherited != nil && m.Inherited.Spec != nil {
		return *m.Inherited.Spec, true
	}
	if m.KeptSpec != nil && (m.Installed != nil || m.KeptSpec.Profile != "") {
		return *m.KeptSpec, true
	}
	if m.Installed == nil {
		return Spec{}, false
	}
	t := s.Task(m.Installed.TaskID)
	if t == nil || s.isOfEndedAllocation(t) {
		return Spec{}, false
	}
	return t.Spec.saved(), true
}

// saved returns the spec without the confirmations that held only for its own task.
func (sp Spec) saved() Spec {
	sp.AllowUnencrypted = false
	sp.SkipClear = false
	return sp
}

// keepSpec leaves the settings of a task that is being deleted with the machine that it installed.
func (s *State) keepSpec(t *Task) {
	old := s.machines[t.MachineID]
	if s.level < LevelConsent || old == nil || old.Installed == nil || old.Installed.TaskID != t.ID {
		return
	}
	if s.isOfEndedAllocation(t) {
		return
	}
	m := *old
	m.KeptSpec = s.specToKeep(t)
	s.putMachine(&m, EventMachine)
}

func (s *State) specToKeep(t *Task) *Spec {
	kept := &Spec{Settings: t.Spec.saved().Settings, Preset: t.Spec.Preset, Overrides: t.Spec.Overrides}
	s.shared.spec(kept)
	return kept
}

// spec interns the large texts of a spec that no reader has seen yet. It may be nil.
func (s *shared) spec(sp *Spec) {
	if sp == nil {
		return
	}
	sp.UserData, sp.NetworkConfig = s.word(sp.UserData), s.word(sp.NetworkConfig)
	sp.SSHKeys = slices.Clone(sp.SSHKeys)
	for i, key := range sp.SSHKeys {
		sp.SSHKeys[i] = s.word(key)
	}
}

// ownSpec is what a reinstall gives the machine: the preset that is asked for, or that its record names, or else
// what it was installed with.
func (s *State) ownSpec(m *Machine, asked string) (Spec, error) {
	was, known := s.InstalledWith(m)
	if asked == "" && m.Preset == "" {
		if !known {
			return Spec{}, refuse(Conflict, "machine %s has no recorded install settings; use lpmos install, or assign a preset: lpmos machine set %[1]s --preset NAME", m.Name)
		}
		was.EraseOthers = "" // the other disks have been put to use since
		return Spec{Settings: was.Settings, Preset: was.Preset}, nil
	}
	p := s.presets[cmp.Or(asked, m.Preset)]
	if p == nil && asked != "" {
		return Spec{}, refuse(Conflict, "preset %.70s no longer exists; review machine %s again", asked, m.Name)
	}
	if p == nil {
		return Spec{}, refuse(Conflict, "machine %s uses preset %s, which does not exist; add the preset, or assign another: lpmos machine set %[1]s --preset NAME", m.Name, m.Preset)
	}
	fallback := Settings{Image: was.Image, Profile: was.Profile, AlsoDisks: was.AlsoDisks, SSHKeys: cmp.Or(s.DefaultPreset(), p).SSHKeys}
	spec := Spec{Settings: p.Over(fallback), Preset: p.Name}
	spec.Image = s.keepPreparedCopy(m, spec.Image)
	return spec, nil
}

// keepPreparedCopy returns the machine's image if that is a prepared copy of a preset's image, which may lack the
// machine's drivers. Otherwise it returns the preset's image.
func (s *State) keepPreparedCopy(m *Machine, image string) string {
	if s.level < LevelObserved {
		return image
	}
	var used string
	task := s.Task(m.TaskID)
	switch {
	case m.Installed != nil:
		used = m.Installed.Image
	case m.Inherited != nil && m.Inherited.Spec != nil:
		used = m.Inherited.Spec.Image
	case task != nil: // a failed reinstall leaves no installed OS
		used = task.Spec.Image
	}
	if s.images[used] != nil && settings.IsCopyOf(used, image) {
		return used
	}
	return image
}

// ReinstallSettings are those of ownSpec with the machine's own disk. They are empty if there are none.
func (s *State) ReinstallSettings(m *Machine) Settings {
	spec, _ := s.ownSpec(m, "")
	spec.Disk = cmp.Or(m.Disk, spec.Disk)
	return spec.Settings
}

// ownOrDefaultSpec is ownSpec, but gives a machine without settings of its own the default preset, if there is one.
func (s *State) ownOrDefaultSpec(m *Machine, asked string) (Spec, error) {
	_, known := s.InstalledWith(m)
	if known || asked != "" || m.Preset != "" {
		return s.ownSpec(m, asked)
	}
	var spec Spec
	preset := s.DefaultPreset()
	if preset != nil {
		spec = Spec{Settings: preset.Settings, Preset: preset.Name}
	}
	if m.Installed != nil {
		own := Settings{Image: m.Installed.Image}
		if m.Installed.Profile != "" {
			own = Settings{Profile: m.Installed.Profile}
		}
		spec.Settings = own.Over(spec.Settings)
		spec.EraseOthers = "" // the preset was not chosen for this machine, whose other disks are in use
	}
	return spec, nil
}

// OwnSettings are what a batch with InstallNew starts from for the machine. They are empty if there are none.
func (s *State) OwnSettings(m *Machine) Settings { return s.OwnSpec(m, "").Settings }

// OwnSpec is OwnSettings for a batch that may name a preset.
func (s *State) OwnSpec(m *Machine, preset string) Spec {
	spec, _ := s.ownOrDefaultSpec(m, preset)
	return spec
}

// HasOwnSettings reports whether an install of the machine starts from anything but the default preset.
func (s *State) HasOwnSettings(m *Machine) bool {
	_, hasSaved := s.InstalledWith(m)
	return hasSaved || m.Installed != nil || m.Preset != ""
}

// reinstalls reports whether the batch may erase only the machine's old OS. A spare has none, so it gets an ordinary
// install with the inherited settings.
func (b CreateBatch) reinstalls(m *Machine) bool {
	return b.Reinstall && m.Inherited == nil && (!b.InstallNew || m.Installed != nil)
}

// SpecFor returns what a new task of the batch would install on the machine.
func (s *State) SpecFor(b CreateBatch, m *Machine) (Spec, error) {
	if b.Settings.OnlyErases() {
		return SpecOf(b.Settings), nil
	}
	if !b.Reinstall {
		spec := SpecOf(b.Settings)
		spec.Preset, spec.Disk = b.Preset, cmp.Or(m.Disk, spec.Disk)
		return spec, nil
	}
	if s.level < LevelPlans {
		b.Preset, b.Without = "", nil
	}
	ownSpec := s.ownSpec
	if b.InstallNew {
		ownSpec = s.ownOrDefaultSpec
	}
	base, err := ownSpec(m, b.Preset)
	if err != nil {
		return Spec{}, err
	}
	base.OldData = "" // only this request can have data erased
	spec := SpecOf(b.Settings.Over(base.Without(b.Without)))
	if b.Preset != "" { // the batch has that preset's image in its own settings
		spec.Image = s.keepPreparedCopy(m, spec.Image)
	}
	if s.level >= LevelPlans && b.reinstalls(m) {
		spec.Reinstall = b.reinstall()
		spec.Reinstall.AnyOS = b.InstallNew && s.level >= LevelHosts
	}
	if len(spec.Data) > 0 || m.ForPlanner().HoldsDataSets() {
		spec.OldData = cmp.Or(spec.OldData, KeepData)
	}
	spec.Preset, spec.Disk = base.Preset, cmp.Or(m.Disk, spec.Disk)
	if spec.Profile != "" {
		return spec, s.CheckInstaller(spec.Profile)
	}
	if b.InstallNew && spec.Image == "" {
		return Spec{}, refuse(Conflict, "machine %s has no image yet; choose one", m.Name)
	}
	if s.images[spec.Image] == nil {
		return Spec{}, refuse(Conflict, "machine %s requires image %s, which was not found; import it, or choose another with --image", m.Name, cmp.Or(spec.Image, "(not specified)"))
	}
	return spec, nil
}

func (b CreateBatch) reinstall() *planning.Reinstall {
	asked := &planning.Reinstall{Disk: b.Settings.Disk}
	for _, entry := range b.Settings.Data {
		asked.DataDisks = append(asked.DataDisks, entry.Disks)
	}
	return asked
}

// takeOver returns a waiting task as the batch would have it. A reinstall holds it to its own limits, and refuses
// one that asks to erase more.
func (s *State) takeOver(b CreateBatch, m *Machine, t *Task) (*Task, error) {
	if !b.reinstalls(m) {
		return t, nil
	}
	mustKeep := b.Settings.OldData != EraseData
	keeps := t.Spec.OldData == KeepData || t.Spec.Reinstall != nil && t.Spec.OldData == ""
	if s.level >= LevelDefaults {
		keeps = t.Spec.OldData != EraseData
	}
	if mustKeep && !keeps && m.ForPlanner().HoldsDataSets() {
		return nil, refuse(Conflict, "machine %s already has open task %s, which does not keep its data disks; cancel it first", m.Name, t.ID)
	}
	if s.level < LevelPlans {
		return t, nil
	}
	own, _ := s.SpecFor(b, m) // the task has settings, so the machine needs none
	erasesMore := mustKeep && t.Spec.OldData == EraseData || t.Spec.EraseOthers != "" && cmp.Or(b.Settings.EraseOthers, own.EraseOthers) == ""
	if erasesMore || t.FirstApproval != nil { // an approved plan would stay as it is
		return nil, refuse(Conflict, "machine %s already has open task %s, which may erase more than this reinstall; approve or cancel that task", m.Name, t.ID)
	}
	t = t.clone()
	t.Spec.Reinstall, t.Spec.OldData = b.reinstall(), cmp.Or(t.Spec.OldData, b.Settings.OldData)
	return t, nil
}

// checkShown refuses settings other than those that were reviewed, also where there is no plan yet.
func (p BatchPlan) checkShown(m *Machine, spec Spec) error {
	if p.SettingsHash == "" || p.SettingsHash == spec.Hash() {
		return nil
	}
	return refuse(Precondition, "the settings for machine %s have changed since the review; review it again", m.Name)
}

// checkReinstall is the check of room and settings for a batch whose machines each have their own.
func (s *State) checkReinstall(entries []*batchEntry, added int) error {
	var largest Spec
	for _, e := range entries {
		if e.err == nil && e.task.Spec.size() > largest.size() {
			largest = e.task.Spec
		}
	}
	_, err := s.CheckRoom(added, largest)
	return err
}

// settingsAtLevel drops what the nodes of a lower level do not read.
func (b CreateBatch) settingsAtLevel(level int) CreateBatch {
	if level < LevelHistory {
		b.Settings.Profile, b.Settings.AlsoDisks = "", nil
	}
	if level < LevelDefaults {
		b.Settings.SkipClear = false
	}
	if level < LevelVerified {
		b.Settings.AllowUnencrypted = false
	}
	if level < LevelHosts {
		b.InstallNew = false
	}
	if level < LevelPlans {
		b.Roll = nil
	}
	if level >= LevelConsent {
		return b
	}
	b.Preset, b.Reinstall, b.Plans = "", false, slices.Clone(b.Plans)
	b.Settings = settingsAtLevel(b.Settings, level)
	for i := range b.Plans {
		b.Plans[i].SettingsHash = ""
	}
	return b
}
