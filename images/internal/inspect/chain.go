package inspect

import (
	"cmp"
	"fmt"
	"io"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/bootmenu"
	"github.com/lpmos/lpmos/images/efi"
	"github.com/lpmos/lpmos/images/rootfs"
)

// maxBootProgram leaves room for a unified kernel image, which includes an initramfs.
const maxBootProgram = 256 << 20

// bootChain verifies the programs that Secure Boot would verify. Its error is one of the store.
func (l *inspector) bootChain(arch string) error {
	chain := &wire.BootChain{}
	l.facts.BootChain = chain
	budget := &rootfs.Budget{R: l.r}
	img := bootmenu.Image{Arch: cmp.Or(arch, "amd64"), Bytes: budget, Volumes: l.volumes(budget)}
	esp, loader := uefiLoader(img)
	if esp == nil {
		chain.Unchecked = "the image has no readable EFI system partition"
		return budget.Err()
	}
	files, err := bootmenu.ChainOnUEFI(img, esp, loader)
	if err != nil {
		chain.Unchecked = disk.Clean(err.Error())
	}
	chain.NeedsShim = files.NeedsShim
	chain.Missing = disk.Clean(files.Missing)
	for i, file := range files.Bootloaders {
		program, contents := verifyProgram(img, file)
		chain.Bootloaders = append(chain.Bootloaders, program)
		if i == 0 {
			chain.Shim = efi.ShimPolicy(contents)
		}
	}
	for _, file := range files.Kernels {
		program, _ := verifyProgram(img, file)
		chain.Kernels = append(chain.Kernels, program)
	}
	return budget.Err()
}

func verifyProgram(img bootmenu.Image, file bootmenu.File) (program wire.BootProgram, contents []byte) {
	contents, err := readProgram(img.Bytes, file)
	if err != nil {
		program.Unchecked = disk.Clean(err.Error())
	} else {
		program = efi.Verify(contents, img.Arch)
	}
	program.Path = disk.Clean(file.Path)
	return program, contents
}

// readProgram reads whole extents where it can, because the budget limits the number of reads.
func readProgram(image io.ReaderAt, f bootmenu.File) ([]byte, error) {
	file, err := locateFile(f)
	if err != nil { // btrfs may have compressed it
		return f.Files.ReadFile(f.Path, maxBootProgram)
	}
	if file.Size() > maxBootProgram {
		return nil, fmt.Errorf("the file is larger than %d MiB", maxBootProgram>>20)
	}
	contents := make([]byte, file.Size())
	_, err = extentReader{image, file.Extents}.ReadAt(contents, 0)
	return contents, err
}
