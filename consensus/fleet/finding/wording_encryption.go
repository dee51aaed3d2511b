package finding

// EncryptionPromise says what an encrypted OS disk is good for. Reviews and machine pages show it.
const EncryptionPromise = "Encryption protects a disk that leaves its server. It does not protect a stolen server, " +
	"or against anyone who can boot it, including operators and whoever controls the boot network. " +
	"/boot, the ESP, data disks, old data on a disk that was not cleared and user data on nodes are not encrypted"

// aboutEncryption has the sentences about encrypted OS disks.
var aboutEncryption = Wording{
	"cannot_encrypt_image":        "image {image} asks for encryption but cannot be installed encrypted: {because}",
	"clearing_disks":              "clear a used disk before it is encrypted",
	"clearing_needs_upgrade":      "the OS disk of machine {machine} may hold unencrypted data and must be cleared first, which not every node supports yet|; upgrade all nodes first (see lpmos node list)",
	"clears_first":                "to remove old unencrypted data, the install first overwrites {disks}, which takes {time}|; to leave that data readable instead, add --skip-clear",
	"encrypted":                   "the OS is encrypted with LUKS2 and unlocked by the machine's TPM. " + EncryptionPromise,
	"encrypting_disks":            "encrypt the OS disk",
	"encryption_layout_invalid":   "{error}|; prepare the original image again with lpmos image prepare --encrypt",
	"encryption_needs_cloud_init": "Ignition and Talos are not supported|; use an image with cloud-init",
	"encryption_needs_seed":       "it has no room for the encrypted first-boot data ({note})|; prepare an image with a free partition entry",
	"encryption_needs_upgrade":    "image {image} encrypts the OS disk, which not every node supports yet|; upgrade all nodes first (see lpmos node list)",
	"loses_encryption":            "the machine's OS is encrypted now, but image {image} installs an unencrypted OS",
	"no_tpm":                      "image {image} encrypts the OS disk, but machine {machine} has no TPM 2.0[ (it has TPM {version})]|; enable TPM 2.0 in the firmware setup, then install with --ssh or update the inventory with lpmos machine check {machine} --restart; or use an image without encryption",
	"old_data_stays_readable":     "disk {disk} is not cleared first, so most of its old data stays readable after this install",
	"profile_loses_encryption":    "machine {machine} is encrypted, but LPMOS does not encrypt what profile {profile} installs|; confirm with lpmos install --profile {profile} --allow-unencrypted, or erase the machine first with lpmos machine erase {machine}",
	"recovery_key_sealed":         "a recovery key is stored before the first write. A backup that is made on a node restores it|; run sudo lpmos backup there after the install",
	"would_lose_encryption":       "machine {machine} is encrypted, but image {image} would install an unencrypted OS|; use an image prepared with --encrypt, or confirm with --allow-unencrypted",
}
