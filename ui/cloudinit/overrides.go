package cloudinit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// Overrides says where user data takes the place of what LPMOS gives a system. Most of it does not: the
// seed is written so that users, keys and a phone_home of the user data are added to ours.
type Overrides struct{ data *merged }

// Given is what LPMOS means to give one machine.
type Given struct {
	Hostname string // empty if it is not known yet
	Keys     bool
	Storage  bool // a mirror or data disks
}

// OverridesOf reads user data once, for any number of machines.
func OverridesOf(userData string) Overrides { return Overrides{merge(userData)} }

// Warnings lists what of the given does not reach the system.
func (o Overrides) Warnings(g Given) []string {
	m := o.data
	if m == nil {
		return nil
	}
	warnings := slices.Concat(m.nameWarnings(g.Hostname), m.reportWarnings())
	if g.Keys {
		warnings = append(warnings, m.keyWarnings()...)
	}
	if off := m.vendorDataOff(); off != "" && g.Storage {
		warnings = append(warnings, m.places["vendor_data"]+off+": data disks will not be set up or mounted, and disk failures will not be reported; remove that setting")
	}
	if m.unseen != "" {
		warnings = append(warnings, m.unseen+" could not be checked for hostname or vendor_data overrides")
	}
	return warnings
}

// variablePlace sets the names of variables apart from keys in merged.places.
const variablePlace = "lpmos."

// PlaceOfKey starts a warning about a top-level key with its part and line. It is empty unless the user data has parts.
func (o Overrides) PlaceOfKey(key string) string {
	if o.data == nil {
		return ""
	}
	return o.data.places[key]
}

// PlaceOfVariable is PlaceOfKey for the template that requires a variable.
func (o Overrides) PlaceOfVariable(name string) string { return o.PlaceOfKey(variablePlace + name) }

// DiscardsTemplateWithout reports whether cloud-init discards a whole template on a machine that lacks these variables.
func (o Overrides) DiscardsTemplateWithout(missing []string) bool {
	return o.data != nil && slices.ContainsFunc(missing, func(name string) bool { return slices.Contains(o.data.neededToRender, name) })
}

// RestrictsVendorData reports whether the scripts that LPMOS adds may not run.
func (o Overrides) RestrictsVendorData() bool { return o.data != nil && o.data.vendorDataOff() != "" }

// DropsKeys reports whether the SSH keys of the settings would give no login.
func (o Overrides) DropsKeys() bool { return o.data != nil && len(o.data.keyWarnings()) > 0 }

// Discarded returns the first warning of a setting that is certain to be lost, or "". Text without a
// cloud-init header counts only if the image is known to use cloud-init, since another program may read it.
func (o Overrides) Discarded(usesCloudInit bool) string {
	if o.data == nil || (o.data.isForeign && !usesCloudInit) {
		return ""
	}
	return o.data.discarded
}

// commandKeys run commands, or start a configuration management tool that does.
var commandKeys = []string{"runcmd", "bootcmd", "ansible", "chef", "puppet", "salt_minion", "mcollective", "landscape"}

// MayRunCommands reports whether the user data runs commands, or has a part that cannot be read here.
func (o Overrides) MayRunCommands() bool {
	m := o.data
	if m == nil {
		return false
	}
	isSet := func(value *pyyaml.Node) bool { return !holdsNothing(value) }
	for _, key := range commandKeys {
		if slices.ContainsFunc(m.values[key], isSet) {
			return true
		}
	}
	isScript := func(file *pyyaml.Node) bool {
		return strings.HasPrefix(pyyaml.Scalar(field(file, "path")), "/var/lib/cloud/scripts/")
	}
	return m.unseen != "" || len(m.texts) > 0 || slices.ContainsFunc(pyyaml.Items(m.keys["write_files"]), isScript)
}

// KeepsHostKeys reports whether the vendor data decides on the SSH host keys, and no script has one of the words.
func (o Overrides) KeepsHostKeys(words []string) bool {
	m := o.data
	if m == nil {
		return true
	}
	if m.unseen != "" || m.gaveUp || m.vendorDataOff() != "" {
		return false
	}
	if slices.ContainsFunc([]string{"ssh_keys", "ssh_deletekeys", "ssh_genkeytypes"}, m.has) {
		return false
	}
	scripts := strings.Join(m.texts, "\n")
	return !slices.ContainsFunc(words, func(word string) bool { return strings.Contains(scripts, word) })
}

