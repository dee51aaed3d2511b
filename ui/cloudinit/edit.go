package cloudinit

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Part is a file of user data as an editor shows it. Preset names the preset that an install took it from, if any.
type Part struct{ Name, Text, Preset string }

// Parts returns user data as plain text. The parts of a MIME message that Combine did not write are read-only, because
// Join would change their types and the way they merge.
func Parts(userData string) (parts []Part, isReadOnly bool) {
	files := Split(userData)
	if len(files) == 1 && files[0].Text == userData {
		for _, leaf := range merge(userData).leaves {
			if !utf8.ValidString(leaf.Text) {
				leaf.Text = "(binary data)"
			}
			parts = append(parts, Part{Name: leaf.Name, Text: leaf.Text})
		}
		if len(parts) > 0 {
			return parts, true
		}
	}
	for _, f := range files {
		part := Part{Name: f.Name, Text: f.Text}
		if isFromPreset(f) {
			part.Preset, part.Name, _ = strings.Cut(strings.TrimPrefix(f.Name, presetPrefix), ": ")
		}
		parts = append(parts, part)
	}
	return parts, false
}

// Join reverses Parts, and leaves out blank parts. A part after those of a preset gives the same result as Preset.Add.
// Its errors are those of Combine.
func Join(parts []Part) (string, error) {
	var files []File
	isNamed := false
	for i, part := range parts {
		if strings.TrimSpace(part.Text) == "" {
			continue
		}
		name := cmp.Or(part.Name, "part-"+strconv.Itoa(i+1))
		isOnlyAddition := i > 0 && i == len(parts)-1 && !slices.ContainsFunc(parts[:i], func(p Part) bool { return p.Preset == "" })
		switch {
		case part.Preset != "":
			name = nameInPreset(part.Preset, part.Name)
		case isOnlyAddition:
			name = cmp.Or(part.Name, addedName)
		}
		isNamed = part.Name != ""
		files = append(files, File{Name: name, Text: part.Text})
	}
	if len(files) == 0 {
		return "", nil
	}
	if len(files) == 1 && isNamed && files[0].checkCombinable() == nil { // plain text has no place for a name
		return combineAll(files)
	}
	return Combine(files)
}
