package api

import (
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// networkFile is a spec's network file, which is read once for any number of machines.
type networkFile struct {
	text     string
	template planner.NetworkTemplate
	needs    cloudinit.Needs // without the values of variables
	// discarded caches the result of discardedNetwork by the file's text, for the rows of a batch.
	discarded map[string]string
}

func readNetworkFile(text string) networkFile {
	template := planner.ReadNetworkTemplate(text)
	needs := cloudinit.NeedsOf(template.WithPlaceholders(cloudinit.Placeholder))
	return networkFile{text: text, template: template, needs: needs, discarded: map[string]string{}}
}

// discardedNetwork describes a setting of the user's network file that the plan's OS is certain to lose, or returns "".
func (c firstBootCheck) discardedNetwork(plan *wire.Plan, usesNetplan func(image string) bool) string {
	if c.network.text == "" || !c.mayUseCloudInit() {
		return ""
	}
	filled := plan.FirstBoot.NetworkConfig
	reason, isCached := c.network.discarded[filled]
	if !isCached {
		reason = cloudinit.DiscardedNetwork(filled, usesNetplan(plan.Image.Name))
		c.network.discarded[filled] = reason
	}
	return reason
}

// usesNetplan reports whether an image is known to apply its network settings with netplan.
func (s *Server) usesNetplan(name string) bool {
	var image *fleet.Image
	s.cfg.Cluster.View(func(st *fleet.State) { image = st.Image(name) })
	if image == nil || image.Facts == nil || image.Facts.Network == nil {
		return false
	}
	return image.Facts.Network.Backend == wire.BackendNetplan
}

// checkOn checks the file as the machine would get it.
func (f networkFile) checkOn(m *fleet.Machine, hostname string) (warnings []string, err error) {
	needs := f.needs
	if f.template.HasVariables() {
		filled := f.template.For(m.ForPlanner(), hostname)
		if filled == "" && m.Inventory == nil { // it has no plan that could name the missing value
			return nil, planner.Check(planning.Input{Machine: m.ForPlanner(), Settings: fleet.Settings{NetworkConfig: f.text}})
		}
		warnings, err = cloudinit.CheckNetwork(filled)
		if err != nil {
			return nil, errNetworkFileOn(m, err)
		}
		needs = cloudinit.NeedsOf(filled)
	}
	if m.Inventory == nil {
		return warnings, nil
	}
	ofNICs, err := needs.Check(quirks.MACs(m.Inventory))
	if err != nil {
		return nil, errNetworkFileOn(m, err)
	}
	return append(warnings, ofNICs...), nil
}

func errNetworkFileOn(m *fleet.Machine, err error) error {
	return fieldProblem("network_config", "network configuration for "+m.Name+", "+err.Error())
}
