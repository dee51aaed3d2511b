package osimage

import (
	"os"
	"path/filepath"
)

// mdadmConfig names no array, so that each machine assembles those that it finds.
const mdadmConfig = `HOMEHOST <system>
MAILADDR root
`

// raidOnDemand is a hook of initramfs-tools. mdadm's own hook has every level of RAID loaded at every boot,
// and that for RAID 5 and 6 first times its algorithms.
const raidOnDemand = `#!/bin/sh
# Only RAID 1 is loaded at every boot. The kernel loads the other levels when an array needs them.
if [ "$1" = prereqs ] || [ ! -f "$DESTDIR/conf/modules" ]; then
	exit 0
fi
sed -i -E '/^(linear|multipath|raid(0|456|5|6|10)) *$/d' "$DESTDIR/conf/modules"
`

// mirrorHooks returns the options with which mmdebstrap, started in the folder work, sets up mdadm.
func mirrorHooks(work string) ([]string, error) {
	const hook = "etc/initramfs-tools/hooks/raid-on-demand"
	early := filepath.Join(work, "early")
	err := writeFiles(early, map[string]string{"etc/mdadm/mdadm.conf": mdadmConfig, hook: raidOnDemand})
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(filepath.Join(early, hook), 0o755); err != nil {
		return nil, err
	}
	// mkconf would list the arrays of the build host in the initramfs, so it is out of the way until the end.
	const divert = `chroot "$1" dpkg-divert --quiet --local --rename `
	return []string{
		`--setup-hook=cp -r early/etc "$1"`,
		"--essential-hook=" + divert + "--add /usr/share/mdadm/mkconf",
		"--customize-hook=" + divert + "--remove /usr/share/mdadm/mkconf",
	}, nil
}
