package imagecmd

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// storedName is what a file is called in a profile. Names end up in URLs and scripts, so every character
// that means something there becomes an underscore. A long name keeps its end, which has the extension.
func storedName(path string) string {
	const longest = 64
	name := strings.Map(func(r rune) rune {
		if r < 0x80 && fleet.CheckFileName("a"+string(r)) == nil {
			return r
		}
		return '_'
	}, filepath.Base(path))
	name = name[max(0, len(name)-longest):]
	name = strings.TrimLeft(name, "._-")
	if name == "" {
		return "file"
	}
	return name
}

// useStoredNames says which files get another name, and makes the templates follow.
func (f profileFiles) useStoredNames(notes io.Writer, w *types.ProfileRequest, own []fleet.AnswerFile) {
	var pairs []string
	for _, path := range slices.Concat([]string{f.kernel, f.bios, f.uefi}, f.initrds, f.files, f.answers) {
		given, stored := filepath.Base(path), storedName(path)
		if path == "" || given == stored {
			continue
		}
		_, _ = fmt.Fprintf(cli.Folded(notes), "note: %q is stored as %s in the profile\n", given, stored)
		for _, before := range []string{"file:", "tree:", "{{answers}}"} {
			pairs = append(pairs, before+given, before+stored)
		}
	}
	rename := strings.NewReplacer(pairs...)
	w.Args, w.Script = rename.Replace(w.Args), rename.Replace(w.Script)
	for i := range own {
		own[i].Text = rename.Replace(own[i].Text)
	}
}
