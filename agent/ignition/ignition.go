// Package ignition writes the first-boot data of Fedora CoreOS and Flatcar.
//
// The user's own file is not taken apart. Ours names it as one to merge, so Ignition itself combines
// them, whatever its version: lists such as the keys are joined, and otherwise the user's file wins.
package ignition

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/mount"
	"github.com/lpmos/lpmos/agent/sshport"
	"github.com/lpmos/lpmos/agent/storage"
	"github.com/lpmos/lpmos/agent/wire"
)

// version is the oldest that every Ignition 2 reads.
const version = "3.0.0"

// Setup is what one system is told.
type Setup struct {
	wire.FirstBoot
	BootMAC string   // the NIC that uses DHCP if the plan has no network configuration
	Homes   []string // the URLs to report to
	// HostKey and PublicHostKey are the files of an Ed25519 SSH host key, or empty.
	HostKey, PublicHostKey string

	// Storage is nil for a system on one disk. Its data partitions have their GUIDs.
	Storage *wire.Storage
	// An OS that sets up its own mirror repartitions both disks. ESPs are the partition GUIDs that the agent's boot
	// entries use to find the disks afterwards. SeedStart is where the marker's partition starts on the first disk.
	ESPs      [2]disk.GUID
	SeedStart uint64
}

// Path is where the system reads its file, in the partition that the plan names.
func Path(system wire.Configurer) string {
	if system == wire.ConfigFlatcar {
		return "config.ign"
	}
	return "ignition/config.ign"
}

// Files returns what goes into that partition. builtIn is the file that the image already has at Path, if
// any, which is merged beneath ours.
func (s Setup) Files(builtIn string) []mount.File {
	text := s.config()
	if strings.TrimSpace(builtIn) != "" {
		text = encode(object{"ignition": header(builtIn, text)})
	}
	files := []mount.File{{Path: Path(s.System), Data: []byte(text)}}
	if s.System == wire.ConfigCoreOS {
		// With these, Ignition has the planned network for what the user's file tells it to fetch.
		for _, f := range keyfiles(s.Links) {
			files = append(files, mount.File{Path: "coreos-firstboot-network/" + f.name, Data: []byte(f.text)})
		}
	}
	return files
}

type object = map[string]any

func (s Setup) config() string {
	files, units := s.networkFiles(), []object{}
	if s.Hostname != "" {
		files = append(files, file("/etc/hostname", 0o644, s.Hostname+"\n"))
	}
	if len(s.Homes) > 0 {
		files = append(files, file(reportScriptPath, 0o600, reportScript(s.Homes)))
		units = append(units, object{"name": wire.ReportUnit, "enabled": true, "contents": reportUnit})
	}
	if s.HostKey != "" {
		const path = "/etc/ssh/ssh_host_ed25519_key"
		files = append(files, file(path, 0o600, s.HostKey), file(path+".pub", 0o644, s.PublicHostKey+"\n"))
	}
	if len(s.SSHPorts) > 0 {
		files = append(files, file(sshPortScriptPath, 0o600, sshport.Script(s.SSHPorts)))
		units = append(units, object{"name": sshPortUnitName, "enabled": true, "contents": sshPortUnit})
	}
	section := object{}
	if s.Storage != nil {
		for _, f := range storage.Files(*s.Storage, s.Homes, s.System) {
			files = append(files, file(f.Path, f.Mode, f.Data))
		}
		units = append(units, object{"name": storage.MountUnit, "enabled": true}, object{"name": storage.ReportUnit, "enabled": true})
		if s.Storage.Mirror != nil {
			s.describeMirror(section)
		}
	}
	section["files"] = files
	config := object{"ignition": header(), "storage": section, "systemd": object{"units": units}}
	if wire.FormatOf(s.UserData) != wire.FormatNone {
		config["ignition"] = header(s.FilledUserData())
	}
	if len(s.SSHKeys) > 0 {
		keys := slices.Compact(slices.Sorted(slices.Values(s.SSHKeys))) // Ignition refuses a key that is given twice
		config["passwd"] = object{"users": []object{{"name": wire.IgnitionUser, "sshAuthorizedKeys": keys}}}
	}
	return encode(config)
}

// header is the section "ignition" of a file that merges others, in their order.
func header(merge ...string) object {
	sources := []object{}
	for _, text := range merge {
		sources = append(sources, object{"source": wire.DataURL(text)})
	}
	return object{"version": version, "config": object{"merge": sources}}
}

func file(path string, mode int, text string) object {
	return object{"path": path, "mode": mode, "overwrite": true, "contents": object{"source": wire.DataURL(text)}}
}

// encode cannot fail: a config holds only strings, numbers and truth values.
func encode(config object) string {
	text, _ := json.MarshalIndent(config, "", "  ")
	return string(text) + "\n"
}
