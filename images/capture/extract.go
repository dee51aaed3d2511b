package capture

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images/examine"
)

// maxEditedBytes is several times the size of debconf's database on a desktop.
const maxEditedBytes = 32 * mib

// extractor unpacks an archive below a directory. Nothing reaches outside it: the kernel resolves each entry's
// directory without following a link, and each entry is a new name in that directory.
type extractor struct {
	plan     *Plan
	filter   *filter
	files    *archive
	top      int
	progress func(bytes int64)

	dirName string // the latest directory that was opened
	dir     int
	// unfinished directories get their attributes after their files, which would inherit a default ACL and change the time.
	unfinished []*tar.Header
}

func (p *Plan) extract(ctx context.Context, r io.Reader, top *os.File, progress func(int64)) error {
	x := &extractor{plan: p, filter: newFilter(p.Selection), files: newArchive(r), top: int(top.Fd()), progress: progress, dir: -1}
	defer x.closeDir()
	for ctx.Err() == nil {
		header, err := x.files.next()
		if errors.Is(err, io.EOF) {
			return x.finishDirs("")
		}
		if err != nil {
			return fmt.Errorf("cannot read the stream of files: %w", err)
		}
		if err := x.add(header); err != nil {
			return fmt.Errorf("cannot copy %.300q: %w; to leave it out, use --exclude", header.Name, err)
		}
	}
	return ctx.Err()
}

var errOutside = errors.New("the path leads outside the image")

// absolute turns a name in the archive into the path that it has on the source.
func absolute(name string) (string, error) {
	if !filepath.IsLocal(name) {
		return "", errOutside
	}
	return path.Join("/", name), nil
}

func (x *extractor) add(h *tar.Header) error {
	name, err := absolute(h.Name)
	if err != nil {
		return err
	}
	h.Name = name
	if x.filter.leavesOutEntry(name, h.Typeflag == tar.TypeDir, h.Typeflag == tar.TypeSymlink) != nil {
		return nil
	}
	if err := x.finishDirs(name); err != nil {
		return err
	}
	base, err := x.enter(name)
	if err != nil {
		return err
	}
	switch h.Typeflag {
	case tar.TypeDir:
		return x.addDir(h, base)
	case tar.TypeLink:
		return x.addHardLink(h, base)
	case tar.TypeReg:
		err = x.addFile(h, base)
	case tar.TypeSymlink:
		err = unix.Symlinkat(h.Linkname, x.dir, base)
	case tar.TypeChar, tar.TypeBlock, tar.TypeFifo:
		kind := map[byte]uint32{tar.TypeChar: unix.S_IFCHR, tar.TypeBlock: unix.S_IFBLK, tar.TypeFifo: unix.S_IFIFO}[h.Typeflag]
		err = unix.Mknodat(x.dir, base, kind, int(unix.Mkdev(uint32(h.Devmajor), uint32(h.Devminor))))
	default:
		err = fmt.Errorf("unknown file type %q", h.Typeflag)
	}
	if err != nil {
		return err
	}
	return x.setAttributes(h, base)
}

func (x *extractor) openDir(name string) (int, error) {
	dir, err := unix.Openat2(x.top, "."+name, &unix.OpenHow{Flags: unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC,
		Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS})
	if errors.Is(err, unix.ELOOP) {
		return -1, errOutside
	}
	return dir, err
}

// enter opens the directory of a file as x.dir, and returns the file's name in it.
func (x *extractor) enter(name string) (base string, err error) {
	dirName, base := path.Split(name)
	if base == "" {
		base = "."
	}
	if x.dir < 0 || dirName != x.dirName {
		x.closeDir()
		x.dirName = dirName
		x.dir, err = x.openDir(dirName)
	}
	return base, err
}

func (x *extractor) closeDir() {
	if x.dir >= 0 {
		_ = unix.Close(x.dir) // nothing is written through it
	}
}

func (x *extractor) addDir(h *tar.Header, base string) error {
	err := unix.Mkdirat(x.dir, base, 0o700)
	var existing unix.Stat_t
	if errors.Is(err, unix.EEXIST) && unix.Fstatat(x.dir, base, &existing, unix.AT_SYMLINK_NOFOLLOW) == nil {
		if existing.Mode&unix.S_IFMT == unix.S_IFDIR { // such as /boot or lost+found
			err = nil
		}
	}
	if err == nil {
		x.unfinished = append(x.unfinished, h)
	}
	return err
}

