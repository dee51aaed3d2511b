package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// What a plan does for systems that Ignition or Talos sets up, in place of cloud-init. Facts say so only
// from LevelConsent on, so none of this applies below it.

// checkFormats refuses first-boot files in a language that the image does not read.
func checkFormats(set settings.Settings, img *planning.Image) error {
	system, format := img.System(), wire.FormatOf(set.UserData)
	is := func(formats ...wire.Format) bool { return slices.Contains(formats, format) }
	wrong := func(reads, wayOut string) error {
		return refusal.Field("user_data", "the user data is %s, and image %s is set up by %s: %s", format, img.Name, reads, wayOut)
	}
	switch {
	case system.Ignition() && set.NetworkConfig != "":
		return refusal.Field("network_config", "image %s is set up by Ignition, which cannot read a network file for cloud-init: use the network form, or describe the network in the Ignition file", img.Name)
	case system.Ignition() && is(wire.FormatButane):
		return wrong("Ignition", "translate it first, with butane FILE > config.ign")
	case system.Ignition() && !is(wire.FormatNone, wire.FormatIgnition):
		return wrong("Ignition", "give an Ignition file or none, or choose another image")
	case system == wire.ConfigTalos && is(wire.FormatCloudInit, wire.FormatIgnition, wire.FormatButane):
		return wrong("Talos", "give a machine configuration from talosctl gen config, or choose another image")
	case system == wire.ConfigCloudInit && is(wire.FormatIgnition, wire.FormatButane):
		return wrong("cloud-init", "give a #cloud-config, or choose Fedora CoreOS or Flatcar")
	case system == wire.ConfigCloudInit && is(wire.FormatTalos):
		return wrong("cloud-init", "give a #cloud-config, or choose the nocloud image of Talos")
	}
	return nil
}

// planSystem says what reaches the system, and refuses what cannot.
func planSystem(p *wire.Plan, m *planning.Machine, spec spec, img *planning.Image) error {
	if err := checkFormats(spec.Settings, img); err != nil {
		return err
	}
	switch img.System() {
	case wire.ConfigCoreOS:
		return planIgnition(p, m, spec, img, "boot")
	case wire.ConfigFlatcar:
		return planIgnition(p, m, spec, img, "OEM")
	case wire.ConfigTalos:
		return planTalos(p, m, spec, img)
	case wire.ConfigTalosMetal:
		p.Warnings = append(p.Warnings, fmt.Sprintf("image %s is Talos for the platform metal, which gets no configuration, host name or network from LPMOS "+
			"and waits in maintenance mode; use the nocloud image of Talos", img.Name))
		if !m.OldAgentWaits {
			p.FirstBoot.System = wire.ConfigTalosMetal
		}
		return nil
	}
	return addValues(p, m, spec)
}

// planIgnition plans the Ignition file, which the system reads from the partition of that name.
func planIgnition(p *wire.Plan, m *planning.Machine, spec spec, img *planning.Image, name string) error {
	if m.OldAgentWaits {
		return errOldAgent(m, "write an Ignition file")
	}
	named := func(part wire.Partition) bool { return part.FSLabel == name || part.Label == name }
	usable := func(part wire.Partition) bool {
		return named(part) && (part.Filesystem == "ext4" || part.Filesystem == "btrfs")
	}
	at := slices.IndexFunc(img.Facts.Partitions, usable)
	if at < 0 {
		return refusal.New(refusal.Conflict, "image %s has no partition %s with ext4 or btrfs to take the Ignition file: use the publisher's image for bare metal, or install it with a profile", img.Name, name)
	}
	place := img.Facts.Partitions[at]
	fb := &p.FirstBoot
	fb.System, fb.Ignition = img.System(), &wire.IgnitionPlace{Partition: place.Number, Filesystem: place.Filesystem}
	p.Layout.SeedLast = true

	note := "Ignition gets the host name, the network"
	if len(fb.SSHKeys) > 0 {
		note += ", the SSH keys for user core"
	}
	note += " and a unit that reports the first boot, in " + partition(place)
	if wire.FormatOf(fb.UserData) == wire.FormatIgnition {
		note += "; the user data is merged over them"
	}
	p.Notes = append(p.Notes, note)
	for _, d := range p.Untouched {
		if slices.ContainsFunc(d.Contents.Partitions, func(part wire.Partition) bool { return part.FSLabel == name }) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("disk %s (%s) also has a file system labelled %s, where the new system looks for its Ignition file: "+
				"it may take an old name and old keys from there, or not start; install on that disk, or wipe or remove it", d.Name, d, name))
		}
	}
	return fillValues(p, m, spec)
}

