package hostlist

import (
	"regexp"
	"strings"
)

var notInGroup = regexp.MustCompile(`[^\pL\pN_]`)

// ansible writes what an inventory script prints for --list.
func (w *writer) ansible() {
	named := map[string]int{}
	for _, h := range w.hosts {
		named[h.Name]++
	}
	groups, hostvars := map[string][]string{"lpmos": {}}, map[string]any{}
	for _, h := range w.hosts {
		name := h.Name
		if named[name] > 1 {
			name += "_" + h.ID
		}
		in := map[string]bool{"lpmos": true, "lpmos_" + h.State: true}
		if h.OutOfService != "" {
			in["lpmos_out_of_service"] = true
		}
		labels := map[string]any{}
		for key, value := range h.Labels {
			labels[key], in[groupName(key, value)] = notJinja(value), true
		}
		for group := range in {
			groups[group] = append(groups[group], name)
		}
		vars := map[string]any{"lpmos_labels": labels, "lpmos_macs": append([]string{}, h.MACs...)}
		for key, value := range map[string]string{"ansible_host": h.Reachable, "lpmos_id": h.ID, "lpmos_state": h.State,
			"lpmos_serial": h.Serial, "lpmos_note": h.Note, "lpmos_bmc": h.BMC, "lpmos_bmc_user": h.BMCUser} {
			if value != "" {
				vars[key] = notJinja(value)
			}
		}
		hostvars[name] = vars
	}
	inventory := map[string]any{"_meta": map[string]any{"hostvars": hostvars}}
	for group, hosts := range groups {
		inventory[group] = map[string]any{"hosts": hosts}
	}
	w.encode(inventory)
}

// groupName is a valid variable name, as Ansible wants it.
func groupName(key, value string) string {
	name := notInGroup.ReplaceAllString(strings.ToLower(key+"_"+value), "_")
	if name[0] < 'a' {
		return "label_" + name
	}
	return name
}

// notJinja marks text that Ansible would run as a template. Any machine can report such a serial.
func notJinja(s string) any {
	if strings.ContainsAny(s, "{#") { // "#jinja2:" chooses other delimiters
		return map[string]string{"__ansible_unsafe": s}
	}
	return s
}
