package fleet

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// shownSettings are the settings whose values go into the audit. Viewers read it, and others may hold secrets.
var shownSettings = []string{"image", "disk", "names", "erase_others", "mirror", "old_data"}

// presetChanges lists for the audit what saving a preset changes. old is nil for a new one.
func presetChanges(old, saved *Preset) (changes []audit.Phrase) {
	var before Settings
	if old != nil {
		before = old.Settings
	}
	was, is := settingsByName(before), settingsByName(saved.Settings)
	names := slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		switch {
		case name == "ssh_keys", plain.JSON(was[name]) == plain.JSON(is[name]):
		case slices.Contains(shownSettings, name):
			changes = append(changes, audit.Phrase{Kind: "setting_changed", Args: audit.Args{"setting": name, "from": was[name], "to": is[name]}})
		default:
			changes = append(changes, audit.Phrase{Kind: "setting_edited", Args: audit.Args{"setting": name, "added": was[name] == nil, "removed": is[name] == nil}})
		}
	}
	for _, key := range saved.SSHKeys {
		if !slices.Contains(before.SSHKeys, key) {
			changes = append(changes, audit.Phrase{Kind: "key_added", Args: audit.Args{"key": keyPhrase(key)}})
		}
	}
	for _, key := range before.SSHKeys {
		if !slices.Contains(saved.SSHKeys, key) {
			changes = append(changes, audit.Phrase{Kind: "key_removed", Args: audit.Args{"key": keyPhrase(key)}})
		}
	}
	return changes
}

// settingsByName returns the settings that are set, so that a new one is compared without further code.
func settingsByName(set Settings) (byName map[string]any) {
	_ = json.Unmarshal([]byte(plain.JSON(set)), &byName) // it is an object
	return byName
}

// keyPhrase names a line of authorized_keys by its comment and by the fingerprint that ssh-keygen -l shows.
func keyPhrase(line string) audit.Phrase {
	key, comment := []byte(line), ""
	fields := strings.Split(strings.ReplaceAll(line, "\t", " "), " ")
	for i, field := range fields {
		decoded, err := base64.StdEncoding.DecodeString(field)
		if err == nil && strings.HasPrefix(field, "AAAA") { // a key begins with the length of its type's name
			key, comment = decoded, strings.Join(fields[i+1:], " ")
			break
		}
	}
	sum := sha256.Sum256(key)
	return audit.Phrase{Kind: "ssh_key", Args: audit.Args{"comment": strings.Trim(comment, " "), "fingerprint": "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])}}
}