// finishDirs completes the directories that the next entry is not in.
func (x *extractor) finishDirs(next string) error {
	for len(x.unfinished) > 0 {
		h := x.unfinished[len(x.unfinished)-1]
		if examine.Within(next, h.Name) {
			break
		}
		x.unfinished = x.unfinished[:len(x.unfinished)-1]
		base, err := x.enter(h.Name)
		if err == nil {
			err = x.setAttributes(h, base)
		}
		if err != nil {
			return fmt.Errorf("directory %.300q: %w", h.Name, err)
		}
	}
	return nil
}

func (x *extractor) addHardLink(h *tar.Header, base string) error {
	target, err := absolute(h.Linkname)
	if err != nil {
		return err
	}
	if x.filter.editorOf(h.Name) != nil && x.filter.editorOf(target) == nil {
		return fmt.Errorf("it has to be edited, but is a hard link to %.300q", target)
	}
	targetDir, err := x.openDir(path.Dir(target))
	if err != nil {
		return err
	}
	return errors.Join(unix.Linkat(targetDir, path.Base(target), x.dir, base, 0), unix.Close(targetDir))
}

func (x *extractor) addFile(h *tar.Header, base string) error {
	fd, err := unix.Openat(x.dir, base, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	file := &countedFile{File: os.NewFile(uintptr(fd), h.Name), progress: x.progress}
	if change := x.filter.editorOf(h.Name); change != nil {
		return errors.Join(x.writeEdited(file, h, change), file.Close())
	}
	err = x.files.writeData(h, file)
	if err == nil && file.end < h.Size { // it ends in a hole
		err = file.Truncate(h.Size)
	}
	return errors.Join(err, file.Close())
}

func (x *extractor) writeEdited(file io.WriterAt, h *tar.Header, change editor) error {
	if h.Size > maxEditedBytes {
		return fmt.Errorf("it has to be edited, but is larger than %s", size(maxEditedBytes))
	}
	text := make(memoryFile, h.Size)
	err := x.files.writeData(h, text)
	if err == nil {
		_, err = file.WriteAt([]byte(change(x.plan, string(text))), 0)
	}
	return err
}

// memoryFile has a fixed size.
type memoryFile []byte

func (f memoryFile) WriteAt(p []byte, offset int64) (int, error) { return copy(f[offset:], p), nil }

// countedFile reports its writes.
type countedFile struct {
	*os.File
	progress func(int64)
	end      int64
}

func (f *countedFile) WriteAt(p []byte, offset int64) (int, error) {
	f.progress(int64(len(p)))
	f.end = offset + int64(len(p))
	return f.File.WriteAt(p, offset)
}

// attributeEscapes are those of GNU tar in the name of an extended attribute.
var attributeEscapes = strings.NewReplacer("%3D", "=", "%25", "%")

// setAttributes sets the owner first, because that clears setuid bits and capabilities.
func (x *extractor) setAttributes(h *tar.Header, base string) error {
	err := unix.Fchownat(x.dir, base, h.Uid, h.Gid, unix.AT_SYMLINK_NOFOLLOW)
	if err == nil && h.Typeflag != tar.TypeSymlink {
		err = unix.Fchmodat(x.dir, base, uint32(h.Mode&0o7777), 0)
	}
	if err != nil {
		return err
	}
	for key, value := range h.PAXRecords {
		name, isAttribute := strings.CutPrefix(key, "SCHILY.xattr.")
		if !isAttribute {
			continue
		}
		err := unix.Lsetxattr(fmt.Sprintf("/proc/self/fd/%d/%s", x.dir, base), attributeEscapes.Replace(name), []byte(value), 0)
		// This host's policy may not know a label. prepare sets them all again.
		if err != nil && name != "security.selinux" {
			return fmt.Errorf("extended attribute %.100q: %w", name, err)
		}
	}
	modified, err := unix.TimeToTimespec(h.ModTime)
	if err != nil {
		return err
	}
	return unix.UtimesNanoAt(x.dir, base, []unix.Timespec{modified, modified}, unix.AT_SYMLINK_NOFOLLOW)
}
