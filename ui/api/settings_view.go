package api

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// SettingsView is what a review shows of install settings.
type SettingsView struct {
	Hash          string             `json:"hash" doc:"The settings_hash of the rows that get these settings"`
	Preset        string             `json:"preset,omitempty"`
	Image         string             `json:"image"`
	EraseOthers   wire.EraseMethod   `json:"erase_others,omitempty" doc:"The method by which the other disks are emptied"`
	Mirror        bool               `json:"mirror,omitempty" doc:"The system is put on two disks"`
	Data          []fleet.DataDisks  `json:"data,omitempty"`
	OldData       fleet.OldData      `json:"old_data,omitempty" enum:"keep,erase" doc:"What becomes of the data disks of an earlier install"`
	FastBoot      bool               `json:"fast_boot,omitempty" doc:"A fast boot is asked for. Each plan says whether its machine gets one"`
	Keys          []KeyView          `json:"keys,omitempty"`
	NetworkText   string             `json:"network_text" doc:"The network in one line"`
	Network       *fleet.NetworkForm `json:"network,omitempty"`
	NetworkConfig string             `json:"network_config,omitempty"`
	UserData      string             `json:"user_data,omitempty"`
	UserDataNote  string             `json:"user_data_note,omitempty" doc:"Present if the user data may grant access that keys does not list"`
	Login         string             `json:"login" doc:"The user to log in as, in words"`
	Notes         []string           `json:"notes,omitempty" doc:"In the review of a batch: the notes that all plans with these settings share"`
}

// KeyView is a public key as people compare it.
type KeyView struct {
	Comment     string `json:"comment"`
	Fingerprint string `json:"fingerprint" doc:"As ssh-keygen -l prints it"`
	InUserData  bool   `json:"in_user_data,omitempty"`
}

// settingsView holds user data, so it is for operators only. img may be nil.
func settingsView(sp fleet.Spec, img *fleet.Image) SettingsView {
	v := SettingsView{Hash: sp.Hash(), Preset: sp.Preset, Image: sp.Image, EraseOthers: sp.EraseOthers, NetworkText: NetworkText(sp.Settings),
		Network: sp.Network, NetworkConfig: sp.NetworkConfig, UserData: sp.UserData, Login: loginText(sp, img),
		Mirror: sp.Mirror, Data: sp.Data, OldData: sp.OldData, FastBoot: sp.FastBoot}
	for _, line := range sp.SSHKeys {
		v.Keys = append(v.Keys, keyView(line))
	}
	for _, line := range cloudinit.KeysIn(sp.UserData) {
		key := keyView(line)
		key.InUserData = true
		v.Keys = append(v.Keys, key)
	}
	if cloudinit.MayGiveLogin(sp.UserData) {
		v.UserDataNote = "it may set keys or passwords of its own"
	}
	return v
}

// installSettings is settingsView, or nil for a spec that installs nothing.
func installSettings(sp fleet.Spec, img *fleet.Image) *SettingsView {
	if sp.OnlyErases() {
		return nil
	}
	return new(settingsView(sp, img))
}

func keyView(line string) KeyView {
	key, comment, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err != nil {
		return KeyView{Comment: plain.Clip(line, maxKeyText), Fingerprint: "unreadable"}
	}
	return KeyView{Comment: cmp.Or(comment, "(no comment)"), Fingerprint: ssh.FingerprintSHA256(key)}
}

// showSettings adds the settings of the rows to a review, each once.
func (v *Review) showSettings(d *batchDraft) {
	shown := map[string]bool{}
	for i, row := range d.rows {
		if row.err != nil || row.task.Spec.OnlyErases() {
			continue
		}
		sp := row.task.Spec
		hash := sp.Hash()
		v.Machines[i].SettingsHash = hash
		v.Machines[i].Warnings = append(v.Machines[i].Warnings, losses(d.state, row.machine, sp.Settings)...)
		if !shown[hash] {
			shown[hash] = true
			v.Settings = append(v.Settings, settingsView(sp, d.state.Image(sp.Image)))
		}
	}
	notes := sharedNotes(v.Machines)
	for i := range v.Settings {
		v.Settings[i].Notes = notes[v.Settings[i].Hash]
	}
}

// sharedNotes returns, by the hash of settings, the notes that all plans with those settings have.
func sharedNotes(rows []ReviewRow) map[string][]string {
	shared := map[string][]string{}
	for _, row := range rows {
		if row.Erase == nil { // it has no plan
			continue
		}
		notes, seen := shared[row.SettingsHash]
		if !seen {
			notes = slices.Clone(row.notes)
		}
		shared[row.SettingsHash] = slices.DeleteFunc(notes, func(note string) bool { return !slices.Contains(row.notes, note) })
	}
	return shared
}

// losses warns of what the machine was installed with and would not get again. m may be nil.
func losses(st *fleet.State, m *fleet.Machine, now fleet.Settings) (warnings []string) {
	if m == nil || now.OnlyErases() {
		return nil
	}
	was, known := st.InstalledWith(m)
	if !known {
		return nil
	}
	if loss := networkLoss(m.Name, was.Settings, now); loss != "" {
		warnings = append(warnings, loss)
	}
	if was.UserData != "" && now.UserData == "" {
		warnings = append(warnings, m.Name+" was installed with user data; this gives none")
	}
	kept := map[string]bool{}
	for _, line := range now.SSHKeys {
		kept[keyView(line).Fingerprint] = true
	}
	var lost []string
	for _, line := range was.SSHKeys {
		if key := keyView(line); !kept[key.Fingerprint] {
			lost = append(lost, key.Comment)
		}
	}
	if len(lost) > 0 {
		warnings = append(warnings, m.Name+" has SSH keys that this does not give: "+clip(wordList(lost)))
	}
	return warnings
}

// wordList joins words as in "a, b and c".
func wordList(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// InstalledWith is what everybody may see of how a machine was installed.
type InstalledWith struct {
	Preset      string `json:"preset,omitempty"`
	NetworkText string `json:"network_text"`
}

func installedWith(st *fleet.State, m *fleet.Machine) *InstalledWith {
	sp, known := st.InstalledWith(m)
	if !known {
		return nil
	}
	return &InstalledWith{Preset: sp.Preset, NetworkText: NetworkText(sp.Settings)}
}

// maxKeyText is how many bytes of a key's own text are shown.
const maxKeyText = 200
