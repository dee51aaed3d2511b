package sim

import (
	"cmp"
	"context"
	"errors"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/lpmos/lpmos/images/iso9660"
)

// runFromMedium is run for a start from the BMC's drive. After that, the firmware follows its boot order.
func (m *machine) runFromMedium(ctx context.Context, disc *io.SectionReader) {
	m.powered = time.Now()
	m.enter("medium")
	m.attachVolumes()
	cmdline, err := readAsGRUB(ctx, disc)
	if err == nil {
		err = m.agent(ctx, cmdline)
	}
	if err == nil && m.hasSystem() {
		err = m.disk(ctx, "")
	}
	if err != nil && ctx.Err() == nil {
		m.r.fig.restart(err)
	}
	m.run(ctx, false)
}

var grubLines = regexp.MustCompile(`linux /(\S+) (.*); then\s+if initrd /(\S+);`)

// readAsGRUB reads the kernel and the initramfs to their ends, and returns the command line.
func readAsGRUB(ctx context.Context, disc *io.SectionReader) (string, error) {
	image, err := iso9660.Open(disc, disc.Size())
	if err != nil {
		return "", err
	}
	file, err := image.Open("grub/grub.cfg")
	if err != nil {
		return "", err
	}
	script, err := io.ReadAll(io.NewSectionReader(file, 0, file.Size()))
	found := grubLines.FindStringSubmatch(string(script))
	if found == nil {
		return "", cmp.Or(err, errors.New("the boot ISO does not load a kernel"))
	}
	buffer := make([]byte, 256<<10)
	for _, name := range []string{found[1], found[3]} {
		file, err := image.Open(name)
		for at := int64(0); err == nil; at += int64(len(buffer)) {
			_, err = file.ReadAt(buffer, at)
			err = cmp.Or(ctx.Err(), err)
		}
		if err != io.EOF {
			return "", err
		}
	}
	return strings.ReplaceAll(found[2], "'", ""), nil
}