func planTalos(p *wire.Plan, m *planning.Machine, spec spec, img *planning.Image) error {
	if err := fillValues(p, m, spec); err != nil {
		return err
	}
	fb := &p.FirstBoot
	switch {
	case !m.OldAgentWaits:
		fb.System = wire.ConfigTalos
	case fb.FilledUserData() != fb.UserData: // all else is in the seed that it writes
		return errOldAgent(m, "fill in a Talos configuration")
	}
	gets := "its machine configuration, the host name and the network"
	if wire.FormatOf(fb.UserData) == wire.FormatNone {
		gets = "the host name and the network"
		p.Warnings = append(p.Warnings, "no machine configuration is given as user data: Talos waits in maintenance mode, where anyone who can reach it can configure it")
	}
	if !p.Layout.NoSeed {
		p.Notes = append(p.Notes, fmt.Sprintf("Talos gets %s; it counts as up when TCP port %d answers", gets, planning.TalosPort))
		// https://github.com/siderolabs/talos/issues/12098
		p.Notes = append(p.Notes, "that port also answers in maintenance mode, and Talos 1.10 and 1.11 are reported to ignore first-boot data on their own disk: "+
			"check with talosctl that it has read the data")
	}
	if len(fb.SSHKeys) > 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("image %s is Talos, which has no SSH: the keys are not used", img.Name))
	}
	return nil
}

// fillValues gives the plan the values that an Ignition file or a Talos configuration refers to. Those
// files have no way to do without one.
func fillValues(p *wire.Plan, m *planning.Machine, spec spec) error {
	all, used := machineValues(m, spec), map[string]string{}
	var missing []string
	var problem error
	warn := func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); !slices.Contains(p.Warnings, text) {
			p.Warnings = append(p.Warnings, text)
		}
	}
	wire.FillValues(p.FirstBoot.UserData, func(v wire.Variable) string {
		value, exists := valueOfName(all, v.Name)
		switch {
		case v.Foreign:
		case !exists:
			problem = refusal.Field("user_data", "the user data uses the variable %q, which does not exist; there are %s and labels.KEY", v.Name, strings.Join(wire.Variables(), ", "))
		case value == "":
			missing = append(missing, v.Name)
		case strings.ContainsFunc(value, breaksLine):
			problem = refusal.New(refusal.Conflict, "the variable %q of machine %s is %.80q, which is not one line of text; correct it", v.Name, m.Name, value)
		default:
			used[v.Name] = value
			if v.Embedded && !plain.IsWord(value) {
				warn("the variable %q of machine %s is %.80q and goes unquoted into a file, unit or manifest, which may take it for more than text", v.Name, m.Name, value)
			}
		}
		return value
	})
	if problem != nil {
		return problem
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return refusal.New(refusal.Conflict, "machine %s has no value for %s, which the user data uses; set it with lpmos machine set", m.Name, strings.Join(slices.Compact(missing), ", "))
	}
	p.FirstBoot.Values = nilIfEmpty(used)
	if len(used) > 0 {
		p.Notes = append(p.Notes, "the user data is filled in with "+valueList(used))
	}
	return nil
}

func breaksLine(r rune) bool {
	return r < ' ' || (r >= 0x7f && r < 0xa0) || r == '\u2028' || r == '\u2029'
}

func valueList(values map[string]string) string {
	var list []string
	for name, value := range values {
		list = append(list, fmt.Sprintf("%s=%.80q", name, value))
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}