// ownName matches a template's ways to ask for the name that LPMOS gives.
var ownName = lazyregexp.New(`^\{\{\s*[\w.]*(lpmos\.name|local_hostname|meta_data\.hostname)\s*\}\}$`)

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
		return []string{m.places["preserve_hostname"] + "preserve_hostname: every machine will keep the image's hostname, such as localhost, instead of the hostname shown here; remove that line"}
	case namesOther(hostname, planned):
		return []string{m.places["hostname"] + fmt.Sprintf("hostname: every machine with this user data will be named %.100q instead of the hostname shown here; remove that line", hostname)}
	case namesOther(fqdn, planned):
		return []string{m.places["fqdn"] + fmt.Sprintf("fqdn: every machine with this user data will have the FQDN %.100q, which RHEL-based distributions also use as the hostname; remove that line", fqdn)}
	case m.leavesOut("cloud_init_modules", "set_hostname") && m.leavesOut("cloud_init_modules", "update_hostname"):
		return []string{m.places["cloud_init_modules"] + "cloud_init_modules omits set_hostname: machines may keep the image's hostname; add that module"}
	}
	return nil
}

// vendorDataOff returns the setting by which all or a part of the vendor data is not used, or "".
func (m *merged) vendorDataOff() string {
	setting := m.keys["vendor_data"]
	k := pyyaml.KindOf(setting)
	enabled := field(setting, "enabled")
	switch {
	case !m.has("vendor_data"):
		return ""
	case k != pyyaml.IsMapping || (enabled != nil && !isTrue(enabled)):
		return "vendor_data is disabled"
	case len(pyyaml.Items(field(setting, "disabled_handlers"))) > 0:
		return "vendor_data sets disabled_handlers"
	}
	return ""
}

func (m *merged) reportWarnings() []string {
	const noReport = "the OS will not report its first boot"
	ownReport := m.has("phone_home")
	noScript := m.leavesOut("cloud_final_modules", "scripts_vendor")
	switch off := m.vendorDataOff(); {
	case off != "":
		return []string{m.places["vendor_data"] + off + ": " + noReport + ", an LVM root volume will not be expanded, and NetworkManager may lose network settings; remove that setting"}
	case ownReport && field(m.keys["vendor_data"], "prefix") != nil:
		return []string{m.places["vendor_data"] + "vendor_data sets a prefix: because you also set phone_home, the OS may not report its first boot unless the prefix command runs the script passed to it"}
	case noScript && (ownReport || m.leavesOut("cloud_final_modules", "phone_home")):
		return []string{m.places["cloud_final_modules"] + "cloud_final_modules omits scripts_vendor: the OS may not report its first boot; add that module"}
	}
	return nil
}

func (m *merged) keyWarnings() []string {
	const noKeys = "the SSH keys from the preset or the command line will not work"
	vendorOff := m.vendorDataOff() != ""
	ownKeys := m.has("ssh_authorized_keys")
	noMetaKeys := m.has("allow_public_ssh_keys") && !isTrue(m.keys["allow_public_ssh_keys"])
	switch {
	case m.leavesOut("cloud_init_modules", "ssh") || m.leavesOut("cloud_init_modules", "users_groups"):
		return []string{m.places["cloud_init_modules"] + "cloud_init_modules must include users_groups and ssh; otherwise " + noKeys}
	case noMetaKeys && (ownKeys || vendorOff):
		return []string{m.places["allow_public_ssh_keys"] + "allow_public_ssh_keys is disabled: " + noKeys + "; remove that line"}
	case m.dropsDefaultUser() && vendorOff:
		return []string{m.places["users"] + "users omits the default user, and vendor_data is restricted: " + noKeys + "; add default to users"}
	}
	return nil
}

// leavesOut reports whether the user data replaces a list of modules by one without the module.
func (m *merged) leavesOut(list, module string) bool {
	if !m.has(list) {
		return false
	}
	for _, item := range pyyaml.Items(m.keys[list]) {
		if withFrequency := pyyaml.Items(item); len(withFrequency) > 0 {
			item = withFrequency[0]
		} else if name := field(item, "name"); name != nil {
			item = name
		}
		if strings.TrimPrefix(strings.ReplaceAll(pyyaml.Scalar(item), "-", "_"), "cc_") == module {
			return false
		}
	}
	return true
}
