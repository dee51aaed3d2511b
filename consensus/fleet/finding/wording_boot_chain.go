package finding

// aboutBootChain has the sentences about the way from the firmware to an image's kernel.
var aboutBootChain = Wording{
	"bios_with_nvme": "the machine is in BIOS mode, and many servers cannot boot from an NVMe disk such as {disk} in that mode" +
		"|; switch the firmware to UEFI, or choose another disk",
	"chain_not_inspected": "Secure Boot is on, and the signatures in image {image} have not been verified yet" +
		"|; upgrade all nodes so that the image is inspected again",
	"chain_unchecked": "Secure Boot is on, and the boot chain of image {image} could not be traced to a kernel[ ({note})]",
	"grub_without_shim": "Secure Boot is on, and image {image} boots GRUB without shim, which most builds of GRUB need " +
		"to verify a kernel|; add shim to the image, or try it on one machine first",
	"kernel_choice_unknown": "cannot determine which kernel systemd-boot will select, and {because}",
	"key_list_incomplete":   "{list} could not be read completely",
	"link_below_sbat_level": "its SBAT generation is {component},{generation}, but SBAT level {level} requires {component},{required}" +
		"|; update the image's bootloader packages, or turn Secure Boot off",
	"link_modified": "it was modified after it was signed|; reinstall it or sign it again, or turn Secure Boot off",
	"link_not_in_db": "it is signed by {signers}, whose key is not in the firmware's db" +
		"|; use an image with a shim that the firmware trusts, enroll that key in db, or turn Secure Boot off",
	"link_not_trusted_by_shim": "it is signed by {signers}, whose key is not in the image's shim, in db or in MokList" +
		"|; use the distribution's signed package, enroll that key with mokutil, or turn Secure Boot off",
	"link_refused":       "Secure Boot will reject {file} in image {image}: {because}",
	"link_revoked":       "it is revoked by {list}|; use a newer image, or turn Secure Boot off",
	"link_unchecked":     "Secure Boot may reject {file} in image {image}: {because}",
	"link_unreadable":    "it could not be verified ({note})",
	"link_unsigned":      "it is not signed|; use the distribution's signed package, or turn Secure Boot off",
	"link_without_sbat":  "it has no .sbat section, which shim requires|; build it with SBAT data, or turn Secure Boot off",
	"mok_entry_doubtful": "it matches a {list} entry that may exist only in the shim that last booted the machine",
	"sbat_level_unknown": "Secure Boot is on, and the machine has not reported its SBAT level" +
		"|; network boot the machine into the agent, or try the image on one machine first",
	"second_stage_missing": "the shim in image {image} loads {file}, which is missing" +
		"|; install the distribution's signed GRUB in the image",
	"secure_boot_keys_unknown": "Secure Boot is on, and the machine's latest inventory does not include its Secure Boot keys" +
		"|; network boot the machine into the agent again",
	"try_one_machine": "|try the image on one machine first, or turn Secure Boot off",
}
