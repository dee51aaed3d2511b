package fleet

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/answers"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Installers are judged here, before the log and each time that they are used. So a stored profile is judged by
// this build's knowledge, and that can change without a level.

// planInstaller also refuses a plan whose profile the machine cannot boot, or whose templates lack a value.
func (k keeper) planInstaller(in planning.Input) (wire.Plan, error) {
	if static, isWanted := planner.WithRecordedAddress(in); isWanted {
		plan, err := k.planInstaller(static)
		if err == nil {
			return plan, nil
		}
	}
	s, p := k.before, k.before.Profile(in.Settings.Profile)
	m := k.machineOf(in)
	if m.BootsByVirtualMedia() || in.Advice.Relayed {
		return wire.Plan{}, refuse(Conflict, "profile %s requires a network boot, but machine %s is set to boot in another way; install an image instead", p.Name, m.Name)
	}
	if err := p.fits(m, s); err != nil {
		return wire.Plan{}, err
	}
	plan, err := k.makeOrKeep(in)
	// The agent erases only what a plan lists, so an approved plan can outlive its planner. An installer does not.
	served := in
	served.Settings = s.WithServedValues(in.Settings, in.Machine)
	if err == nil && in.Approved != nil && !planner.IsTrueOfInstaller(served, &plan) {
		in.Approved = nil
		plan, err = k.makeOrKeep(in)
	}
	if err != nil {
		return plan, err
	}
	return plan, s.checkValues(p, m, sampleValues().WithPlan(&plan), plan.Disks())
}

// withReadAnswers returns the input with the templates of its profile, if it has one, divided into those that the
// installer reads and the others.
func (k keeper) withReadAnswers(in planning.Input) planning.Input {
	if in.Profile == nil {
		return in
	}
	stored := k.before.profiles[in.Profile.Name]
	read := stored.AsRead(valuesInNames(in))
	divided := *in.Profile
	divided.Templates = read.texts()
	divided.Reports = read.Reports()
	for _, a := range stored.Answers {
		if !slices.ContainsFunc(read.Answers, func(other AnswerFile) bool { return other.Name == a.Name }) {
			divided.Unread = append(divided.Unread, a.Text)
			divided.UnreadNames = append(divided.UnreadNames, a.Name)
		}
	}
	in.Profile = &divided
	return in
}

// valuesInNames returns the variables by which a template may choose one of several answer files.
func valuesInNames(in planning.Input) map[string]string {
	m := in.Machine
	if m == nil {
		return nil
	}
	values := map[string]string{"name": cmp.Or(in.Hostname, m.Name), "serial": m.Serial, "uuid": m.UUID}
	for key, value := range m.Labels {
		values["label:"+key] = value
	}
	return values
}

// AsRead returns a copy of the profile with only the answer files that its installer reads, and without the lines
// that are comments. The values are as in answers.Boot.
func (p *Profile) AsRead(values map[string]string) *Profile {
	boot := answers.Boot{Start: p.Args + "\n" + p.Script, Values: values}
	for _, f := range p.Initrds {
		if strings.HasSuffix(f.Name, ".iso") {
			boot.ISOs = append(boot.ISOs, f.Name)
		}
	}
	files := make([]answers.File, len(p.Answers))
	for i, a := range p.Answers {
		files[i] = answers.File(a)
	}
	names := boot.Read(files)

	read := *p
	read.Script = answers.WithoutCommentLines(p.Script)
	read.Answers = nil
	for _, a := range p.Answers {
		if slices.Contains(names, a.Name) {
			read.Answers = append(read.Answers, AnswerFile{Name: a.Name, Text: answers.WithoutCommentLines(a.Text)})
		}
	}
	return &read
}

// CheckSettings refuses settings that no machine could be installed with. img is nil if they name a profile.
func (s *State) CheckSettings(set Settings, img *Image) error {
	in := s.planInput(nil, SpecOf(set), img)
	in.Settings.Names = set.Names // a spec has one machine's hostname instead
	return planner.CheckSettings(keeper{before: s}.withReadAnswers(in))
}
