package sitecmd

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/site"
)

// secretWords only raise a doubt: no pattern knows what is secret.
var secretWords = lazyregexp.New(`(?i)passw|rootpw|secret|token|private[ _]key|auth_?key|\bkey:|\$[56y]\$`)

// warnOfSecrets checks the texts that an export contains in full, because they rarely hold a secret.
func warnOfSecrets(w io.Writer, s *site.Site) {
	for _, p := range s.Presets {
		if secretWords.MatchString(p.NetworkConfig) {
			cli.Row(w, "warning: the network file of preset "+p.Name+" may contain a secret; check it before you commit the export")
		}
	}
	for _, p := range s.Profiles {
		if secretWords.MatchString(p.Args + "\n" + p.Script) {
			cli.Row(w, "warning: the arguments or script of profile "+p.Name+" may contain a secret; move it to an answer file")
		}
	}
}

// saveSecret writes the text of a reference, which may be nil, so that neither other users nor git pick it up.
func saveSecret(root *os.Root, to *site.Reference, text string) error {
	if to == nil {
		return nil
	}
	if err := root.MkdirAll(filepath.Dir(to.File), 0o700); err != nil {
		return err
	}
	if err := ignoreSecrets(root); err != nil {
		return err
	}
	return atomicfile.WriteIn(root, to.File, 0o600, func(f *os.File) error {
		_, err := f.WriteString(text)
		return err
	})
}

// ignoreSecrets has git ignore the secrets folder. Existing rules come last, so that their exceptions still apply.
func ignoreSecrets(root *os.Root) error {
	name := filepath.Join(site.SecretsFolder, ".gitignore")
	rules, err := root.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if slices.Contains(strings.Split(string(rules), "\n"), "*") {
		return nil
	}
	return root.WriteFile(name, append([]byte("*\n"), rules...), 0o600)
}
