#!/bin/bash
# From lpmos image prepare: unlock every lpmos- volume of /etc/crypttab before the OS starts.
# shellcheck disable=SC2154 # dracut sets initdir and systemdsystemunitdir

check() { return 255; }

depends() { echo crypt clevis clevis-pin-tpm2; }

install() {
	local name source key options uuid
	inst_multiple tpm2_dictionarylockout
	inst_simple /etc/lpmos/tpm.rules /etc/udev/rules.d/70-lpmos-tpm.rules
	# clevis cannot enable its own unit if dracut installs cryptsetup.target after it, as dracut 110 does.
	mkdir -p "$initdir/$systemdsystemunitdir/cryptsetup.target.wants"
	ln -sf ../clevis-luks-askpass.path "$initdir/$systemdsystemunitdir/cryptsetup.target.wants/"
	mkdir -p "$initdir/etc/cmdline.d"
	while read -r name source key options; do
		[[ $name == lpmos-* ]] || continue
		uuid=${source#UUID=}
		# dracut would wait for a device named UUID=. A degraded array may take longer than systemd's timeout.
		echo "$name /dev/disk/by-uuid/$uuid $key ${options/,initramfs/},x-systemd.device-timeout=0"
		# With this, dracut waits for each volume, and does not ask for the passphrases of others despite rd.auto.
		echo "rd.luks.uuid=$uuid" >>"$initdir/etc/cmdline.d/95lpmos-encrypt.conf"
	done </etc/crypttab >"$initdir/etc/crypttab"
}
