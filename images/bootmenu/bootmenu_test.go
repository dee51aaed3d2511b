package bootmenu

import (
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
)

// tree is a file system: the texts of files by their paths. Each file named k… or i… exists, in any folder.
type tree map[string]string

// files makes a tree comparable.
type files struct{ tree }

func (t tree) ReadFile(name string, limit int64) ([]byte, error) {
	name = path.Join("/", name)
	text, found := t[name]
	_, notFolder := t.List(name)
	switch {
	case found:
		return []byte(text[:min(int64(len(text)), limit)]), nil
	case notFolder == nil:
		return nil, fs.ErrInvalid
	case strings.IndexAny(path.Base(name), "ki") == 0:
		return []byte("x"), nil
	}
	return nil, fs.ErrNotExist
}

func (t tree) List(folder string) (list []disk.Entry, err error) {
	for name := range t {
		below, found := strings.CutPrefix(name, strings.TrimSuffix(path.Join("/", folder), "/")+"/")
		first, _, isFolder := strings.Cut(below, "/")
		if found {
			list = append(list, disk.Entry{Name: first, Folder: isFolder})
		}
	}
	if len(list) == 0 {
		return nil, fs.ErrNotExist
	}
	slices.SortFunc(list, func(a, b disk.Entry) int { return strings.Compare(a.Name, b.Name) })
	return slices.Compact(list), nil
}

func (t tree) Locate(name string) ([]disk.Extent, error) {
	return []disk.Extent{{Start: int64(crc32.ChecksumIEEE([]byte(path.Clean(name)))), Bytes: 1}}, nil
}

func volume(device, uuid string, t tree) *Volume {
	return &Volume{Device: device, UUID: uuid, Label: strings.ToUpper(uuid) + "-LABEL", Files: &files{t}, Bytes: io.NewSectionReader(strings.NewReader(""), 0, 0)}
}

// outcome is an entry in one line, or the reason why there is none.
func outcome(e Entry, err error) string {
	if err != nil {
		return err.Error()
	}
	var names []string
	for _, f := range append([]File{e.Kernel}, e.Initrds...) {
		names = append(names, f.Volume.UUID+":"+f.Path)
	}
	return strings.Join(names, " ") + " | " + e.Args
}

// expect takes a want with a bar for a whole entry, and any other for a part of a refusal.
func expect(t *testing.T, name string, want string, e Entry, err error) {
	t.Helper()
	got := outcome(e, err)
	refusal := !strings.Contains(want, "|")
	if got != want && (!refusal || err == nil || !strings.Contains(got, want)) {
		t.Errorf("%s:\n got %s\nwant %s", name, got, want)
	}
}

func environment(lines ...string) string {
	return "# GRUB Environment Block\n" + strings.Join(lines, "\n") + "\n########"
}

// startMenu runs /grub/grub.cfg of the first volume.
func startMenu(platform string, volumes ...*Volume) (Entry, error) {
	root := volumes[0].Device
	return newGRUB(Image{Arch: "amd64", Volumes: volumes}).defaultEntry(grubStart{platform: platform, root: root, prefix: "(" + root + ")/grub"})
}
