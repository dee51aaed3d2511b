package pxe

import (
	"path"
	"strings"
)

const (
	BootPath  = "/boot/" // prefix of all boot URLs
	HTTPSPort = 443      // for HTTPS boot
	// OwnLoaderDir, followed by a CPU, holds the operator's own loaders: shim looks for its second
	// stage in its own directory.
	OwnLoaderDir = "loader/"
)

// Names of the boot files, the same over TFTP and HTTP.
const (
	LoaderBIOS    = "undionly.kpxe"
	LoaderUEFI    = "snponly.efi"
	LoaderUEFIAll = "ipxe.efi" // has its own drivers, for firmware whose driver fails
	LoaderShim    = "shimx64.efi"
	LoaderGRUB    = "grubx64.efi" // the name is built into shim
	LoaderNone    = "none.efi"    // never exists, so that firmware continues with its boot order
	FileKernel    = "vmlinuz"
	FileInitrd    = "initrd"
	FileAutoexec  = "autoexec.ipxe" // generated; newer iPXE requests it before its own DHCP
	FileStub      = "linuxx64.efi.stub"
	FileAgent     = "agent.efi" // generated from stub, kernel and initramfs

	// The iPXE of January 2019, for machines on which the current one fails.
	LoaderBIOS2019 = "undionly-2019.kpxe"
	LoaderUEFI2019 = "snponly-2019.efi"

	// Debian has no iPXE for arm64, so its firmware gets GRUB.
	LoaderShimARM64 = "shimaa64.efi"
	LoaderGRUBARM64 = "grubaa64.efi"
	FileKernelARM64 = "vmlinuz-arm64"
	FileInitrdARM64 = "initrd-arm64"

	// The built-in profiles; see images/bootimage.
	FileRescueARM64 = "rescue-arm64"
	FileRescue      = "rescue"
	FileMemtestBIOS = "memtest.bin"
	FileMemtestUEFI = "memtest.efi"
)

// IsKernel and IsInitrd say whether a file is one of the agent's, of any architecture.
func IsKernel(file string) bool { return file == FileKernel || file == FileKernelARM64 }

func IsInitrd(file string) bool {
	return file == FileInitrd || file == FileInitrdARM64 || file == FileAgent // which contains it
}

// IsAutoexec reports whether a file is the script that iPXE on UEFI requests as soon as it has started.
func IsAutoexec(file string) bool { return path.Base(file) == FileAutoexec }

// IsGRUB reports whether a file is GRUB, or shim, which starts GRUB.
func IsGRUB(file string) bool { return file == LoaderGRUB || file == LoaderGRUBARM64 || IsShim(file) }

// IsShim reports whether a file is the signed loader.
func IsShim(file string) bool { return file == LoaderShim || file == LoaderShimARM64 }

// IsLoader reports whether a file is what firmware loads before iPXE.
func IsLoader(file string) bool {
	return PlatformOfFile(file) != "" && file != FileAgent
}

// PlatformOfFile guesses a loader's platform from its name. It is empty for other files.
func PlatformOfFile(file string) string {
	switch path.Ext(strings.ToLower(file)) {
	case ".efi":
		return "uefi"
	case ".kpxe", ".kkpxe", ".pxe", ".0":
		return "bios"
	}
	return ""
}

// IsOurs reports whether a boot file of that name belongs to a node.
func IsOurs(file string) bool {
	switch file {
	case LoaderBIOS2019, LoaderUEFI2019:
		return true
	case LoaderBIOS, LoaderUEFI, LoaderUEFIAll, LoaderShim, LoaderGRUB, FileKernel, FileInitrd, LoaderShimARM64, LoaderGRUBARM64, FileKernelARM64, FileInitrdARM64:
		return true
	}
	return strings.HasPrefix(file, OwnLoaderDir)
}
