package inventory

import (
	"io"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// Seeds returns the numbers of a disk's partitions that cloud-init would take for first-boot data; 0
// stands for the whole disk.
func Seeds(r io.ReaderAt, size int64, c wire.Contents) (numbers []int) {
	r = &disk.Tolerant{R: r}
	if len(c.Signatures) > 0 && disk.Open(r, 0, size).IsSeed() {
		numbers = append(numbers, 0)
	}
	for _, p := range c.Partitions {
		mayBe := p.Filesystem == "vfat" || p.Filesystem == "iso9660"
		if mayBe && disk.Open(r, int64(p.StartBytes), int64(p.SizeBytes)).IsSeed() {
			numbers = append(numbers, p.Number)
		}
	}
	return numbers
}

// seedDrives names the optical drives with a seed in them. That is how hypervisors and the virtual
// media of BMCs present one.
func (m machine) seedDrives() (names []string) {
	for _, name := range m.list("sys/block") {
		if strings.HasPrefix(name, "sr") && m.probe.HoldsSeed(name, int64(m.sectors(name))*512) {
			names = append(names, clean(name))
		}
	}
	return names
}
