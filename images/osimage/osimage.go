// Package osimage builds raw disk images from Debian packages: a small, real
// Debian for machines and a tiny system for tests. A third, for simulated machines, holds no system.
//
// The systems boot by BIOS and by UEFI, or with sectors of 4096 bytes only by UEFI, and are laid out for
// this project's installer: GPT, partitions that begin at multiples of 4 MiB so that equal file
// systems give equal chunks, the root partition last so that it can grow. Nothing here needs a
// loop device or a mounted image: file systems are written at an offset of an ordinary file.
package osimage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/images/debian"
)

// Names of the images Build knows.
const (
	Debian12 = "debian-12"
	Tiny     = "tiny"
	Sample   = "sample"
)

// Names lists the images Build knows.
func Names() []string { return []string{Sample, Debian12, Tiny} }

// epoch is the time files are given where a tool insists on one, in seconds
// since 1970: the same packages then give nearly the same bytes.
const epoch = "1672531200"

// Build writes the image of that name, for disks with sectors of sector bytes (512 or
// 4096), to the file out, which appears when it is whole. Debian 12's packages
// are kept in the directory ".packages" beside out. logf tells the steps and
// may be nil. Building debian-12 needs root: its files belong to many users.
func Build(ctx context.Context, name string, sector int, out string, logf func(format string, args ...any)) error {
	if logf == nil {
		logf = func(string, ...any) {}
	}
	var build func(context.Context, *builder) error
	switch name {
	case Debian12:
		build = buildDebian
	case Tiny:
		build = buildTiny
	case Sample:
		build = buildSample
	default:
		return fmt.Errorf("unknown image %q; the choices are %s, %s and %s", name, Sample, Debian12, Tiny)
	}
	if sector != 512 && sector != 4096 {
		return fmt.Errorf("the sector size must be 512 or 4096 bytes, not %d", sector)
	}
	if err := checkHost(name); err != nil {
		return fmt.Errorf("cannot build image %s: %w", name, err)
	}
	out, err := filepath.Abs(out)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(out), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(out), ".build-"+name+"-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	b := &builder{
		name: name, sector: int64(sector), work: work, image: filepath.Join(work, "disk.raw"),
		packages: debian.Cache{Dir: filepath.Join(filepath.Dir(out), ".packages"), Log: logf}, logf: logf,
	}
	if err := build(ctx, b); err != nil {
		return fmt.Errorf("failed to build image %s: %w", name, err)
	}
	return os.Rename(b.image, out)
}

// builder is one build under way.
type builder struct {
	name     string
	sector   int64  // bytes
	work     string // folder of its own, removed afterwards
	image    string // the disk being made
	packages debian.Cache
	logf     func(format string, args ...any)
}

// checkHost says what keeps this host from building an image.
func checkHost(name string) error {
	if name == Sample {
		return nil
	}
	if err := debian.CheckTools(); err != nil || name != Debian12 {
		return err
	}
	if os.Geteuid() != 0 {
		return errors.New("only root can create files owned by other users; run this command with sudo")
	}
	if _, err := exec.LookPath("mmdebstrap"); err != nil {
		return errors.New("mmdebstrap not found; run: apt-get install mmdebstrap")
	}
	return nil
}

// tool runs a program out of its Debian package.
func (b *builder) tool(ctx context.Context, program string, args ...string) error {
	cmd, err := b.packages.Tool(ctx, program, args...)
	if err != nil {
		return err
	}
	return b.run(program, cmd)
}

// run runs a program; the end of its output becomes part of the error.
func (b *builder) run(program string, cmd *exec.Cmd) error {
	cmd.Dir = b.work
	cmd.Env = append(cmd.Environ(), "LC_ALL=C.UTF-8", "TZ=UTC", "SOURCE_DATE_EPOCH="+epoch, "E2FSPROGS_FAKE_TIME="+epoch, "MTOOLS_SKIP_CHECK=1")
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Run(); err != nil {
		lines := strings.Split(strings.TrimSpace(said.String()), "\n")
		return fmt.Errorf("%s: %w: %s", program, err, strings.Join(lines[max(0, len(lines)-5):], "; "))
	}
	return nil
}

// guid derives a GUID from the image's name and what it is for, in the byte
// order of the GPT. Two images never share one, two builds of the same do.
func (b *builder) guid(what string) disk.GUID {
	if b.sector != 512 {
		what += fmt.Sprintf(" in sectors of %d", b.sector)
	}
	return disk.MakeGUID("lpmos image " + b.name + " " + what)
}

// uuid is a guid as text.
func (b *builder) uuid(what string) string { return b.guid(what).String() }
