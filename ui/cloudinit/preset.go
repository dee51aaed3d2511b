package cloudinit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// presetPrefix starts the name of each part that came from a preset. Saved settings are told apart by it, so it must
// not change.
const presetPrefix = "preset "

// addedName is for a single file that an install adds to its preset's.
const addedName = "added user data"

// Preset is the user data of a named preset.
type Preset struct{ Name, UserData string }

// Add returns user data in which the preset's files take effect, and then those of own that the preset lacks. If
// either is for Ignition or Talos, which take one file, own replaces the preset's. Its errors are those of Combine.
func (p Preset) Add(own string) (string, error) {
	return p.add(Split(own), own)
}

// Refresh replaces the files that Add took from an earlier version of the preset by the current ones.
func (p Preset) Refresh(userData string) (string, error) {
	files := slices.DeleteFunc(Split(userData), isFromPreset)
	if len(files) == 0 {
		return p.UserData, nil
	}
	own, err := Combine(files)
	if err != nil {
		return "", err
	}
	return p.add(files, own)
}

// add takes the same user data twice, because only the files have names.
func (p Preset) add(files []File, own string) (string, error) {
	inherited := Split(p.UserData)
	files = slices.DeleteFunc(files, func(f File) bool { return hasText(inherited, f) })
	switch {
	case len(files) == 0:
		return p.UserData, nil
	case len(inherited) == 0, IsSingleFile(p.UserData), IsSingleFile(own):
		return own, nil
	}
	for i, f := range inherited {
		inherited[i].Name = nameInPreset(p.Name, f.Name)
	}
	for i, f := range files {
		files[i].Name = cmp.Or(f.Name, addedName)
	}
	return Combine(append(inherited, files...))
}

// MissingFrom returns the preset's files that the user data lacks.
func (p Preset) MissingFrom(userData string) []File {
	files := Split(userData)
	return slices.DeleteFunc(Split(p.UserData), func(f File) bool { return hasText(files, f) })
}

// ChangedSince reports whether Add made the user data from another version of the preset.
func (p Preset) ChangedSince(userData string) bool {
	inherited := slices.DeleteFunc(Split(userData), func(f File) bool { return !isFromPreset(f) })
	return len(inherited) > 0 && !slices.EqualFunc(inherited, Split(p.UserData), isSameText)
}

// IsSingleFile reports whether the user data is for a system that cannot combine files.
func IsSingleFile(userData string) bool {
	return slices.Contains([]wire.Format{wire.FormatIgnition, wire.FormatButane, wire.FormatTalos}, wire.FormatOf(userData))
}

func nameInPreset(preset, file string) string {
	return strings.TrimSuffix(presetPrefix+preset+": "+file, ": ")
}

func isFromPreset(f File) bool { return strings.HasPrefix(f.Name, presetPrefix) }

func hasText(files []File, f File) bool {
	return slices.ContainsFunc(files, func(other File) bool { return isSameText(f, other) })
}

// isSameText ignores the white space at the end, which editors and shells add and remove.
func isSameText(a, b File) bool {
	return strings.TrimRight(a.Text, " \t\n") == strings.TrimRight(b.Text, " \t\n")
}
