package api

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// An object's own remove command often deletes it even while it is in use, because the user named it. A site file
// merely omits the object, so pruning is stricter. Whether an object is in use is checked against the state after the
// rest of the site has been applied.

// removal is an object that only the cluster has.
type removal struct {
	inUse    string // why it has to stay even if remove succeeds, or ""
	cautions []string
	remove   func() error
}

// pruneKind removes the objects with these names, or says why they stay. A kind that the site does not mention
// is never pruned: the site may be only a part of the whole.
func (p *sitePlan) pruneKind(kind siteKind, mentioned bool, others []string, removalOf func(i int) removal) {
	switch {
	case len(others) == 0:
	case mentioned && p.prune:
		for i, name := range others {
			r := removalOf(i)
			if err := r.remove(); err != nil {
				r.inUse = p.server.problem(err).Detail
			}
			if r.inUse != "" {
				p.refuse(kind.key, "%s %s is not in the site configuration but cannot be pruned: %s", kind.name, name, r.inUse)
				continue
			}
			p.add(types.SiteChange{Kind: kind.name, Name: name, Action: shared.SiteRemove, Cautions: r.cautions}, kind.key, kind.deleteRoute)
		}
	case mentioned:
		p.note("these %s are not in the site configuration and are kept unless you use --prune: %s", kind.key, someOf(others))
	case p.prune:
		p.note("these %s are not pruned because the site configuration has no %[1]s key: %s", kind.key, someOf(others))
	}
}

// proposing returns a function that tries a command.
func (p *sitePlan) proposing(body fleet.Body) func() error {
	return func() error { return p.propose(body) }
}

// useOfMachine says what a machine is busy with, or what it runs. Forgotten, it would lose its address, and stop in
// the agent at its next network boot.
func (p *sitePlan) useOfMachine(m *fleet.Machine) string {
	m = cmp.Or(p.trial.state.Machine(m.ID), m) // the same apply may take it out of its pool
	busy := p.trial.state.Activities(m, p.server.cfg.Now()).WhyNot(fleet.ActionPrune)
	var use string
	switch last := m.LastBoot; {
	case busy != "":
		use = "the machine " + busy
	case m.Installed != nil:
		use = "the machine has an installed OS"
	case m.WrittenBy != "", last != nil && last.Erases && m.Erased == nil:
		use = "the machine booted an installer profile"
	case runsProfile(m):
		use = "the machine booted profile " + last.Profile + " and may still be running that profile"
	case m.Unfinished:
		use = "the last install or erase did not finish"
	case m.Address != "" && m.AgentDone && m.Erased == nil && !m.Expected() && !planning.AllBlank(m.Inventory.Disks):
		use = "the machine booted an existing OS and has IP address " + m.IP()
	default:
		return ""
	}
	return use + "; if the machine no longer exists, run lpmos machine forget " + m.Name
}

// runsProfile reports whether the start of a profile that installs nothing is the latest news of a machine.
func runsProfile(m *fleet.Machine) bool {
	return m.LastBoot != nil && !m.LastBoot.Erases && m.LastBoot.At.After(m.ReportedAt)
}

func (p *sitePlan) useOfPreset(name string) string {
	st := p.trial.state
	users := p.machinesThat(func(m *fleet.Machine) bool {
		installed, _ := st.InstalledWith(m)
		task := st.Task(m.TaskID)
		return cmp.Or(m.Preset, installed.Preset) == name || task != nil && task.Open() && task.Spec.Preset == name
	})
	if users != "" {
		return "the preset is in use by " + users + "; assign a different preset, or run lpmos preset delete " + name
	}
	if preset := st.Preset(name); preset.Default && len(preset.SSHKeys) > 0 {
		return "this preset provides the default SSH keys; set another default preset, or run lpmos preset delete " + name
	}
	return ""
}

func (p *sitePlan) useOfImage(name string) string {
	st := p.trial.state
	for _, preset := range st.Presets() {
		meant := p.server.imagesMeant(preset.Image)
		if preset.Image != "" && len(meant) == 1 && meant[0].Name == name {
			return "preset " + preset.Name + " uses this image"
		}
	}
	users := p.machinesThat(func(m *fleet.Machine) bool {
		if m.Inherited != nil {
			return st.ReinstallSettings(m).Image == name
		}
		return m.Installed != nil && m.Installed.Image == name && cmp.Or(st.ReinstallSettings(m).Image, name) == name
	})
	if users == "" {
		return ""
	}
	return "the image is needed to reinstall " + users + "; assign a preset with a different image, or run lpmos image delete " + name
}

func (p *sitePlan) useOfProfile(name string) string {
	st := p.trial.state
	if presets := presetsWithProfile(st, name); len(presets) > 0 {
		return "preset " + presets[0] + " uses this profile"
	}
	users := p.machinesThat(func(m *fleet.Machine) bool {
		return st.ReinstallSettings(m).Profile == name
	})
	if users == "" {
		return ""
	}
	return "the profile is needed to reinstall " + users + "; assign a preset without it, or run lpmos profile remove " + name
}

func (p *sitePlan) useOfExpectation(name string) string {
	only := p.server.parseExpectations([]*fleet.Expectation{p.before.Expectation(name)})
	barred := p.machinesThat(func(m *fleet.Machine) bool {
		return !view.ShortfallsAccepted(m, only.unmetBy(m, p.server.latestTask(m)))
	})
	if barred == "" {
		return ""
	}
	return "the expectation blocks installs on " + barred + "; accept the hardware, or run lpmos expectation delete " + name
}

// useOfBMCNetwork names the machines whose BMCs none of the networks that stay would serve.
func (p *sitePlan) useOfBMCNetwork(network *fleet.BMCNetwork, staying []*fleet.BMCNetwork) string {
	users := p.machinesThat(func(m *fleet.Machine) bool {
		host := p.server.bmcHost(m)
		if host == "" {
			return false
		}
		needed := network.Network // only the node that dials knows where a name leads
		if addr, err := netip.ParseAddr(host); err == nil {
			needed = netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen())
		}
		needsPassword := m.Power.Password == "" && network.Password != ""
		return network.Network.Overlaps(needed) && !slices.ContainsFunc(staying, func(n *fleet.BMCNetwork) bool {
			return n.Network.Overlaps(needed) && n.Network.Bits() <= needed.Bits() && (n.Password != "" || !needsPassword)
		})
	})
	if users == "" {
		return ""
	}
	return fmt.Sprintf("the network may be needed to reach the BMCs of %s; to remove it anyway, run lpmos bmc-network delete %s", users, network.Network)
}

// bmcHost is empty for a machine whose power needs no BMC network.
func (s *Server) bmcHost(m *fleet.Machine) string {
	if m.BMC == "" || s.cfg.BMCs == nil {
		return ""
	}
	return s.cfg.BMCs.HostOf(m.BMC)
}

// machinesThat names some of the machines that match, or is empty.
func (p *sitePlan) machinesThat(match func(*fleet.Machine) bool) string {
	var names []string
	for _, m := range p.trial.state.Machines() {
		if match(m) {
			names = append(names, m.Name)
		}
	}
	slices.SortFunc(names, shared.CompareNames)
	return someOf(names)
}
