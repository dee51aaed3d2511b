package sitecmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/ui/site"
)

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
