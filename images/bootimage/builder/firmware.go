package builder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images/debian"
)

// firmwareLimit bounds the firmware files of an initramfs, in bytes: they stay in a machine's memory.
const firmwareLimit = 64 << 20

// iceLicense stands in for the paragraph that Debian 12's copyright file lacks. It is what the list of
// linux-firmware, WHENCE, refers to.
var iceLicense = debian.License{Name: "LICENSE.ice", Copyright: "Intel Corporation",
	Text: "Redistributable under the terms in the file LICENSE.ice of linux-firmware, https://git.kernel.org/cgit/linux/kernel/git/firmware/linux-firmware.git"}

// firmwareSource is a directory like /lib/firmware.
type firmwareSource struct {
	dir       string
	files     []string       // below dir
	pkg       debian.Package // none if the directory was given; then all its files are taken
	copyright debian.Copyright
	given     string // the addition that it is, if any
}

// firmwareFile is a file for /lib/firmware.
type firmwareFile struct {
	name    string
	data    []byte
	pkg     debian.Package
	license debian.License
}

// fetchFirmware gathers Debian's firmware for the NICs that do not start without it, or only in a safe mode. The
// packages have far more: only what is in these folders, and what a driver asks for, is taken.
func (b *build) fetchFirmware(ctx context.Context, newer newerFiles) error {
	for _, f := range []struct {
		from        debian.Cache
		pkg, folder string
	}{
		{b.packages, "firmware-bnx2", "bnx2/"},
		{b.packages, "firmware-bnx2x", "bnx2x/"},
		{b.packages, "firmware-qlogic", "qed/"},
		{newer.packages, newer.icePackage, "intel/ice/"},
	} {
		p, tree, err := f.from.Unpack(ctx, f.pkg)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			b.log("warning: this boot image lacks the firmware in %s, so devices that require it will not work; use a mirror with Debian's non-free-firmware component: %v", f.folder, err)
			continue
		}
		source, err := firmwareOfPackage(p, tree)
		if err != nil {
			return err
		}
		source.files = slices.DeleteFunc(source.files, func(name string) bool { return !strings.HasPrefix(name, f.folder) })
		b.firmware = append(b.firmware, source)
	}
	return nil
}

// takeFirmware gathers the firmware that was given.
func (b *build) takeFirmware(ctx context.Context) error {
	for _, value := range b.more.Firmware {
		source, err := b.givenFirmware(ctx, value)
		if err != nil {
			return &AdditionError{"firmware", value, err}
		}
		source.given = value
		b.firmware = append(b.firmware, source)
	}
	return nil
}

func (b *build) givenFirmware(ctx context.Context, value string) (firmwareSource, error) {
	info, err := os.Stat(value)
	unpack := b.packages.HostFirst().Unpack
	switch {
	case err == nil && info.IsDir():
		files, err := filesBelow(value)
		return firmwareSource{dir: value, files: files}, err
	case isDeb(value):
		unpack = b.packages.UnpackFile
	case err == nil:
		return firmwareSource{}, errors.New("drivers load firmware by its path relative to /lib/firmware; put the file in a directory with the same layout, and specify that directory")
	case !packageName.MatchString(value):
		return firmwareSource{}, err
	}
	p, tree, err := unpack(ctx, value)
	if err != nil {
		return firmwareSource{}, err
	}
	return firmwareOfPackage(p, tree)
}

func firmwareOfPackage(p debian.Package, tree string) (firmwareSource, error) {
	for _, lib := range []string{"lib", "usr/lib"} {
		dir := filepath.Join(tree, lib, "firmware")
		if _, err := os.Stat(dir); err != nil {
			continue
		}
		files, err := filesBelow(dir)
		return firmwareSource{dir: dir, files: files, pkg: p, copyright: debian.ReadCopyright(p, tree)}, err
	}
	return firmwareSource{}, fmt.Errorf("package %s has no files in /lib/firmware", p.Name)
}

// filesBelow lists files, and links to files. Anybody who netboots can read the initramfs, so a link that
// leads out of the directory does not count.
func filesBelow(dir string) (names []string, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	err = fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := root.Stat(name)
		if err == nil && info.Mode().IsRegular() {
			names = append(names, name)
		}
		return nil
	})
	if err == nil && len(names) == 0 {
		return nil, errors.New("the directory contains no files")
	}
	return names, err
}

// pick returns the source's files for drivers that ask for these names.
func (s firmwareSource) pick(asked []string) (names []string) {
	if s.pkg.Name == "" {
		return s.files
	}
	for _, name := range s.files {
		matches := func(pattern string) bool {
			ok, _ := path.Match(pattern, name)
			return ok
		}
		if slices.ContainsFunc(asked, matches) {
			names = append(names, name)
		}
	}
	return names
}

func (s firmwareSource) read(name string) (firmwareFile, error) {
	file := filepath.Join(s.dir, name)
	data, err := os.ReadFile(file)
	if err != nil {
		return firmwareFile{}, err
	}
	licensed := name
	if target, err := os.Readlink(file); err == nil {
		licensed = path.Join(path.Dir(name), target)
	}
	license := s.copyright.Of(licensed)
	if license.Name == "" && s.pkg.Name != "" && name == "intel/ice/ddp/ice.pkg" {
		license = iceLicense
	}
	return firmwareFile{name: name, data: data, pkg: s.pkg, license: license}, nil
}

// firmwareFor reads the files for drivers that ask for these names. Of two sources, the later one counts.
func firmwareFor(sources []firmwareSource, asked []string) ([]firmwareFile, error) {
	byName, size := map[string]firmwareFile{}, 0
	for _, s := range sources {
		for _, name := range s.pick(asked) {
			file, err := s.read(name)
			if err != nil {
				return nil, fmt.Errorf("firmware: %w", err)
			}
			size += len(file.data) - len(byName[name].data)
			byName[name] = file
			if size > firmwareLimit {
				return nil, &AdditionError{"firmware", s.given, fmt.Errorf("the firmware would use more than %d MiB of machine memory in total; specify a directory with only the files that your hardware needs", firmwareLimit>>20)}
			}
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b firmwareFile) int { return strings.Compare(a.name, b.name) }), nil
}

// checkFirmwareIsAskedFor refuses a package that was given in vain.
func checkFirmwareIsAskedFor(sources []firmwareSource, asked []string) error {
	for _, s := range sources {
		if s.given != "" && len(s.pick(asked)) == 0 {
			return &AdditionError{"firmware", s.given, errors.New("no driver in the boot image uses this firmware; add the driver with --module, or specify a directory to include all of its files")}
		}
	}
	return nil
}
