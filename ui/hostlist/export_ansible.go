package hostlist

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var notInGroup = lazyregexp.New(`[^\pL\pN_]`)

// AnsibleFacts are what only an Ansible inventory says about a host.
type AnsibleFacts struct {
	User     string
	Port     int // 0 if the host has no known SSH server
	HostKeys []string
	Booted   bool

	Pool, Holder, Preset string
}

// loginVars describe the installed OS, so an import ignores them. They are not named ansible_user and
// ansible_port, which would override the user's own -u and remote_user.
var loginVars = []string{"lpmos_user", "lpmos_port", "lpmos_host_keys"}

// inventoryHost is a host with what Ansible is told about it.
type inventoryHost struct {
	Host
	alias string // its name, unless another has the same or it looks like another address
}

// textVars are the variables that are text, without the empty ones.
func (h inventoryHost) textVars() []cell {
	all := []cell{{"ansible_host", h.Reachable}, {"lpmos_id", h.ID}, {"lpmos_state", h.State},
		{"lpmos_serial", h.Serial}, {"lpmos_note", h.Note}, {"lpmos_bmc", h.BMC}, {"lpmos_bmc_user", h.BMCUser},
		{"lpmos_user", h.Ansible.User}}
	return slices.DeleteFunc(all, func(c cell) bool { return c.value == "" })
}

// inventory returns the hosts, and the aliases in each group.
func (w *writer) inventory() (hosts []inventoryHost, groups map[string][]string) {
	named := map[string]int{}
	for _, h := range w.hosts {
		named[h.Name]++
	}
	groups = map[string][]string{"lpmos": {}}
	for _, h := range w.hosts {
		alias := h.Name
		// Without ansible_host, Ansible connects to the alias, and ssh takes even 167772181 for an address.
		isAddress := fleet.LooksLikeAddress(alias) || (h.Reachable == "" && fleet.IsNumericName(alias))
		if named[alias] > 1 || (isAddress && alias != h.Reachable) {
			alias += "_" + h.ID
		}
		in := map[string]bool{"lpmos": true, "lpmos_" + h.State: true}
		if h.OutOfService != "" {
			in["lpmos_out_of_service"] = true
		}
		if h.Ansible.Booted {
			in["lpmos_booted"] = true
		}
		for _, c := range []cell{{"pool", h.Ansible.Pool}, {"holder", h.Ansible.Holder}, {"preset", h.Ansible.Preset}} {
			if c.value != "" {
				in[groupName("lpmos_"+c.name, c.value)] = true
			}
		}
		for key, value := range h.Labels {
			in[groupName(key, value)] = true
		}
		for group := range in {
			groups[group] = append(groups[group], alias)
		}
		hosts = append(hosts, inventoryHost{h, alias})
	}
	return hosts, groups
}

// ansible writes what an inventory script prints for --list.
func (w *writer) ansible() {
	hosts, groups := w.inventory()
	hostvars := map[string]any{}
	for _, h := range hosts {
		labels := map[string]any{}
		for key, value := range h.Labels {
			labels[key] = notJinja(value)
		}
		vars := map[string]any{"lpmos_labels": labels, "lpmos_macs": append([]string{}, h.MACs...)}
		for _, v := range h.textVars() {
			vars[v.name] = notJinja(v.value)
		}
		if h.Ansible.Port != 0 {
			keys := []any{}
			for _, key := range h.Ansible.HostKeys {
				keys = append(keys, notJinja(key))
			}
			vars["lpmos_port"] = h.Ansible.Port
			vars["lpmos_host_keys"] = keys
		}
		hostvars[h.alias] = vars
	}
	inventory := map[string]any{"_meta": map[string]any{"hostvars": hostvars}}
	for group, hosts := range groups {
		inventory[group] = map[string]any{"hosts": hosts}
	}
	w.encode(inventory)
}

// ansibleYAML writes the same inventory in the form that Ansible loads from a file.
func (w *writer) ansibleYAML() {
	hosts, groups := w.inventory()
	if len(hosts) == 0 {
		w.WriteString("lpmos:\n  hosts: {}\n")
		return
	}
	w.WriteString("lpmos:\n  hosts:\n")
	for _, h := range hosts {
		_, _ = fmt.Fprintf(w, "    %s:\n", yamlText(h.alias))
		if h.alias != h.Name { // so that an import does not rename the machine
			_, _ = fmt.Fprintf(w, "      lpmos_name: %s\n", yamlText(h.Name))
		}
		for _, v := range h.textVars() {
			_, _ = fmt.Fprintf(w, "      %s: %s\n", v.name, notJinjaYAML(v.value))
		}
		_, _ = fmt.Fprintf(w, "      lpmos_macs: [%s]\n", yamlText(h.MACs...))
		if h.Ansible.Port != 0 {
			var keys []string
			for _, key := range h.Ansible.HostKeys {
				keys = append(keys, notJinjaYAML(key))
			}
			_, _ = fmt.Fprintf(w, "      lpmos_port: %d\n      lpmos_host_keys: [%s]\n", h.Ansible.Port, strings.Join(keys, ", "))
		}
		if len(h.Labels) == 0 {
			w.WriteString("      lpmos_labels: {}\n")
			continue
		}
		w.WriteString("      lpmos_labels:\n")
		for _, key := range slices.Sorted(maps.Keys(h.Labels)) {
			_, _ = fmt.Fprintf(w, "        %s: %s\n", yamlText(key), notJinjaYAML(h.Labels[key]))
		}
	}
	delete(groups, "lpmos")
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		_, _ = fmt.Fprintf(w, "%s:\n  hosts:\n", group)
		for _, alias := range groups[group] {
			_, _ = fmt.Fprintf(w, "    %s:\n", yamlText(alias))
		}
	}
}

// groupName is a valid variable name, as Ansible wants it.
func groupName(key, value string) string {
	name := notInGroup.ReplaceAllString(strings.ToLower(key+"_"+value), "_")
	if name[0] < 'a' {
		return "label_" + name
	}
	return name
}

// mayBeJinja finds text that Ansible would run as a template. Any machine can report such a serial.
func mayBeJinja(s string) bool {
	return strings.ContainsAny(s, "{#") // "#jinja2:" chooses other delimiters
}

func notJinja(s string) any {
	if mayBeJinja(s) {
		return map[string]string{"__ansible_unsafe": s}
	}
	return s
}

func notJinjaYAML(s string) string {
	if mayBeJinja(s) {
		return "!unsafe " + strconv.Quote(s)
	}
	return yamlText(s)
}
