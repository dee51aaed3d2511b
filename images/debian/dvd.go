package debian

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/lpmos/lpmos/images/initramfs"
)

// DVDInitrd is the path of the installer's initramfs on a DVD.
const DVDInitrd = "install.amd/initrd.gz"

// WriteDVDDrivers writes an initramfs that has only the kernel modules of a DVD's initramfs.
//
// The netboot installer loads its SATA, SCSI, NVMe and virtio drivers from the mirror. A DVD leaves those udebs out,
// because its own initramfs has them. The rest of that initramfs would look for a CD drive.
func WriteDVDDrivers(to io.Writer, dvdInitrd io.Reader) error {
	unpacked, err := gzip.NewReader(dvdInitrd)
	if err != nil {
		return fmt.Errorf("read %s: %w", DVDInitrd, err)
	}
	drivers := initramfs.New()
	if err := drivers.CopyModules(unpacked); err != nil {
		return fmt.Errorf("read %s: %w", DVDInitrd, err)
	}
	packed := gzip.NewWriter(to)
	_, err = drivers.WriteTo(packed)
	return errors.Join(err, packed.Close())
}
