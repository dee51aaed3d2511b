package view

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// SettingsView holds user data, so it is for operators only. img may be nil.
func SettingsView(sp fleet.Spec, img *fleet.Image) types.SettingsView {
	v := types.SettingsView{Hash: sp.Hash(), Preset: sp.Preset, Image: sp.ImageName(), EraseOthers: sp.EraseOthers, NetworkText: NetworkText(sp.Settings),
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
		v.UserDataNote = "may set additional SSH keys or passwords"
	}
	return v
}

// InstallSettings is settingsView, or nil for a spec that installs nothing. m and p may be nil.
func InstallSettings(sp fleet.Spec, img *fleet.Image, m *fleet.Machine, p *wire.Plan, a planner.Addressing) *types.SettingsView {
	if sp.OnlyErases() {
		return nil
	}
	v := SettingsView(sp, img)
	if p != nil {
		v.Login = loginText(sp, img, cloudinit.RequiredBy(sp.UserData).MissingFrom(p.FirstBoot.Values)...)
	}
	switch {
	case m == nil: // no record can override the settings yet
	case !KeepsNetwork(m, sp.Settings):
		v.NetworkText = ResolvedNetworkText(sp.Settings, AddressingParts(a), IsIPv6Only(a))
	case sp.Network == nil && m.Inventory.HostNetwork() == nil:
		v.NetworkText = withParts("same as now: "+m.Inventory.Uplink.String(), AddressingParts(planner.Addressing{DNS: a.DNS}))
	default:
		v.NetworkText = "current settings are kept (see the plan notes)"
	}
	return &v
}

// KeepsNetwork reports whether the machine, which may be nil, keeps the network that it came in with.
func KeepsNetwork(m *fleet.Machine, s fleet.Settings) bool {
	return m != nil && m.Inventory != nil && m.Inventory.Uplink != nil && s.Profile == "" && planner.KeepsNetwork(m.ForPlanner(), s)
}

func keyView(line string) types.KeyView {
	key, comment, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err != nil {
		return types.KeyView{Comment: plain.Clip(line, maxKeyText), Fingerprint: "unreadable"}
	}
	return types.KeyView{Comment: cmp.Or(comment, "(no comment)"), Fingerprint: ssh.FingerprintSHA256(key)}
}

// SharedNotes returns, by the hash of settings, the notes that all plans with those settings have.
func SharedNotes(rows []types.ReviewRow) map[string][]string {
	shared := map[string][]string{}
	for _, row := range rows {
		if row.Erase == nil { // it has no plan
			continue
		}
		notes, seen := shared[row.SettingsHash]
		if !seen {
			notes = slices.Clone(row.AllNotes)
		}
		shared[row.SettingsHash] = slices.DeleteFunc(notes, func(note string) bool { return !slices.Contains(row.AllNotes, note) })
	}
	return shared
}

// Losses warns of what the machine was installed with and would not get again. m may be nil.
func Losses(st *fleet.State, m *fleet.Machine, now fleet.Settings) (warnings []string) {
	if m == nil || now.OnlyErases() {
		return nil
	}
	was, known := st.InstalledWith(m)
	if !known {
		return nil
	}
	keeps := KeepsNetwork(m, now)
	isListed := keeps && m.Inventory.HostNetwork() != nil // by the plan, from what the machine really has
	if loss := networkLoss(m.Name, was.Settings, now); loss != "" && !isListed {
		if keeps && now.Network == nil {
			loss = m.Name + " was installed with custom network settings; this install keeps only the connection to the node"
		}
		warnings = append(warnings, loss)
	}
	if was.UserData != "" && now.UserData == "" {
		warnings = append(warnings, m.Name+" was installed with user data; this install has none")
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
		warnings = append(warnings, m.Name+" has SSH keys that this install does not include: "+plain.Clip(wordList(lost), maxKeyText))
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

// maxKeyText is how many bytes of the text of keys are shown.
const maxKeyText = 200
