//go:build linux

package hostcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/lpmos/lpmos"
	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/bootimage/builder"
	"github.com/lpmos/lpmos/netboot/bootfile"
)

// bootImageVariable names a file to use in place of the data directory's. It is also how the processes
// of a rack and of doctor's self-test find the image.
const bootImageVariable = "LPMOS_BOOT_IMAGE"

const getBootImage = "run lpmos boot-image build, or run lpmos boot-image import FILE with the boot image from a release"

var errNoBootImage = cli.NotFound("no boot image found in this binary or in the data directory")

// bootImageIn is among the boot files, which every release lets a new or restored node keep.
func bootImageIn(dataDir string) string {
	return filepath.Join(dataDir, bootfile.BootFilesDir, "boot-image.zip")
}

func ownStamp() bootimage.Stamp {
	digest, _ := builder.SourceDigest(lpmos.AgentSource) // embedded files can always be read
	return bootimage.Stamp{Version: cli.Version, Agent: digest}
}

func builtInBootImage() (*bootimage.Image, error) {
	if err := bootimage.Check(); err != nil {
		return nil, err
	}
	return bootimage.New(bootimage.Files(), ownStamp())
}

// openBootImage returns the image that a node in this directory serves. A stored one comes first, as it
// may have a newer kernel, but it must not hide the one that an upgrade brings.
func openBootImage(dataDir string) (_ *bootimage.Image, warning string, _ error) {
	named := os.Getenv(bootImageVariable)
	stored, err := bootimage.Open(cmp.Or(named, bootImageIn(dataDir)))
	absent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	switch {
	case err == nil && stored.Stamp == ownStamp():
		return stored, "", nil
	case named == "" && bootimage.Check() == nil:
		if err == nil {
			err = errors.Join(errors.New(otherBuild(stored)), stored.Close())
		}
		if !absent {
			warning = fmt.Sprintf("%v; using the built-in boot image", err)
		}
		own, err := builtInBootImage()
		return own, warning, err
	case err == nil:
		return stored, otherBuild(stored) + "; replace it with lpmos boot-image build or import", nil
	case named != "":
		return nil, "", fmt.Errorf("%s: %w", bootImageVariable, err)
	case absent:
		err = errNoBootImage
	case errors.Is(err, fs.ErrPermission):
		return nil, "", &cli.Hinted{Err: err, Hint: "run this command with sudo"}
	}
	return nil, "", &cli.Hinted{Err: err, Hint: getBootImage}
}

// doctorBootImage opens the node's image, and passes it on to the processes of the self-test.
func doctorBootImage(dataDir string) (_ fs.FS, warning string, _ error) {
	image, warning, err := openBootImage(dataDir)
	if err != nil {
		return nil, "", err
	}
	if image.Path == "" {
		return image, "", nil // a stored one that is not used harms no machine
	}
	return image, warning, os.Setenv(bootImageVariable, image.Path)
}

// inheritedBootImage is the image of a process that has no data directory.
func inheritedBootImage() (fs.FS, error) {
	if named := os.Getenv(bootImageVariable); named != "" {
		return bootimage.Open(named)
	}
	return bootimage.Files(), nil
}

func otherBuild(image *bootimage.Image) string {
	if image.Version == cli.Version {
		return image.Path + " contains an agent built from different source code than this binary"
	}
	return fmt.Sprintf("%s is the boot image for version %.64q, but this is lpmos %s", image.Path, image.Version, cli.Version)
}

// storeBootImage replaces the data directory's image. It finds out whether it can before it calls write,
// which may take minutes. A running node keeps the file that it has open.
func storeBootImage(dataDir string, write func(io.Writer) error) error {
	root, err := openBootFiles(dataDir)
	if errors.Is(err, fs.ErrPermission) {
		return &cli.Hinted{Err: err, Hint: "run this command with sudo, or specify --data-dir"}
	} else if err != nil {
		return err
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	return atomicfile.WriteIn(root, bootImageIn(""), 0o600, func(f *os.File) error {
		// A node that does not start as root could not read root's files.
		if owner := info.Sys().(*syscall.Stat_t); os.Geteuid() == 0 && owner.Uid != 0 {
			dir, err := root.OpenFile(bootfile.BootFilesDir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
			if err != nil {
				return err
			}
			uid, gid := int(owner.Uid), int(owner.Gid)
			if err := errors.Join(f.Chown(uid, gid), dir.Chown(uid, gid), dir.Close()); err != nil {
				return err
			}
		}
		return write(f)
	})
}

// openBootFiles creates the directory of the boot files, and returns the data directory as a Root: root
// must not follow a link that the node's user has put there.
func openBootFiles(dataDir string) (*os.Root, error) {
	if err := datadir.Check(dataDir); err != nil {
		return nil, err
	}
	if err := cmp.Or(os.MkdirAll(filepath.Dir(filepath.Clean(dataDir)), 0o755), os.MkdirAll(dataDir, 0o700)); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if err := root.MkdirAll(bootfile.BootFilesDir, 0o700); err != nil {
		return nil, errors.Join(fmt.Errorf("data directory %s: %w", dataDir, err), root.Close())
	}
	return root, nil
}
