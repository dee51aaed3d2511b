package install

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// SeedLabel is the volume label by which the seed is found. cloud-init's NoCloud source takes it
// in lower case and, since 2018, in upper case; FreeBSD's nuageinit looks only for
// /dev/msdosfs/cidata.
const SeedLabel = disk.SeedLabel

// PhoneHomeName is the file of the seed that holds the URLs the system reports to, one per line,
// for systems without cloud-init.
const PhoneHomeName = "phone-home"

// MarkerName is the file of the seed that holds the wire.Marker.
const MarkerName = "lpmos.json"

// seedFiles are the files of the first-boot seed: cloud-init's NoCloud
// documents and our marker. bootMAC is the interface that gets an address when
// the grant asks for no other network; empty means all.
//
// What a person gave as user-data is passed on untouched. Whatever it could override is kept out of
// its reach: the keys are in the meta-data, and the rest is done by scripts of the vendor data.
func seedFiles(g wire.Grant, bootMAC string, key hostKey) []disk.File {
	fb := g.Plan.FirstBoot
	user := fb.UserData
	if user == "" {
		user = cloudConfig(identity(fb))
	}
	network := fb.NetworkConfig
	if network == "" {
		match := `name: "e*"`
		if bootMAC != "" {
			match = "macaddress: " + quote(strings.ToLower(bootMAC))
		}
		// networkd would name itself by a DUID, and get another address than the agent from many DHCP servers.
		network = "version: 2\nethernets:\n  lpmos:\n    match: {" + match + "}\n    dhcp4: true\n    dhcp-identifier: mac\n"
	}
	return []disk.File{
		{Name: "meta-data", Data: []byte(metaData(g))},
		{Name: "user-data", Data: []byte(user)},
		{Name: "vendor-data", Data: []byte(vendorData(g, key))},
		{Name: "network-config", Data: []byte(network)},
		{Name: MarkerName, Data: append(mustJSON(marker(g)), '\n')},
		{Name: PhoneHomeName, Data: []byte(strings.Join(homes(g), "\n") + "\n")},
	}
}

// metaData has what cloud-init takes whatever the user data says, and the variables of templates.
func metaData(g wire.Grant) string {
	fb := g.Plan.FirstBoot
	meta := "instance-id: " + quote(instanceID(g)) + "\n"
	if fb.Hostname != "" {
		meta += "local-hostname: " + quote(fb.Hostname) + "\n"
	}
	if len(fb.SSHKeys) > 0 {
		meta += "public-keys: " + quoteAll(fb.SSHKeys) + "\n"
	}
	if fb.UserData == "" {
		return meta
	}
	if fb.Hostname != "" { // templates written for EC2, OpenStack or Cluster API use ds.meta_data.hostname
		meta += "hostname: " + quote(fb.Hostname) + "\n"
	}
	// The mappings are there even if they are empty, or a template could not ask whether a label is set.
	labels := map[string]string{}
	values := map[string]any{"labels": labels}
	for name, value := range fb.Values {
		if key, isLabel := strings.CutPrefix(name, "labels."); isLabel {
			labels[key] = value
		} else {
			values[name] = value
		}
	}
	return meta + "lpmos: " + asYAML(values) + "\n"
}

