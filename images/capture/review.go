package capture

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// Review is what the user confirms.
type Review struct {
	OS         string `json:"os"`
	Files      int64  `json:"files"`
	FileBytes  int64  `json:"file_bytes"`
	ImageBytes int64  `json:"image_bytes"` // before it is prepared

	Partitions []string `json:"partitions"`
	// SplitFlags give the filesystems that are merged into the root their own partitions again.
	SplitFlags     []string  `json:"split_flags"`
	Merged         []string  `json:"merged"`
	LeftOutVolumes []string  `json:"left_out_volumes"`
	LeftOut        []LeftOut `json:"left_out"`
	// ResetHomes get the hidden entries of /etc/skel instead of their own, unless --keep names them.
	ResetHomes      []string `json:"reset_homes"`
	Kept            []string `json:"kept"`
	Edited          []string `json:"edited"`
	AddedPackages   []string `json:"added_packages"`
	PossibleSecrets []string `json:"possible_secrets"`

	DefaultUser      string   `json:"default_user"` // gets the install's SSH keys, and sudo
	PasswordsLocked  bool     `json:"passwords_locked"`
	PasswordAccounts []string `json:"password_accounts"` // that have one on the source
	KeyAccounts      []string `json:"key_accounts"`      // whose authorized_keys are kept

	Warnings []string `json:"warnings"`
}

// LeftOut lists the paths and patterns that stay out of the image for one reason.
type LeftOut struct {
	Reason string   `json:"reason"`
	Paths  []string `json:"paths"`
}

func (c *Capture) review() Review {
	m, found := c.machine, c.survey
	r := Review{OS: m.name(), Files: found.files, FileBytes: found.bytes(), ImageBytes: c.Plan.imageBytes(),
		LeftOutVolumes: c.storage.leftAlone, LeftOut: found.leftOutByReason(), Kept: c.Plan.Selection.Keep,
		Edited: slices.Sorted(slices.Values(found.edited)), AddedPackages: m.missingPackages(),
		PossibleSecrets: found.possibleSecrets(),
		DefaultUser:     m.defaultUser(), PasswordsLocked: found.filter.editorOf(shadowFile) != nil, PasswordAccounts: m.withPassword}
	for _, v := range c.Plan.Volumes {
		name := "BIOS boot"
		if v.Mount != "" {
			name = v.Mount + " " + v.Type
		}
		r.Partitions = append(r.Partitions, fmt.Sprintf("%s (%s, from %s)", name, size(v.Size), v.device))
	}
	for _, mounted := range c.storage.copied {
		if mounted.dir == "/" || mounted.dir == "/boot" {
			continue
		}
		r.Merged = append(r.Merged, mounted.dir)
		if examine.CheckMountPoint(mounted.dir) == nil {
			r.SplitFlags = append(r.SplitFlags, splitFlag(mounted, found.byMount[mounted.dir]))
		}
	}
	for _, h := range c.Plan.ResetHomes {
		r.ResetHomes = append(r.ResetHomes, string(h.Name))
	}
	for _, a := range m.accounts {
		home := a.home
		if at := slices.IndexFunc(c.Plan.Selection.Homes, func(h Home) bool { return string(h.Name) == home }); at >= 0 {
			home = string(c.Plan.Selection.Homes[at].Dir)
		}
		if slices.Contains(found.authorized, path.Join(home, ".ssh/authorized_keys")) {
			r.KeyAccounts = append(r.KeyAccounts, a.name)
		}
	}
	slices.Sort(r.KeyAccounts)
	if slices.Contains(r.PasswordAccounts, r.DefaultUser) && !r.PasswordsLocked {
		r.Warnings = append(r.Warnings, "cloud-init locks the password of "+r.DefaultUser+" on each clone, because that is its default account")
	}
	for _, name := range c.personalDatabases {
		r.Warnings = append(r.Warnings, "a user is running "+name+"; stop it first if clones need its data")
	}
	r.Warnings = append(r.Warnings, sshdWarnings(m.sshd)...)
	for _, list := range []*[]string{&r.SplitFlags, &r.Merged, &r.LeftOutVolumes, &r.ResetHomes, &r.Kept, &r.Edited, &r.AddedPackages,
		&r.PossibleSecrets, &r.PasswordAccounts, &r.KeyAccounts, &r.Warnings} {
		*list = append([]string{}, *list...) // scripts get [] instead of null
	}
	return r
}

func splitFlag(m mount, data int64) string {
	const gb = 1e9
	flag := fmt.Sprintf("--split %s=%dGB", m.dir, roundUp(data+data/4, gb)/gb+1)
	for _, option := range []string{"nodev", "nosuid", "noexec"} {
		if slices.Contains(m.options, option) {
			flag += "," + option
		}
	}
	return flag
}

// defaultUser is the account that cloud-init creates: the configured one, or else that of the distribution's package.
func (m *machine) defaultUser() string {
	switch id := m.release["ID"]; {
	case m.cloudUser != "":
		return m.cloudUser
	case id == "rhel", id == "centos":
		return "cloud-user"
	case m.isLike("ubuntu"):
		return "ubuntu"
	case m.isLike("debian"):
		return "debian"
	default:
		name, _, _ := strings.Cut(id, "-")
		return name
	}
}

// leftOutByReason names the files, or their pattern if it matches many.
func (v *survey) leftOutByReason() (groups []LeftOut) {
	for _, reason := range []string{reasonIdentity, reasonSecret, ReasonKey, reasonHome, reasonNetwork, reasonHardware,
		reasonTemporary, reasonExcluded} {
		var paths []string
		for r, names := range v.leftOut {
			switch {
			case r.reason != reason:
			case r == coveredRule:
				for _, name := range names {
					paths = append(paths, path.Dir(name)+"/*")
				}
			case len(names) > 3 && path.IsAbs(r.text):
				paths = append(paths, r.text)
			default:
				paths = append(paths, names...)
			}
		}
		slices.Sort(paths)
		if len(paths) > 0 {
			groups = append(groups, LeftOut{Reason: reason, Paths: slices.Compact(paths)})
		}
	}
	return groups
}
