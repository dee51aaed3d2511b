package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

const noLogin = "no SSH key or password is set: nobody will be able to log in, unless the image has a login of its own"

// firstBootCheck holds what is wrong with a spec's first-boot files. They are parsed once, however many
// machines get them.
type firstBootCheck struct {
	warnings  []string // what the installed system may ignore
	err       error    // what it cannot use
	needs     cloudinit.Needs
	overrides cloudinit.Overrides
	hasKeys   bool
	storage   bool // a mirror or data disks
}

func checkFirstBoot(sp fleet.Spec, system wire.Configurer) (c firstBootCheck) {
	if sp.OnlyErases() {
		return c
	}
	c.warnings, c.err = firstBoot(sp.UserData, sp.NetworkConfig)
	c.needs = cloudinit.NeedsOf(sp.NetworkConfig)
	c.overrides, c.hasKeys = cloudinit.OverridesOf(sp.UserData), len(sp.SSHKeys) > 0
	c.storage = sp.Mirror || len(sp.Data) > 0
	c.warnings = append(c.warnings, systemWarnings(sp, system)...)
	takesKeys := !system.Talos() && !system.Silent() // the plan warns of the others
	if takesKeys && len(sp.SSHKeys) == 0 && !cloudinit.MayGiveLogin(sp.UserData) {
		c.warnings = append(c.warnings, noLogin)
	}
	return c
}

// on adds what follows from a machine and the host name that is asked for it, if any. m may be nil.
func (c firstBootCheck) on(m *fleet.Machine, hostname string) ([]string, error) {
	warnings := slices.Clip(c.warnings)
	given := cloudinit.Given{Hostname: hostname, Keys: c.hasKeys, Storage: c.storage}
	if m != nil {
		given.Hostname, given.OldAgent = cmp.Or(hostname, m.Name), m.OldAgentWaits()
	}
	for _, w := range c.overrides.Warnings(given) {
		warnings = append(warnings, "user data, "+w)
	}
	if c.err != nil || m == nil || m.Inventory == nil {
		return warnings, c.err
	}
	found, err := c.needs.Check(m.Inventory.MACs())
	if err != nil {
		return warnings, fieldProblem("network_config", "network configuration for "+m.Name+", "+err.Error())
	}
	for _, w := range found {
		warnings = append(warnings, "network configuration, "+w)
	}
	return warnings, nil
}

// firstBoot checks the user data and the network configuration.
func firstBoot(userData, network string) (warnings []string, err error) {
	for _, text := range []struct {
		field, name, text string
		check             func(string) ([]string, error)
	}{
		{"user_data", "user data", userData, checkUserData},
		{"network_config", "network configuration", network, cloudinit.CheckNetwork},
	} {
		found, err := text.check(text.text)
		if err != nil {
			return nil, fieldProblem(text.field, text.name+", "+err.Error())
		}
		if i := strings.IndexRune(text.text, '\uFFFD'); i >= 0 {
			found = append(found, fmt.Sprintf("line %d: a character was lost because the file was not saved as UTF-8", strings.Count(text.text[:i], "\n")+1))
		}
		for _, w := range found {
			warnings = append(warnings, text.name+", "+w)
		}
	}
	return warnings, nil
}