// vendorData is a MIME message with a cloud-config and the scripts.
func vendorData(g wire.Grant, key hostKey) string {
	fb, homes := g.Plan.FirstBoot, homes(g)
	hasUserData := fb.UserData != ""
	config := ""
	if hasUserData {
		config = identity(fb)
	}
	if strings.Contains(fb.Hostname, ".") { // in the Debian family, only /etc/hosts knows the domain
		config += "manage_etc_hosts: localhost\n"
	}
	if g.Plan.Layout.KeepRoot { // not "mode: off", which would also stop the devices that the user data names
		config += "growpart: {devices: []}\n"
	}
	if key.private != "" {
		config += keepHostKeys
	}
	config = cloudConfig(config + keepOrder)

	scripts := ""
	if g.Plan.FastBoot != nil && len(homes) > 0 { // first, because the other hooks can take minutes
		scripts += mimePart("text/cloud-boothook", "lpmos-boot", bootHook(homes))
	}
	scripts += networkRepairPart(fb.NetworkConfig)
	if key.private != "" {
		scripts += mimePart("text/cloud-boothook", "lpmos-host-key", key.hook())
	}
	if len(fb.SSHPorts) > 0 {
		scripts += sshPortParts(fb.SSHPorts)
	}
	if g.Plan.Layout.GrowVolumes {
		scripts += mimePart("text/cloud-boothook", "lpmos-grow", growHook)
	}
	if g.Plan.Storage != nil {
		scripts += mimePart("text/cloud-boothook", "lpmos-disks", storageHook(*g.Plan.Storage, homes))
	}
	if hasUserData && len(fb.SSHKeys) > 0 {
		scripts += mimePart("text/cloud-boothook", "lpmos-merge", mergeHook(fb.SSHKeys))
	}
	if len(homes) > 0 {
		scripts += reportParts(instanceID(g), homes)
	}
	return mimeMessage(mimePart("text/cloud-config", "lpmos-config", config) + scripts)
}

// keepOrder keeps the packages of GRUB on Debian and Ubuntu from putting the disk first in
// the firmware's boot order at each update: the machine would never ask a node again.
// The question belongs to a package that is not installed, or cloud-init would warn that it
// cannot configure that one again.
const keepOrder = "apt:\n  debconf_selections:\n    lpmos: \"grub2 grub2/update_nvram boolean false\"\n"

// cloudConfig makes a document of keys. cloud-init warns of one without any: its schema
// wants a map.
func cloudConfig(keys string) string {
	if keys == "" {
		keys = "{}\n"
	}
	return "#cloud-config\n" + keys
}

// homes are the URLs the installed system may report to, best first.
func homes(g wire.Grant) []string {
	if g.PhoneHome == "" {
		return nil
	}
	return append([]string{g.PhoneHome}, g.PhoneAlso...)
}

// quoteAll formats a list of strings that is valid in both YAML and Python.
func quoteAll(list []string) string { return asYAML(list) }

// identity is the part of a cloud-config with the host name and the SSH keys.
func identity(fb wire.FirstBoot) string {
	var s string
	if fb.Hostname != "" {
		// Distributions differ in which of the two becomes the system's name. Setting both gives each its
		// usual behaviour.
		short, _, qualified := strings.Cut(fb.Hostname, ".")
		s += "hostname: " + quote(short) + "\n"
		if qualified {
			s += "fqdn: " + quote(fb.Hostname) + "\n"
		}
	}
	if len(fb.SSHKeys) > 0 {
		s += "ssh_authorized_keys:\n"
		for _, k := range fb.SSHKeys {
			s += "  - " + quote(k) + "\n"
		}
	}
	return s
}

// instanceID changes with every install, so that cloud-init runs again.
func instanceID(g wire.Grant) string { return fmt.Sprintf("%s-%d", g.TaskID, g.Generation) }

// marker is what this grant leaves on the disk.
func marker(g wire.Grant) wire.Marker {
	return wire.Marker{
		MachineID: g.Plan.MachineID, TaskID: g.TaskID,
		Generation: g.Generation, Image: g.Plan.Image.Digest, Issued: g.Issued,
	}
}

// seedVolume is the seed partition, ready to be written at byte off of a disk.
func seedVolume(g wire.Grant, files []disk.File, size int, off int64, sector int) ([]byte, error) {
	id := newGUID("seed", marker(g))
	return disk.MakeFAT(size, sector, uint32(off/int64(sector)), SeedLabel,
		binary.LittleEndian.Uint32(id[:]), files)
}

// quote makes a YAML scalar of any string.
func quote(s string) string { return asYAML(s) }

// asYAML writes JSON, which is YAML once the characters are escaped that PyYAML refuses or takes for the
// end of a line.
func asYAML(v any) string {
	var out strings.Builder
	for _, r := range string(mustJSON(v)) {
		if (r >= 0x7f && r <= 0x9f) || r == 0xfffe || r == 0xffff {
			_, _ = fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

// mustJSON encodes values that hold nothing json.Marshal can refuse.
func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("install: cannot encode: " + err.Error())
	}
	return b
}
