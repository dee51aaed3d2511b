package inspect

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/images/rootfs"
)

// fileTree is a file system of an image, or a part of one.
type fileTree interface {
	ReadFile(path string, limit int64) ([]byte, error)
	List(path string) ([]disk.Entry, error)
}

// maxListed is how many names of one folder are looked at.
const maxListed = 64

// namesIn returns the names in a folder that have a suffix, sorted. A folder that cannot be read has none.
func namesIn(tree fileTree, dir, suffix string) (names []string) {
	list, _ := tree.List(dir)
	for _, e := range list {
		if strings.HasSuffix(e.Name, suffix) {
			names = append(names, e.Name)
		}
	}
	slices.Sort(names)
	return names[:min(len(names), maxListed)]
}

func hasFile(tree fileTree, path string) bool {
	_, err := tree.ReadFile(path, 1)
	return err == nil
}

// openTrees returns the trees of files in a volume that may hold a system.
func openTrees(kind string, r *io.SectionReader) ([]fileTree, error) {
	switch kind {
	case "ext2", "ext3", "ext4":
		tree, err := disk.Open(r, 0, r.Size()).Ext()
		if err != nil {
			return nil, err
		}
		return []fileTree{tree}, nil
	case "xfs":
		tree, err := rootfs.XFS(r)
		if err != nil {
			return nil, err
		}
		return []fileTree{tree}, nil
	case "btrfs":
		subvolumes, err := rootfs.Btrfs(r)
		var trees []fileTree
		for _, tree := range subvolumes {
			trees = append(trees, tree)
		}
		return trees, err
	case "lvm2":
		return openLVM(r)
	case "luks":
		return nil, errors.New("the volume is encrypted")
	case "zfs", "ufs", "f2fs", "squashfs", "erofs", "bcachefs", "md":
		return nil, errors.New("only ext, xfs, btrfs and LVM are supported")
	}
	return nil, nil
}

func openLVM(pv *io.SectionReader) (trees []fileTree, problem error) {
	volumes, err := rootfs.LogicalVolumes(pv)
	if err != nil {
		return nil, err
	}
	for _, r := range volumes {
		v := disk.Open(r, 0, r.Size())
		kind, _ := v.Identify()
		if kind == "lvm2" { // it could be this very volume
			continue
		}
		found, err := openTrees(kind, r.SectionReader)
		trees, problem = append(trees, found...), cmp.Or(problem, err)
	}
	if len(trees) == 0 && problem == nil {
		return nil, errors.New("no linear logical volume contains a filesystem")
	}
	return trees, problem
}

// search looks for a system, or its /boot, in a tree of partition i.
func (l *inspector) search(i int, tree fileTree) error {
	tree = deployment(tree)
	l.readMenus(tree)
	release, err := osRelease(tree)
	if err == nil {
		l.systems = append(l.systems, i)
	}
	if err == nil && l.system == nil {
		l.system, l.facts.OS = tree, prettyName(release)
	}
	switch {
	case hasFile(tree, "ignition.firstboot") || hasFile(tree, "boot/ignition.firstboot"):
		l.setup = "Ignition"
	case l.setup == "" && len(namesIn(tree, "etc/repart.d", ".conf"))+len(namesIn(tree, "usr/lib/repart.d", ".conf")) > 0:
		l.setup = "systemd-repart"
	}
	l.readKernel(tree)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// whyNoSystem is the reason why no root was found.
func (l *inspector) whyNoSystem() string {
	return cmp.Or(l.unread, "no Linux root filesystem was found in the image")
}

func osRelease(tree fileTree) ([]byte, error) {
	b, err := tree.ReadFile("etc/os-release", 64<<10)
	if err != nil {
		return tree.ReadFile("usr/lib/os-release", 64<<10)
	}
	return b, nil
}

func prettyName(release []byte) (name string) {
	for line := range strings.Lines(string(release)) {
		if v, ok := strings.CutPrefix(line, "PRETTY_NAME="); ok {
			name = disk.Clean(strings.Trim(strings.TrimSpace(v), `"'`))
		}
	}
	return name
}

// deployment returns the root of an OSTree system, such as Fedora CoreOS and bootc, which lies in a
// folder of its file system. Any other tree is its own root.
func deployment(tree fileTree) fileTree {
	for _, system := range namesIn(tree, "ostree/deploy", "") {
		dir := "ostree/deploy/" + system + "/deploy/"
		if names := namesIn(tree, dir, ".0"); len(names) > 0 {
			return subtree{tree, dir + names[0] + "/"}
		}
	}
	return tree
}

type subtree struct {
	whole fileTree
	dir   string
}

func (s subtree) ReadFile(path string, limit int64) ([]byte, error) {
	return s.whole.ReadFile(s.dir+path, limit)
}

func (s subtree) List(path string) ([]disk.Entry, error) { return s.whole.List(s.dir + path) }
