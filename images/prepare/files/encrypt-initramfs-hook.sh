#!/bin/sh
# From lpmos image prepare: reset the TPM's lockout counter at every boot.
if [ "${1:-}" = prereqs ]; then
	exit 0
fi
# shellcheck source=/dev/null
. /usr/share/initramfs-tools/hook-functions
copy_exec /usr/bin/tpm2_dictionarylockout
copy_file rule /etc/lpmos/tpm.rules /etc/udev/rules.d/70-lpmos-tpm.rules
# cryptsetup's hook chooses these by the CPU and the volumes of the host that builds the initramfs.
manual_add_modules xts ecb
