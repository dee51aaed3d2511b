package osimage

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// firstLoader is the file that firmware looks for on any disk (UEFI specification 2.10 §3.5.1.1).
const firstLoader = "EFI/BOOT/BOOTX64.EFI"

// signedLoaders are the programs that start a system under Secure Boot. Shim looks for the others beside
// itself, and needs MokManager once somebody enrolls a key. Its fallback program is left out, because that
// would put the disk first in the firmware's boot order.
var signedLoaders = []struct{ name, pkg, file string }{
	{firstLoader, "shim-signed", "usr/lib/shim/shimx64.efi.signed"},
	{"EFI/BOOT/mmx64.efi", "shim-helpers-amd64-signed", "usr/lib/shim/mmx64.efi.signed"},
	{"EFI/BOOT/grubx64.efi", "grub-efi-amd64-signed", "usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed"},
}

// signedStub leads the signed GRUB, whose prefix is fixed, to the menu in a partition of its own disk. A
// search by UUID could find a twin of that disk instead.
const signedStub = `regexp --set=disk '^([^,]+),' "$root"
set root="$disk,gpt%d"
set prefix="($root)/boot/grub"
configfile "$prefix/grub.cfg"
`

// addSignedGRUB puts Debian's shim and signed GRUB into the folder esp. The menu is in partition number root.
func (b *builder) addSignedGRUB(ctx context.Context, esp string, root int) error {
	files := map[string]string{"EFI/debian/grub.cfg": fmt.Sprintf(signedStub, root)}
	for _, loader := range signedLoaders {
		_, tree, err := b.packages.Unpack(ctx, loader.pkg)
		if err != nil {
			return err
		}
		program, err := os.ReadFile(filepath.Join(tree, loader.file))
		if err != nil {
			return fmt.Errorf("package %s: %w", loader.pkg, err)
		}
		files[loader.name] = string(program)
	}
	return writeFiles(esp, files)
}

// addOwnGRUB puts a small, unsigned GRUB into the folder esp. The menu is in partition number root.
func (b *builder) addOwnGRUB(ctx context.Context, esp string, root int) error {
	_, grub, err := b.packages.Unpack(ctx, "grub-efi-amd64-bin")
	if err != nil {
		return err
	}
	loader := filepath.Join(esp, firstLoader)
	if err := os.MkdirAll(filepath.Dir(loader), 0o755); err != nil {
		return err
	}
	return b.tool(ctx, "grub-mkimage", "-O", "x86_64-efi", "-d", filepath.Join(grub, grubDir, "x86_64-efi"), "-o", loader, "-p", grubPrefix(root),
		"part_gpt", "ext2", "fat", "normal", "linux", "echo", "test", "configfile", "reboot", "halt", "efi_gop", "efi_uga", "all_video")
}
