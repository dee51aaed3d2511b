package capture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/images/prepare"
)

// tarCommand leaves ACLs to the extended attributes. With --acls, tar writes user names, which mean something else on
// this host. Version 0.1 of the sparse format has its map in the header, where archive finds it.
const tarCommand = `tar -c --format=posix --pax-option=delete=atime,delete=ctime --sparse --sparse-version=0.1 -b 256 ` +
	`--numeric-owner --xattrs --xattrs-include='*' --warning=no-file-ignored`

// WriteDisk creates the image with its bootloader and empty filesystems. It keeps temporary files beside it.
func (c *Capture) WriteDisk(ctx context.Context, name string) (err error) {
	image, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, image.Close()) }()
	if err := image.Truncate(c.Plan.imageBytes()); err != nil {
		return err
	}
	for _, v := range c.Plan.Volumes {
		switch {
		case v.isMounted():
			err = c.format(image, v)
		case v.ESP():
			err = c.copyESP(ctx, image, v)
		default:
			err = c.copyBIOSBoot(image, v)
		}
		if err != nil {
			return fmt.Errorf("cannot copy %s: %w", v.device, err)
		}
	}
	return c.writeTable(image)
}

func (c *Capture) writeTable(image *os.File) error {
	const activeFlag = 446 // some BIOSes boot only if the protective MBR has it
	bytes, old := c.Plan.imageBytes(), c.storage
	// WriteGPT would number the partitions from 1, so they are added to an empty table.
	if err := disk.WriteGPT(image, bytes, int64(c.Plan.Sector), old.table.ID, old.bootCode, nil); err != nil {
		return err
	}
	table, err := disk.ReadTable(image, bytes, c.Plan.Sector)
	if err != nil {
		return err
	}
	first := make([]byte, c.Plan.Sector)
	if _, err := image.ReadAt(first, 0); err != nil {
		return err
	}
	first[activeFlag] = old.bootCode[activeFlag]
	var parts []disk.Partition
	for _, v := range c.Plan.Volumes {
		parts = append(parts, v.Partition)
	}
	return table.Rearrange(image, first, bytes, parts)
}

// fetch runs a command on the source, and compresses its output on the way if the source has zstd.
func (c *Capture) fetch(command string, consume func(io.Reader) error) error {
	if !c.machine.has("zstd") {
		return c.session.stream(command, consume)
	}
	const status = scratchDir + "/status" // sh may lack pipefail
	script := fmt.Sprintf("{ set +e; (set -e; %s); echo $? >%s; } | zstd -1 -c; exit $(cat %[2]s)", command, status)
	return c.session.stream(script, func(r io.Reader) error {
		unpacked, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(16*mib))
		if err != nil {
			return err
		}
		defer unpacked.Close()
		return consume(unpacked)
	})
}

// fetchPartition drops the source's cache of the device, which a mounted filesystem does not keep up to date.
// dd could bypass the cache, but that of uutils fails to.
func (c *Capture) fetchPartition(v Volume, to io.WriterAt) error {
	return c.fetch(fmt.Sprintf("blockdev --flushbufs %s; cat %[1]s", quote(v.device)), func(r io.Reader) error {
		return copySparse(to, r, v.Size)
	})
}

func (c *Capture) copyBIOSBoot(image *os.File, v Volume) error {
	if err := c.fetchPartition(v, io.NewOffsetWriter(image, v.Start)); err != nil {
		return err
	}
	old := v.Partition
	old.Start = v.oldStart
	return prepare.FollowGRUB(image, c.storage.bootCode, old, v.Start)
}

// format makes an empty filesystem in the source's memory. This host's mkfs might choose features that the source's
// GRUB or kernel lacks.
func (c *Capture) format(image *os.File, v Volume) error {
	const defaultBytesPerInode = 16384
	mkfs := fmt.Sprintf("mkfs.xfs -q -s size=%d -m uuid=%s", c.Plan.Sector, v.UUID)
	if v.Type != "xfs" {
		mkfs = fmt.Sprintf("%s -qF -b 4096 -E lazy_journal_init=1 -U %s", quote("mkfs."+v.Type), v.UUID)
		if inodes := c.survey.files*5/4 + 50_000; v.Mount == "/" && inodes > v.Size/defaultBytesPerInode {
			mkfs += fmt.Sprintf(" -N %d", inodes)
		}
	}
	if v.FSLabel != "" {
		mkfs += " -L " + quote(v.FSLabel)
	}
	script := fmt.Sprintf("cd %s; truncate -s %d fs; %s fs >&2; %s fs; rm fs", scratchDir, v.filesystemBytes(), mkfs, tarCommand)
	return c.fetch(script, func(r io.Reader) error {
		files := newArchive(r)
		header, err := files.next()
		if err != nil {
			return err
		}
		if header.Size != v.filesystemBytes() {
			return errors.New("the new filesystem has the wrong size")
		}
		return files.writeData(header, io.NewOffsetWriter(image, v.Start))
	})
}

// tarScript sends the files in tree, and writes a temporary list. What is left out does not leave the machine. Unpack
// also drops whatever has appeared since the review.
func (v *survey) tarScript(tree, list string) string {
	listed := []string{"./etc/machine-id"} // an empty line would exclude "."
	var flags []string
	for _, names := range v.leftOut {
		for _, name := range names {
			// tar splits its list at line ends, and trims each line.
			if strings.Contains(name, "\n") || name != strings.TrimSpace(name) {
				flags = append(flags, "--exclude=."+name)
			} else {
				listed = append(listed, "."+name)
			}
		}
	}
	return fmt.Sprintf(`printf '%%s\n' %s >%s; %s -C %s --anchored --no-wildcards %s -X %[2]s .`,
		quote(listed...), quote(list), tarCommand, quote(tree), quote(flags...))
}

// SendFiles writes the files to w as a tar archive, for Unpack. It returns what tar said about files that changed
// meanwhile.
func (c *Capture) SendFiles(w io.Writer) (changed []string, err error) {
	const filesChanged = 1 // tar's exit status
	// The review may be hours old.
	if _, err := c.checkWorkloads(); err != nil {
		return nil, err
	}
	var copyErr error
	err = c.fetch(c.survey.tarScript(treeDir, scratchDir+"/left-out"), func(r io.Reader) error {
		_, copyErr = io.Copy(w, r)
		return copyErr
	})
	if failure, ok := errors.AsType[*scriptError](err); ok && failure.status == filesChanged && copyErr == nil {
		changed = strings.Split(failure.stderr, "\n")
	} else if err != nil {
		return nil, err
	}
	state, err := packageState(c.session)
	if err == nil && state != c.machine.packageState {
		err = errors.New("packages were changed on the machine after the review, so the copy could be half upgraded; capture it again")
	}
	if err == nil {
		_, err = c.checkWorkloads()
	}
	return changed, err
}
