package capture

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
)

// notOnClones are the ESP's files of another OS, and its random seed, in lowercase.
var notOnClones = []string{"efi/microsoft", "system volume information", "loader/random-seed"}

// maxESPFiles also ends the walk through a directory that contains itself.
const maxESPFiles = 10_000

// copyESP builds the EFI system partition from its files, so that no deleted file is copied. Neither machine has
// to mount it.
func (c *Capture) copyESP(ctx context.Context, image *os.File, v Volume) (err error) {
	work, err := os.MkdirTemp(filepath.Dir(image.Name()), "esp-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	old, err := os.CreateTemp(work, "")
	if err != nil {
		return err
	}
	defer func() { _ = old.Close() }() // it is only temporary
	if err := errors.Join(old.Truncate(v.Size), c.fetchPartition(v, old)); err != nil {
		return err
	}
	return c.Plan.rebuildESP(ctx, old, image, v, filepath.Join(work, "files"))
}

func (p *Plan) rebuildESP(ctx context.Context, old, image *os.File, v Volume, dir string) error {
	fat, err := disk.Open(old, 0, v.Size).FAT()
	if err != nil {
		return err
	}
	tree := espTree{plan: p, fat: fat, to: dir, bytesLeft: v.Size}
	if err := tree.extract(""); err != nil {
		return err
	}
	bootSector := make([]byte, 512)
	if _, err := old.ReadAt(bootSector, 0); err != nil {
		return err
	}
	target := fmt.Sprintf("%s@@%d", image.Name(), v.Start)
	format := []string{"-i", target, "-M", strconv.Itoa(p.Sector), "-T", fmt.Sprint(v.Size / int64(p.Sector)), "-h", "64", "-s", "32",
		"-N", strings.ReplaceAll(v.UUID, "-", "")}
	const fat16SectorsAt = 22 // Microsoft's FAT specification, section 3
	isFAT32 := binary.LittleEndian.Uint16(bootSector[fat16SectorsAt:]) == 0
	if isFAT32 {
		format = append(format, "-F")
	}
	if v.FSLabel != "" {
		format = append(format, "-v", v.FSLabel)
	}
	if err := mtools(ctx, "mformat", append(format, "::")...); err != nil {
		return err
	}
	if err := p.clearPartitionEntries(image, v, isFAT32); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, mtools(ctx, "mcopy", "-s", "-i", target, filepath.Join(dir, e.Name()), "::"))
	}
	return err
}

// clearPartitionEntries removes the partition table that mformat puts into a boot sector. GRUB would warn about a nested
// partition at each update.
func (p *Plan) clearPartitionEntries(image *os.File, v Volume, isFAT32 bool) error {
	const entriesAt, entriesBytes, backupSector = 446, 64, 6
	_, err := image.WriteAt(make([]byte, entriesBytes), v.Start+entriesAt)
	if err == nil && isFAT32 {
		_, err = image.WriteAt(make([]byte, entriesBytes), v.Start+int64(backupSector*p.Sector)+entriesAt)
	}
	return err
}

func mtools(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "MTOOLS_SKIP_CHECK=1", "LC_ALL=C.UTF-8")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s failed: %w: %s", program, err, lastWords(string(out)))
	}
	return nil
}

// espTree extracts the files of an ESP into a directory.
type espTree struct {
	plan      *Plan
	fat       *disk.FAT
	to        string
	files     int
	bytesLeft int64
}

func (t *espTree) extract(dir string) error {
	if err := os.Mkdir(filepath.Join(t.to, dir), 0o700); err != nil {
		return err
	}
	entries, err := t.fat.List(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := path.Join(dir, e.Name)
		t.files++
		switch {
		case !filepath.IsLocal(e.Name) || strings.Contains(e.Name, "/") || t.files > maxESPFiles || t.bytesLeft < 0:
			return errors.New("the filesystem is damaged; repair it with fsck.fat")
		case slices.Contains(notOnClones, strings.ToLower(name)):
		case e.Folder:
			err = t.extract(name)
		default:
			err = t.extractFile(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *espTree) extractFile(name string) error {
	content, err := t.fat.ReadFile(name, min(t.bytesLeft, 256*mib)+1)
	if err != nil {
		return err
	}
	if len(content) > 256*mib {
		return fmt.Errorf("%q is too large for a bootloader; delete it", name)
	}
	t.bytesLeft -= int64(len(content))
	// Release 8 of the Red Hat family has its whole menu here.
	switch strings.ToLower(path.Base(name)) {
	case "grub.cfg":
		content = []byte(rewriteKernelArgs(t.plan, string(content)))
	case "grubenv":
		content = []byte(rewriteGRUBEnv(t.plan, string(content)))
	}
	return os.WriteFile(filepath.Join(t.to, name), content, 0o600)
}
