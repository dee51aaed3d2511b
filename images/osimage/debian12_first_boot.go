package osimage

// kernelArguments keep the console to notices and errors. A serial port needs five seconds for the rest.
const kernelArguments = "ro console=tty0 console=ttyS0,115200 quiet loglevel=6"

// cloudConfig leaves Debian's lists of modules alone, so that user data works as on Debian's own images.
// The agent has already grown the partition, and the image has no GRUB package to configure. The search
// for an RSA key's primes can take longer than all the rest of cloud-init.
const cloudConfig = `datasource_list: [NoCloud, None]
growpart: {mode: "off"}
resize_rootfs: true
grub_dpkg: {enabled: false}
ssh_genkeytypes: [ecdsa, ed25519]
`

// firstBootFiles spare the first boot work that is done already, or has nothing to work on.
var firstBootFiles = map[string]string{
	"etc/cloud/cloud.cfg.d/99_lpmos.cfg": cloudConfig,
	// Without a locale, cloud-init would generate one.
	"etc/default/locale": "LANG=C.UTF-8\n",
	// It would set up a sandbox only to find that there are no logical volumes.
	"etc/systemd/system/e2scrub_reap.service.d/only-with-lvm.conf": "[Unit]\nConditionPathExists=/sbin/lvm\n",
}

// compilePython is a hook of mmdebstrap. Netplan comes without byte code, and under SOURCE_DATE_EPOCH the
// other packages get a kind for which every import reads and hashes the source. The usual kind goes by the
// source's time. That is set first, since a newer mke2fs would lower it and so make all byte code stale.
const compilePython = `--customize-hook=chroot "$1" sh -ec '
folders="/usr/lib/python3* /usr/share/netplan"
find $folders -name "*.py" -exec touch -c -d @` + epoch + ` {} +
python3 -m compileall -q -f -j 0 --invalidation-mode timestamp $folders'`
