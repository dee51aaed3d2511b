package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// What people ask of an install or an erase.
type (
	Settings       = settings.Settings
	NetworkForm    = settings.NetworkForm
	FormNetwork    = settings.FormNetwork
	NetworkOptions = settings.NetworkOptions
	FormIPv6       = settings.FormIPv6
	FormRoute      = settings.FormRoute
	DataDisks      = settings.DataDisks
	DataVolume     = settings.DataVolume
	OldData        = settings.OldData
)

// The values of OldData.
const (
	KeepData  = settings.KeepData
	EraseData = settings.EraseData
)

// SpecOf is what the settings ask of every machine.
func SpecOf(set Settings) Spec {
	set.Names = ""
	return Spec{Settings: set}
}

// checkAllowed refuses the work on a machine that is protected or out of service. m may be nil.
func (s *State) checkAllowed(set Settings, m *Machine) error {
	if set.OnlyErases() {
		return s.erasable(m, "erased on")
	}
	return s.erasable(m, "installed on")
}

// settingsAtLevel drops what the nodes of a lower level do not read.
func settingsAtLevel(set Settings, level int) Settings {
	set.Network = networkAtLevel(set.Network, level)
	if level < LevelHistory {
		set.Profile, set.AlsoDisks = "", nil
	}
	if level < LevelDefaults {
		set.SkipClear = false
	}
	if level < LevelVerified {
		set.AllowUnencrypted = false
	}
	if level < LevelPlans {
		set.EraseCommand = ""
	}
	if level < LevelConsent {
		set.Erase, set.EraseDisks, set.EraseOthers = "", nil, ""
		set.Mirror, set.Data, set.OldData = false, nil, ""
		set.FastBoot = false
	}
	return set
}

// networkAtLevel does the same for a form, which may be nil.
func networkAtLevel(f *NetworkForm, level int) *NetworkForm {
	if f == nil || level >= LevelHistory {
		return f
	}
	known := *f
	known.NoMTU, known.NoRoutes = false, false
	if level >= LevelDefaults {
		return &known
	}
	known.Search = nil
	// Those nodes refuse none like any other text that is not an address.
	const notAnAddress = settings.None + " (requires an upgrade)"
	if known.Gateway == settings.None {
		known.Gateway = notAnAddress
	}
	if settings.IsNone(known.DNS) {
		known.DNS = []string{notAnAddress}
	}
	if level >= LevelHosts {
		return &known
	}
	known.DHCP = false
	if level >= LevelPlans {
		return &known
	}
	known.IPv6, known.More = nil, slices.Clone(f.More)
	for i := range known.More {
		known.More[i].IPv6 = nil
	}
	if level < LevelConsent {
		known.NetworkOptions, known.More = NetworkOptions{}, nil
	}
	return &known
}
