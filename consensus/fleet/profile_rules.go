package fleet

import (
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// PutProfile creates or replaces a profile. The result is a *Profile.
type PutProfile struct{ Profile Profile }

// DeleteProfile deletes a profile that no machine is due to boot.
type DeleteProfile struct{ Name string }

func (b PutProfile) apply(s *State, c Command) (any, error) {
	p := b.Profile
	if s.level < LevelRacks {
		if p.Kind == ProfileLoader { // older nodes refuse it, too
			return nil, refuse(Conflict, "not all nodes support custom bootloaders yet; upgrade them first")
		}
		p = p.withoutSigners()
	}
	if s.level < LevelEvidence {
		p.Arch = ""
	}
	if err := p.check(s.level); err != nil {
		return nil, err
	}
	switch old := s.profiles[p.Name]; {
	case old == nil && len(s.profiles) >= maxProfiles:
		return nil, refuse(Conflict, "the limit of %d profiles has been reached; remove one", maxProfiles)
	case old != nil && s.level >= LevelRacks && (old.Kind == ProfileLoader) != (p.Kind == ProfileLoader):
		return nil, refuse(Conflict, "a profile %s of kind %s already exists; remove it first: lpmos profile remove %s", p.Name, old.Kind, p.Name)
	}
	if err := s.unused(p.Name, c.At); err != nil {
		return nil, err
	}
	if p.Erases {
		if err := s.notBootedEveryTime(p.Name); err != nil {
			return nil, err
		}
	}
	p.By, p.CreatedAt, p.Digest = c.by(p.By), c.At, ""
	p.Digest = p.sum()
	s.profiles[p.Name] = &p
	s.events = append(s.events, Event{Type: EventProfile, Name: p.Name, Profile: &p})
	s.record(c, audit.Record{By: p.By, Image: p.Digest}, audit.Fact{Kind: "profile.created", Args: audit.Args{"profile": p.Name, "erases": p.Erases}})
	return &p, nil
}

func (b DeleteProfile) apply(s *State, c Command) (any, error) {
	p := s.profiles[b.Name]
	switch {
	case builtin(b.Name) != nil:
		return nil, refuse(Conflict, "profile %s is built in and cannot be removed", b.Name)
	case p == nil:
		return nil, refuse(NotFound, "profile %s not found", b.Name)
	}
	if err := s.unused(b.Name, c.At); err != nil {
		return nil, err
	}
	if err := s.notBootedEveryTime(b.Name); err != nil {
		return nil, err
	}
	delete(s.profiles, p.Name)
	s.events = append(s.events, Event{Type: EventProfileDeleted, Name: p.Name})
	s.record(c, audit.Record{Image: p.Digest}, audit.Fact{Kind: "profile.removed", Args: audit.Args{"profile": p.Name}})
	return nil, nil
}

// unused refuses while a machine is due to boot the profile or may be fetching its files.
func (s *State) unused(profile string, at time.Time) error {
	for _, m := range s.Machines() {
		if m.NextBoot != nil && m.NextBoot.Profile == profile {
			return refuse(Conflict, "machine %s is scheduled to boot the current version of profile %s; cancel that boot first: lpmos machine boot %s --cancel", m.Name, profile, m.Name)
		}
		if m.installing(at) && m.LastBoot.Profile == profile {
			return m.refuseInstalling()
		}
	}
	for _, t := range s.OpenTasks() {
		if t.Spec.Profile == profile {
			return refuse(Conflict, "task %s installs with the current version of profile %s; wait for it, or run lpmos task cancel %[1]s", t.ID, profile)
		}
	}
	return nil
}

// fits says why the machine's firmware cannot start the profile, as far as its agent has
// found out.
func (p *Profile) fits(m *Machine, s *State) error {
	if m.Inventory == nil {
		return nil
	}
	if err := s.checkProfileOverIPv6(m, p); err != nil {
		return err
	}
	switch f, arch := m.Inventory.Firmware, m.Inventory.CPU.Arch; {
	case p.Kind == ProfileAgent:
		return nil // the agent has already run there
	case p.Kind == ProfileRescue && s.level >= LevelPlans:
		return nil // it has the agent's kernel
	case p.BuiltIn() && arch != "" && arch != "amd64":
		return refuse(Conflict, "machine %s has an %s CPU, but profile %s supports only amd64", m.Name, arch, p.Name)
	case p.isForAnotherCPU(m):
		return refuse(Conflict, "machine %s has an %s CPU, but profile %s is for %s; add a profile from the %[2]s installer or kernel", m.Name, arch, p.Name, p.Arch)
	case f.SecureBoot && s.level >= LevelRacks:
		return p.startsSigned(m, s.Loader(arch) != nil)
	case f.SecureBoot:
		return refuse(Conflict, "machine %s has Secure Boot on, but boot profiles use iPXE, which is not signed; disable Secure Boot in the firmware setup", m.Name)
	case p.Kind == ProfileProgram && f.Mode == "bios" && p.BIOS == nil, p.Kind == ProfileProgram && f.Mode == "uefi" && p.UEFI == nil:
		return refuse(Conflict, "machine %s has %s firmware, but profile %s has no program for that firmware", m.Name, strings.ToUpper(f.Mode), p.Name)
	}
	return nil
}

// BootPlan returns the plan of a boot request that erases: the disks and their contents. Only the profile knows what
// will be written. From LevelHistory on, such a request is a task, so these are left from earlier releases.
func (s *State) BootPlan(m *Machine, p *Profile, n *NextBoot) (wire.Plan, error) {
	if m.WrittenBy != "" {
		return wire.Plan{}, refuse(Conflict, "boot the agent first: profile %s may have changed the disk of machine %s; run lpmos machine boot %s agent, then restart it", m.WrittenBy, m.Name, m.Name)
	}
	in := s.planInput(m, Spec{Settings: Settings{Disk: n.Disk, KeepRoot: true}}, &Image{Name: p.planName(), Digest: p.Digest})
	in.Profile = s.profileForPlanner(p, n.AlsoDisks)
	in.Approved = n.approvedPlan()
	plan, err := s.plan(in)
	if err != nil {
		return wire.Plan{}, err
	}
	if err := s.CheckValues(p, m, s.WithPaths(m, plan.Disks())); err != nil {
		return wire.Plan{}, err
	}
	return plan, nil
}

func (s *State) profileForPlanner(p *Profile, alsoDisks []string) *planning.Profile {
	described := &planning.Profile{Name: p.Name, Disks: p.ChosenDisks(alsoDisks), AlsoDisks: alsoDisks, NamesDisk: p.names("disk") || p.names("disk_id")}
	if s.level >= LevelHosts {
		described.Templates = p.texts()
	}
	return described
}

// ChosenDisks is how many disks are chosen for the profile, given the further ones that were asked for. They come
// first in its plan. Any others are there because its installer may erase them too.
func (p *Profile) ChosenDisks(alsoDisks []string) int { return max(p.diskCount(), 1+len(alsoDisks)) }

// planName takes the place of the image's name in a plan.
func (p *Profile) planName() string { return "profile " + p.Name }
