package inspect

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/bootmenu"
	"github.com/lpmos/lpmos/images/efi"
	"github.com/lpmos/lpmos/images/rootfs"
)

// locateEntry finds the bytes of an entry's files, and checks that the agent could start them.
func locateEntry(img bootmenu.Image, entry bootmenu.Entry) (*wire.BootEntry, error) {
	if len(entry.Args) > wire.MaxEntryArgs {
		return nil, fmt.Errorf("the kernel command line is %d bytes, which exceeds the limit of %d", len(entry.Args), wire.MaxEntryArgs)
	}
	if strings.ContainsFunc(entry.Args, func(c rune) bool { return c < ' ' || c > '~' }) {
		return nil, errors.New("the kernel command line is not printable ASCII")
	}
	var files []wire.ImageFile
	extents, size := 0, uint64(0)
	for _, f := range append([]bootmenu.File{entry.Kernel}, entry.Initrds...) {
		file, err := locateFile(f)
		if err != nil {
			return nil, fmt.Errorf("cannot read %s directly from the disk: %w", f.Path, err)
		}
		if file.Size() == 0 && len(files) > 0 { // an empty initrd adds nothing
			continue
		}
		files, extents, size = append(files, file), extents+len(file.Extents), size+file.Size()
		if size > wire.MaxEntryBytes {
			return nil, fmt.Errorf("the kernel and initramfs exceed the limit of %d MiB", wire.MaxEntryBytes>>20)
		}
	}
	if extents > wire.MaxEntryExtents {
		return nil, fmt.Errorf("the kernel and initramfs have %d extents, which exceeds the limit of %d", extents, wire.MaxEntryExtents)
	}
	if err := checkKernel(img.Arch, extentReader{img.Bytes, files[0].Extents}); err != nil {
		return nil, err
	}
	buffer := make([]byte, 1<<20)
	for i, file := range files {
		sum := crc32.NewIEEE()
		n, err := io.CopyBuffer(sum, io.NewSectionReader(extentReader{img.Bytes, file.Extents}, 0, int64(file.Size())), buffer)
		if err != nil || uint64(n) != file.Size() {
			return nil, fmt.Errorf("cannot read all of %s", file.Path)
		}
		files[i].CRC32 = sum.Sum32()
	}
	found := &wire.BootEntry{Kernel: files[0], Args: entry.Args, Signers: signersOf(img.Bytes, entry.Kernel)}
	found.Initrds = append(found.Initrds, files[1:]...)
	return found, nil
}

// locateFile says where a file lies in the image. It leaves out the checksum.
func locateFile(f bootmenu.File) (wire.ImageFile, error) {
	inVolume, err := f.Files.Locate(f.Path)
	if err != nil {
		return wire.ImageFile{}, err
	}
	var inImage disk.Extents
	from := int64(0)
	for _, extent := range inVolume {
		if extent.Start == 0 {
			from += extent.Bytes
			continue
		}
		runs, err := rootfs.Beneath(f.Volume.Bytes, extent)
		if err != nil {
			return wire.ImageFile{}, err
		}
		for _, run := range runs {
			if err := inImage.Add(from, run.Start, run.Bytes); err != nil {
				return wire.ImageFile{}, err
			}
			from += run.Bytes
		}
	}
	file := wire.ImageFile{Path: disk.Clean(f.Path)}
	for _, extent := range inImage.UpTo(from) {
		file.Extents = append(file.Extents, wire.FileExtent{Start: uint64(extent.Start), Bytes: uint64(extent.Bytes)})
	}
	return file, nil
}

// extentReader reads a file from the image as the agent will from the disk.
type extentReader struct {
	image   io.ReaderAt
	extents []wire.FileExtent
}

func (r extentReader) ReadAt(b []byte, off int64) (n int, err error) {
	for _, e := range r.extents {
		if n == len(b) {
			break
		}
		if off >= int64(e.Bytes) {
			off -= int64(e.Bytes)
			continue
		}
		part := b[n:][:min(int64(len(b)-n), int64(e.Bytes)-off)]
		clear(part)
		if e.Start != 0 {
			got, err := r.image.ReadAt(part, int64(e.Start)+off)
			if got < len(part) {
				return n + got, err
			}
		}
		n, off = n+len(part), 0
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// checkKernel makes the tests by which kexec_file_load knows a kernel (Linux, Documentation/arch/x86/boot.rst
// and arm64/booting.rst).
func checkKernel(arch string, kernel io.ReaderAt) error {
	head := make([]byte, 1024)
	if _, err := kernel.ReadAt(head, 0); err != nil {
		return errors.New("the kernel file is too short to be valid")
	}
	switch arch {
	case "amd64":
		const loadedHigh, anywhereIn64Bits = 1, 3
		le := binary.LittleEndian
		if string(head[0x1fe:0x200]) != "\x55\xaa" || string(head[0x202:0x206]) != "HdrS" || le.Uint16(head[0x206:]) < 0x20c ||
			head[0x211]&loadedHigh == 0 || head[0x236]&anywhereIn64Bits != anywhereIn64Bits {
			return errors.New("the kernel is not a relocatable 64-bit bzImage, which kexec requires")
		}
	case "arm64":
		if string(head[0x38:0x3c]) != "ARM\x64" {
			return errors.New("the kernel is not an uncompressed Image, which kexec requires on arm64")
		}
	default:
		return errors.New("unsupported architecture " + arch)
	}
	return nil
}

// signersOf returns the names in a program's signatures. One whose signatures cannot be read counts as unsigned.
func signersOf(image io.ReaderAt, f bootmenu.File) []string {
	file, err := locateFile(f)
	if err != nil {
		return nil
	}
	program, _ := efi.Read(extentReader{image, file.Extents}, int64(file.Size()))
	return program.SignedBy
}
