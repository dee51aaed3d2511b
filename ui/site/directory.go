package site

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// Gap is a file that adds nothing to a site, although it seems meant to. Pruning would remove what it should
// have declared.
type Gap struct{ File, Why string }

func (g Gap) String() string { return g.File + " " + g.Why }

// listing sorts the files that were found into those that are read and the others.
type listing struct {
	read    []string
	skipped []skippedFile
}

type skippedFile struct {
	path     string
	referred bool // it lies in FilesFolder or SecretsFolder
}

// add lists a file itself, or those in and below a directory.
func (l *listing) add(path string) error {
	if path == "-" || !isDirectory(path) {
		l.read = append(l.read, path) // opening it says what is wrong
		return nil
	}
	before := len(l.read)
	err := l.addBelow(path, 0, false)
	if err == nil && len(l.read) == before {
		return fmt.Errorf("the directory %s has no *.yaml or *.yml files", path)
	}
	return err
}

// addBelow follows links: machines that were skipped in silence would be pruned.
func (l *listing) addBelow(dir string, depth int, referred bool) error {
	const maxDepth = 16
	if depth > maxDepth {
		return fmt.Errorf("%s is more than %d directories deep; check for a symlink loop", dir, maxDepth)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name, path := entry.Name(), filepath.Join(dir, entry.Name())
		isHidden, isDir := strings.HasPrefix(name, "."), isDirectory(path)
		switch {
		case !referred && (name == FilesFolder || name == SecretsFolder):
			_ = l.addBelow(path, depth+1, true) // secrets need not be at hand
		case isDir && isHidden:
		case isDir:
			if err := l.addBelow(path, depth+1, referred); err != nil {
				return err
			}
		case !referred && !isHidden && hasExtension(name, ".yaml", ".yml"):
			l.read = append(l.read, path)
		default:
			l.skipped = append(l.skipped, skippedFile{path, referred})
		}
	}
	return nil
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func hasExtension(name string, extensions ...string) bool {
	return slices.Contains(extensions, strings.ToLower(filepath.Ext(name)))
}

// gaps looks into the skipped files. It passes over manuals, and over the backup, template or encrypted form of
// a file that is read, such as rack.yaml.age beside rack.yaml.
func (l *listing) gaps() (all []Gap) {
	isRead := map[string]bool{}
	for _, path := range l.read {
		isRead[filepath.Clean(path)] = true
	}
	for _, f := range l.skipped {
		isCovered := isRead[strings.TrimSuffix(f.path, "~")] || isRead[strings.TrimSuffix(f.path, filepath.Ext(f.path))]
		if isCovered || hasExtension(f.path, ".md", ".rst", ".adoc") {
			continue
		}
		if why := f.doubt(); why != "" {
			all = append(all, Gap{f.path, why})
		}
	}
	return all
}

// doubt says why the file may be a part of the site, or is empty.
func (f skippedFile) doubt() string {
	info, err := os.Stat(f.path)
	if err == nil && (!info.Mode().IsRegular() || info.Size() > MaxBytes) {
		return ""
	}
	in, err := readInput(f.path, nil, MaxBytes)
	text, _ := textfile.DecodeAnySize(f.path, in.Data) // what is no text is no site
	tool := textfile.EncryptedWith(in.Data)
	switch {
	case keyOfSite().MatchString(text):
		return "looks like a site file but was skipped; specify it with -f, or move it out of the directory"
	case f.referred || strings.HasPrefix(filepath.Base(f.path), "."):
		return ""
	case err != nil:
		return "cannot be read and may be a site file; fix it, or move it out of the directory"
	case tool != "":
		return "is encrypted with " + tool + " and may be a site file; decrypt it, or move it into " + SecretsFolder + "/"
	}
	return ""
}

// keyOfSite matches a key at the top of a site in YAML or JSON, and none of its schema. It does not parse, so that
// it finds a file that has mistakes, too.
var keyOfSite = sync.OnceValue(func() *regexp.Regexp {
	var names []string
	for _, k := range keysOf(reflect.TypeFor[Site]()) {
		names = append(names, k.name)
	}
	return regexp.MustCompile(fmt.Sprintf(`(?m)^["']?(%s)["']?:|\A\s*\{\s*"?(%[1]s)"?\s*:|"(%[1]s)"\s*:\s*\[`, strings.Join(names, "|")))
})
