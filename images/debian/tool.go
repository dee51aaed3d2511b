package debian

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// tool is a Debian 12 program that runs from its unpacked package. Installing it would change the host's bootloader or
// initramfs, and the host's own version would produce different output.
type tool struct {
	path      string
	pkg       string
	libraries []string // packages, beside those that every host with apt has
}

var tools = map[string]tool{
	"grub-mkimage": {"usr/bin/grub-mkimage", "grub-common", []string{"libdevmapper1.02.1"}},
	"mcopy":        {"usr/bin/mtools", "mtools", nil},
	"mformat":      {"usr/bin/mtools", "mtools", nil},
	"mke2fs":       {"sbin/mke2fs", "e2fsprogs", []string{"libext2fs2", "libcom-err2"}},
}

// Tool returns a command that runs Debian 12's grub-mkimage, mcopy, mformat or mke2fs, without
// installing it.
func (c Cache) Tool(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
	t, ok := tools[name]
	if !ok {
		return nil, fmt.Errorf("no known package provides %s", name)
	}
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return nil, err
	}
	native := Cache{Dir: dir, Log: c.Log}
	_, tree, err := native.Unpack(ctx, t.pkg)
	if err != nil {
		return nil, err
	}
	var libraries []string
	for _, pkg := range t.libraries {
		_, tree, err := native.Unpack(ctx, pkg)
		if err != nil {
			return nil, err
		}
		for _, lib := range []string{"lib", "usr/lib"} {
			entries, _ := os.ReadDir(filepath.Join(tree, lib)) // it has one of the two
			for _, triplet := range entries {
				libraries = append(libraries, filepath.Join(tree, lib, triplet.Name()))
			}
		}
	}
	cmd := exec.CommandContext(ctx, filepath.Join(tree, t.path), args...)
	cmd.Args[0] = name // mtools goes by it
	cmd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	if name == "mke2fs" {
		cmd.Env = append(cmd.Env, "MKE2FS_CONFIG="+filepath.Join(tree, "etc/mke2fs.conf"))
	}
	return cmd, nil
}
