package bootmenu

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// entryFile is a file of loader/entries (UAPI.1, the Boot Loader Specification, type 1), or loader.conf.
type entryFile struct {
	name   string // without ".conf"
	folder File
	values map[string][]string
	// afterGap has the keys that follow an empty line, or a key without a value.
	afterGap map[string]bool
}

func parseEntry(text string) entryFile {
	e := entryFile{values: map[string][]string{}, afterGap: map[string]bool{}}
	gap := false
	for line := range strings.Lines(text) {
		line = strings.Trim(line, " \t\r\n")
		end := strings.IndexAny(line, blanks)
		switch {
		case strings.HasPrefix(line, "#"):
		case end < 0:
			gap = true
		default:
			key := line[:end]
			e.values[key] = append(e.values[key], strings.TrimLeft(line[end:], blanks))
			e.afterGap[key] = gap
		}
	}
	return e
}

// value returns the last value of a key, or "".
func (e entryFile) value(key string) string {
	values := e.values[key]
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

const maxEntries = 64

// namesIn returns the files of a folder that have a suffix and are not hidden. The folder need not exist.
func namesIn(folder File, suffix string) (names []string, err error) {
	if folder.Files == nil {
		return nil, nil
	}
	list, err := folder.Files.List(folder.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read %s: %w", folder.Path, err)
	}
	for _, e := range list {
		if !e.Folder && !strings.HasPrefix(e.Name, ".") && strings.HasSuffix(strings.ToLower(e.Name), suffix) {
			names = append(names, e.Name)
		}
	}
	if len(names) > maxEntries {
		return nil, fmt.Errorf("the image has more than %d boot entries", maxEntries)
	}
	return names, nil
}

func readEntries(folder File, read func(File) (string, error)) (list []entryFile, err error) {
	names, err := namesIn(folder, ".conf")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		text, err := read(folder.in(name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("boot entry %s is a broken symbolic link", name)
		}
		if err != nil {
			return nil, err
		}
		e := parseEntry(text)
		e.name, e.folder = name[:len(name)-len(".conf")], folder
		list = append(list, e)
	}
	return list, nil
}
