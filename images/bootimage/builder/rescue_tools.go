package builder

import (
	"bytes"
	"cmp"
	"context"
	"debug/elf"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/initramfs"
)

// rescueTools are the programs of the rescue system beside BusyBox.
var rescueTools = []string{"dropbear", "dropbearkey", "mdadm", "lvm", "cryptsetup", "e2fsck", "xfs_repair"}

// rescuePackages hold them and their libraries. Only the files that they link are taken.
var rescuePackages = []string{
	"dropbear-bin", "libtomcrypt1", "libtommath1", "libgmp10", "zlib1g", "libcrypt1", "libc6", "libgcc-s1",
	"mdadm", "libudev1",
	"e2fsprogs", "libext2fs2", "libcom-err2", "libblkid1", "libuuid1",
	"cryptsetup-bin", "libcryptsetup12", "libpopt0", "libssl3", "libargon2-1", "libjson-c5",
	"xfsprogs", "liburcu8",
	"lvm2", "libdevmapper-event1.02.1", "libdevmapper1.02.1", "libaio1", "libedit2", "libtinfo6", "libbsd0", "libmd0", "libselinux1", "libpcre2-8-0",
	"libelogind0", "libcap2", // it provides libsystemd0, without a megabyte of further libraries
}

// toolbox copies programs into an archive.
type toolbox struct {
	archive *initramfs.Archive
	trees   []string
	parts   []bootimage.Part // one for each tree
	taken   map[string]bool
}

// addTools returns where the files have come from.
func addTools(ctx context.Context, packages debian.Cache, archive *initramfs.Archive) ([]bootimage.Part, error) {
	t := toolbox{archive: archive, taken: map[string]bool{}}
	unpacked, err := packages.UnpackAll(ctx, rescuePackages)
	if err != nil {
		return nil, err
	}
	for _, p := range unpacked {
		t.trees = append(t.trees, p.Tree)
		t.parts = append(t.parts, bootimage.Part{Package: p.Name, Version: p.Version, Architecture: p.Architecture, PackageSHA256: p.SHA256})
	}
	for _, name := range rescueTools {
		if err := t.add("/sbin/", name); err != nil {
			return nil, err
		}
	}
	archive.Link("lib64", "lib")          // x86-64 programs expect the dynamic linker there
	err = t.add("/lib/", "libgcc_s.so.1") // glibc opens it when a thread exits
	return slices.DeleteFunc(t.parts, func(p bootimage.Part) bool { return len(p.Files) == 0 }), err
}

// add takes a program or a library, and all that it links.
func (t *toolbox) add(dir, name string) error {
	if t.taken[name] {
		return nil
	}
	t.taken[name] = true
	data, part := t.find(name)
	program, err := elf.NewFile(bytes.NewReader(data))
	if err != nil {
		return fmt.Errorf("the rescue system requires %s, which was not found in its packages", name)
	}
	t.archive.File(dir+name, 0o755, data)
	part.Files = append(part.Files, bootimage.PartFile{Path: dir + name, SHA256: digest(data)})
	libraries, err := program.ImportedLibraries()
	for _, library := range libraries {
		err = cmp.Or(err, t.add("/lib/", library))
	}
	return err
}

// find returns nil for a file that no package has.
func (t *toolbox) find(name string) ([]byte, *bootimage.Part) {
	for i, tree := range t.trees {
		for _, dir := range []string{"sbin", "usr/sbin", "usr/bin", "lib/*-linux-gnu", "usr/lib/*-linux-gnu"} {
			found, _ := fs.Glob(os.DirFS(tree), dir+"/"+name)
			if len(found) > 0 {
				data, _ := os.ReadFile(filepath.Join(tree, found[0]))
				return data, &t.parts[i]
			}
		}
	}
	return nil, nil
}
