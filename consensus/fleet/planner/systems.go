package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// What a plan does for systems that Ignition or Talos sets up, in place of cloud-init.

// checkFormats refuses first-boot files in a language that the image does not read.
func checkFormats(set settings.Settings, img *planning.Image) error {
	system, format := img.System(), wire.FormatOf(set.UserData)
	is := func(formats ...wire.Format) bool { return slices.Contains(formats, format) }
	wrong := func(reads string, wayOn *wire.Finding) error {
		return invalid("user_data", found("other_format", "format", format, "image", img.Name, "system", reads, "because", wayOn))
	}
	switch {
	case system.Ignition() && set.NetworkConfig != "":
		return invalid("network_config", found("network_file_for_ignition", "image", img.Name))
	case system.Ignition() && is(wire.FormatButane):
		return wrong("Ignition", found("translate_butane"))
	case system.Ignition() && !is(wire.FormatNone, wire.FormatIgnition):
		return wrong("Ignition", found("give_ignition"))
	case system == wire.ConfigTalos && is(wire.FormatCloudInit, wire.FormatIgnition, wire.FormatButane):
		return wrong("Talos", found("give_talos"))
	case system == wire.ConfigCloudInit && is(wire.FormatIgnition, wire.FormatButane):
		return wrong("cloud-init", found("give_cloud_config_or_choose_ignition"))
	case system == wire.ConfigCloudInit && is(wire.FormatTalos):
		return wrong("cloud-init", found("give_cloud_config_or_choose_talos"))
	}
	return nil
}

// planSystem says what reaches the system, and refuses what cannot.
func planSystem(p *wire.Plan, m *planning.Machine, spec spec, img *planning.Image, relayed bool) error {
	if err := checkFormats(spec.Settings, img); err != nil {
		return err
	}
	switch img.System() {
	case wire.ConfigCoreOS:
		return planIgnition(p, m, spec, img, "boot", relayed)
	case wire.ConfigFlatcar:
		return planIgnition(p, m, spec, img, "OEM", relayed)
	case wire.ConfigTalos:
		return planTalos(p, m, spec, img, relayed)
	case wire.ConfigTalosMetal:
		warn(p, found("talos_metal", "image", img.Name))
		p.FirstBoot.System = wire.ConfigTalosMetal
		return nil
	}
	return addValues(p, m, spec)
}

// planIgnition plans the Ignition file, which the system reads from the partition of that name.
func planIgnition(p *wire.Plan, m *planning.Machine, spec spec, img *planning.Image, name string, relayed bool) error {
	named := func(part wire.Partition) bool { return part.FSLabel == name || part.Label == name }
	usable := func(part wire.Partition) bool {
		return named(part) && (part.Filesystem == "ext4" || part.Filesystem == "btrfs")
	}
	at := slices.IndexFunc(img.Facts.Partitions, usable)
	if at < 0 {
		return conflict(found("no_ignition_partition", "image", img.Name, "partition", name))
	}
	place := img.Facts.Partitions[at]
	fb := &p.FirstBoot
	fb.System, fb.Ignition = img.System(), &wire.IgnitionPlace{Partition: place.Number, Filesystem: place.Filesystem}
	p.Layout.SeedLast = true

	user, userData := "", ""
	if len(fb.SSHKeys) > 0 {
		user = "core"
	}
	if wire.FormatOf(fb.UserData) == wire.FormatIgnition {
		userData = "user data"
	}
	if relayed {
		note(p, found("relayed_ignition_gets", "user", user, "partition", partition(place), "merged", userData))
	} else {
		note(p, found("ignition_gets", "user", user, "partition", partition(place), "merged", userData))
	}
	for _, d := range p.Untouched {
		if slices.ContainsFunc(d.Contents.Partitions, func(part wire.Partition) bool { return part.FSLabel == name }) {
			warn(p, found("old_ignition_partition", "name", d.Name, "disk", d, "label", name))
		}
	}
	return fillValues(p, m, spec)
}

func planTalos(p *wire.Plan, m *planning.Machine, spec spec, img *planning.Image, relayed bool) error {
	if err := fillValues(p, m, spec); err != nil {
		return err
	}
	fb := &p.FirstBoot
	fb.System = wire.ConfigTalos
	gets := found("talos_configuration")
	if wire.FormatOf(fb.UserData) == wire.FormatNone {
		gets = found("talos_name_and_network")
		warn(p, found("talos_maintenance_mode"))
	}
	switch {
	case p.Layout.NoSeed:
	case relayed:
		note(p, found("relayed_talos_gets", "because", gets))
	default:
		note(p, found("talos_gets", "because", gets, "port", planning.TalosPort))
		// https://github.com/siderolabs/talos/issues/12098
		note(p, found("talos_may_ignore_seed"))
	}
	if len(fb.SSHKeys) > 0 {
		warn(p, found("talos_has_no_ssh", "image", img.Name))
	}
	return nil
}

// fillValues gives the plan the values that an Ignition file or a Talos configuration refers to. Those
// files have no way to do without one.
func fillValues(p *wire.Plan, m *planning.Machine, spec spec) error {
	all, used := machineValues(m, spec), map[string]string{}
	var missing []string
	var problem error
	wire.FillValues(p.FirstBoot.UserData, func(v wire.Variable) string {
		value, exists := valueOfName(all, v.Name)
		switch {
		case v.Foreign:
		case !exists:
			problem = invalid("user_data", found("unknown_variable", "variable", v.Name, "variables", VariableNames))
		case value == "":
			missing = append(missing, v.Name)
		case strings.ContainsFunc(value, breaksLine):
			problem = conflict(found("variable_breaks_line", "variable", v.Name, "machine", m.Name, "value", value))
		default:
			used[v.Name] = value
			if v.Embedded && v.Name != "dns" && !plain.IsWord(value) {
				warnOnce(p, found("variable_unquoted", "variable", v.Name, "machine", m.Name, "value", value))
			}
		}
		return value
	})
	if problem != nil {
		return problem
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return conflict(found("variables_missing", "machine", m.Name, "variables", strings.Join(slices.Compact(missing), ", ")))
	}
	p.FirstBoot.Values = nilIfEmpty(used)
	if len(used) > 0 {
		note(p, found("variables_filled_in", "values", valueList(used)))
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
