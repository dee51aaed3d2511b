package builder

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/debian"
)

// newerFiles says where to find the files that are too old in Debian 12: its iPXE dates from January 2019, and its
// ice.pkg does not know the Intel E830.
type newerFiles struct {
	packages   debian.Cache
	ipxePath   string // of ipxe.efi, whose usual name is a link that may lead into this host
	icePackage string
}

// chooseNewer picks Debian 13. A mirror that only has Debian 12 still gives a boot image, with a warning.
func (b *build) chooseNewer(ctx context.Context) (newerFiles, error) {
	debian12 := amd64.from(b.packages)
	_, missing := debian12.Debian13().Lookup(ctx, "ipxe")
	if missing == nil {
		return newerFiles{debian12.Debian13(), "usr/lib/ipxe/ipxe-amd64.efi", "firmware-intel-misc"}, nil
	}
	if _, err := debian12.Lookup(ctx, "ipxe"); err != nil {
		return newerFiles{}, err
	}
	b.log("warning: the mirror does not have Debian 13, so this boot image gets the iPXE of 2019 and an ice.pkg "+
		"without support for the Intel E830; add trixie to the mirror and build again: %v", missing)
	return newerFiles{debian12, "boot/ipxe.efi", "firmware-misc-nonfree"}, nil
}

// packagesFor picks the release of a bootloader. GRUB comes from Debian 13, because Debian 12's ignores the response of
// a proxy DHCP server. A mirror may have that release for only one architecture.
func (b *build) packagesFor(ctx context.Context, a arch, l loader) debian.Cache {
	debian12 := a.from(b.packages)
	if l.name != bootimage.GRUB && l.name != bootimage.GRUBARM64 {
		return debian12
	}
	if _, err := debian12.Debian13().Lookup(ctx, l.pkg); err != nil {
		b.log("warning: the mirror does not have Debian 13's GRUB for %s, so this boot image gets Debian 12's, which "+
			"works in proxy mode only if the other DHCP server names the node as its next server; "+
			"add trixie to the mirror and build again: %v", a.debian, err)
		return debian12
	}
	return debian12.Debian13()
}

// addIPXE adds the iPXE that machines get by default.
func (b *build) addIPXE(ctx context.Context, newer newerFiles) error {
	p, tree, err := newer.packages.Unpack(ctx, "ipxe")
	if err != nil {
		return err
	}
	for _, file := range []struct{ name, path string }{
		{bootimage.Undionly, "usr/lib/ipxe/undionly.kpxe"},
		{bootimage.SNPOnly, "usr/lib/ipxe/snponly.efi"},
		{bootimage.IPXE, newer.ipxePath},
	} {
		data, err := os.ReadFile(filepath.Join(tree, file.path))
		if err != nil {
			return fmt.Errorf("package %s %s: %w", p.Name, p.Version, err)
		}
		b.set.add(file.name, data, p)
	}
	return nil
}
