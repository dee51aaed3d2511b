package cloudinit

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Overrides says where user data takes the place of what LPMOS gives a system. Most of it does not: the
// seed is written so that users, keys and a phone_home of the user data are added to ours.
type Overrides struct{ data *merged }

// Given is what LPMOS means to give one machine.
type Given struct {
	Hostname string // empty if it is not known yet
	Keys     bool
	Storage  bool // a mirror or data disks
	// OldAgent says that the seed is written by an agent of before the upgrade, whose part user data replaces.
	OldAgent bool
}

// OverridesOf reads user data once, for any number of machines.
func OverridesOf(userData string) Overrides { return Overrides{merge(userData)} }

// Warnings lists what of the given does not reach the system.
func (o Overrides) Warnings(g Given) []string {
	m := o.data
	if m == nil {
		return nil
	}
	warnings := slices.Concat(m.nameWarnings(g.Hostname), m.reportWarnings(g), m.variableWarnings())
	if g.Keys {
		warnings = append(warnings, m.keyWarnings(g.OldAgent)...)
	}
	if off := m.vendorDataOff(); off != "" && g.Storage {
		warnings = append(warnings, off+": data disks will not be made or mounted, and nobody will hear of a lost disk; remove that setting")
	}
	if m.unseen != "" {
		warnings = append(warnings, m.unseen+" could not be checked for a host name of its own, or for vendor_data")
	}
	return warnings
}

// RestrictsVendorData reports whether the scripts that LPMOS adds may not run.
func (o Overrides) RestrictsVendorData() bool { return o.data != nil && o.data.vendorDataOff() != "" }

// DropsKeys reports whether the SSH keys of the settings would give no login.
func (o Overrides) DropsKeys() bool { return o.data != nil && len(o.data.keyWarnings(false)) > 0 }

// ownName matches a template's ways to ask for the name that LPMOS gives.
var ownName = regexp.MustCompile(`^\{\{\s*[\w.]*(lpmos\.name|local_hostname|meta_data\.hostname)\s*\}\}$`)

// namesOther reports whether a host name or FQDN gives the machine another name than the planned one.
func namesOther(name, planned string) bool {
	first, _, _ := strings.Cut(name, ".")
	if expression := jinjaExpression.FindString(name); expression != "" && strings.HasPrefix(name, expression+".") {
		first = expression
	}
	short, _, _ := strings.Cut(planned, ".")
	return name != "" && first != short && !ownName.MatchString(first) && !ownName.MatchString(name)
}

func (m *merged) nameWarnings(planned string) []string {
	hostname, fqdn := m.text(m.keys["hostname"]), m.text(m.keys["fqdn"])
	switch {
	case isTrue(m.keys["preserve_hostname"]):
		return []string{"preserve_hostname: every machine keeps the name that the image has, such as localhost, and not the one shown here; remove that line"}
	case namesOther(hostname, planned):
		return []string{fmt.Sprintf("hostname: every machine that gets it will be called %.100q, and not by the name shown here; remove that line", hostname)}
	case namesOther(fqdn, planned):
		return []string{fmt.Sprintf("fqdn: every machine that gets it will have the full name %.100q, which Red Hat's family also takes as its host name; remove that line", fqdn)}
	case m.leavesOut("cloud_init_modules", "set_hostname") && m.leavesOut("cloud_init_modules", "update_hostname"):
		return []string{"cloud_init_modules has no set_hostname: a machine may keep the name that the image has; add that module"}
	}
	return nil
}

// vendorDataOff returns the setting by which all or a part of the vendor data is not used, or "".
func (m *merged) vendorDataOff() string {
	setting := m.keys["vendor_data"]
	k := kindOf(setting)
	enabled := field(setting, "enabled")
	switch {
	case !m.has("vendor_data"):
		return ""
	case k != isMapping || (enabled != nil && !isTrue(enabled)):
		return "vendor_data is switched off"
	case len(items(field(setting, "disabled_handlers"))) > 0:
		return "vendor_data has disabled_handlers"
	}
	return ""
}

func (m *merged) reportWarnings(g Given) []string {
	const noReport = "the system will not report that it is up"
	ownReport := m.has("phone_home")
	noScript := m.leavesOut("cloud_final_modules", "scripts_vendor")
	switch off := m.vendorDataOff(); {
	case off != "":
		return []string{off + ": " + noReport + ", and a root on LVM keeps its size; remove that setting"}
	case ownReport && g.OldAgent:
		return []string{"phone_home: " + noReport + ", because " + oldAgent}
	case ownReport && field(m.keys["vendor_data"], "prefix") != nil:
		return []string{"vendor_data has a prefix: beside your phone_home, the system reports that it is up only if that command runs the script that it is given"}
	case noScript && (ownReport || m.leavesOut("cloud_final_modules", "phone_home")):
		return []string{"cloud_final_modules has no scripts_vendor: " + noReport + "; add that module"}
	}
	return nil
}

const oldAgent = "the machine's agent has been waiting since before the upgrade; netboot the machine again"

func (m *merged) keyWarnings(isOldAgent bool) []string {
	const noKeys = "the SSH keys of the preset or the command will not give a login"
	vendorOff := m.vendorDataOff() != ""
	ownKeys := m.has("ssh_authorized_keys")
	noMetaKeys := m.has("allow_public_ssh_keys") && !isTrue(m.keys["allow_public_ssh_keys"])
	switch {
	case m.leavesOut("cloud_init_modules", "ssh") || m.leavesOut("cloud_init_modules", "users_groups"):
		return []string{"cloud_init_modules needs users_groups and ssh: without them, " + noKeys}
	case noMetaKeys && (ownKeys || vendorOff):
		return []string{"allow_public_ssh_keys is off: " + noKeys + "; remove that line"}
	case m.dropsDefaultUser() && vendorOff:
		return []string{"users has no default, and vendor_data is restricted: " + noKeys + "; add default to users"}
	case isOldAgent && (ownKeys || vendorOff || m.dropsDefaultUser()):
		return []string{"with its users, ssh_authorized_keys or vendor_data, " + noKeys + ", because " + oldAgent}
	}
	return nil
}

// leavesOut reports whether the user data replaces a list of modules by one without the module.
func (m *merged) leavesOut(list, module string) bool {
	if !m.has(list) {
		return false
	}
	for _, item := range items(m.keys[list]) {
		if withFrequency := items(item); len(withFrequency) > 0 {
			item = withFrequency[0]
		} else if name := field(item, "name"); name != nil {
			item = name
		}
		if strings.TrimPrefix(strings.ReplaceAll(scalar(item), "-", "_"), "cc_") == module {
			return false
		}
	}
	return true
}

func (m *merged) variableWarnings() (warnings []string) {
	if m.deadVariable != "" {
		warnings = append(warnings, fmt.Sprintf("%.100s stays as it is written: put the line \"## template: jinja\" before its header", m.deadVariable))
	}
	return warnings
}
