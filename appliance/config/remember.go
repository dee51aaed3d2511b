package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"syscall"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// Remember appends the interfaces to a configuration file that has none, and leaves the rest
// unchanged. A missing file is created world-readable: nothing in it is secret.
func Remember(file string, interfaces []Interface) error {
	old, err := os.ReadFile(file)
	made := errors.Is(err, fs.ErrNotExist)
	if err != nil && !made {
		return fmt.Errorf("cannot update the configuration file: %w", err)
	}
	now, err := remembering(file, old, interfaces)
	if err != nil {
		return fmt.Errorf("cannot update the configuration file: %w", err)
	}
	if _, absent := os.Stat(filepath.Dir(file)); made && absent != nil {
		// Whatever root's umask, the node's user has to get in.
		err = cmp.Or(os.MkdirAll(filepath.Dir(file), 0o755), os.Chmod(filepath.Dir(file), 0o755))
	}
	if err == nil {
		err = replace(file, now)
	}
	if err != nil {
		return fmt.Errorf("cannot update the configuration file: %w", err)
	}
	return nil
}

// remembering returns the new content. It parses the result again, because the file may end in a way
// that nothing can be appended to.
func remembering(file string, old []byte, interfaces []Interface) ([]byte, error) {
	if interfaces == nil {
		interfaces = []Interface{}
	}
	var before, after Config
	text, err := textfile.Decode(file, old)
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(old, 0) >= 0 { // UTF-16 has to be converted before appending
		old = []byte(text)
	}
	keys, _, err := parseYAML(file, text, &before, false)
	if err != nil {
		return nil, err
	}
	if slices.Contains(keys, "interfaces") {
		return nil, fmt.Errorf("%s already lists interfaces", file)
	}
	added, err := yaml.Dump(struct {
		Interfaces []Interface `yaml:"interfaces"`
	}{interfaces}, yaml.WithCompactSeqIndent(false), yaml.WithLineWidth(-1))
	if err != nil {
		return nil, err
	}
	now := append([]byte(nil), old...)
	if len(now) == 0 {
		now = append(now, "# LPMOS node configuration. Run lpmos config reference to list all keys.\n"...)
	} else if now[len(now)-1] != '\n' {
		now = append(now, '\n')
	}
	now = append(now, "\n# Added by lpmos up from your answers.\n"...)
	now = append(now, added...)
	if text, err = textfile.Decode(file, now); err != nil {
		return nil, err
	}
	if _, _, err := parseYAML(file, text, &after, false); err != nil {
		return nil, err
	}
	before.Interfaces = interfaces
	if len(after.Interfaces) == 0 {
		after.Interfaces = []Interface{}
	}
	if !reflect.DeepEqual(before, after) {
		return nil, fmt.Errorf("cannot append to %s; add these lines manually:\n%s", file, added)
	}
	return now, nil
}

// replace rewrites a file atomically, keeping its owner and permissions.
func replace(file string, content []byte) error {
	mode := fs.FileMode(0o644)
	owner := func(*os.File) error { return nil }
	if info, err := os.Stat(file); err == nil {
		mode = info.Mode().Perm()
		was := info.Sys().(*syscall.Stat_t)
		owner = func(f *os.File) error { return f.Chown(int(was.Uid), int(was.Gid)) }
	}
	if real, err := filepath.EvalSymlinks(file); err == nil {
		file = real // keep the symlink
	}
	return atomicfile.WriteFunc(file, 0o600, func(f *os.File) error {
		_, err := f.Write(content)
		return errors.Join(err, owner(f), f.Chmod(mode))
	})
}
