package wire

// BootChain lists the EFI programs that run when UEFI firmware boots an image. Secure Boot verifies each of them.
type BootChain struct {
	// Bootloaders are in boot order. The firmware starts the first.
	Bootloaders []BootProgram `json:"bootloaders,omitempty"`
	// Kernels has the kernel that the last bootloader starts, or all candidates if its choice is not known.
	Kernels []BootProgram `json:"kernels,omitempty"`
	// Shim is set if the first bootloader is shim.
	Shim *ShimPolicy `json:"shim,omitempty"`
	// NeedsShim says that the first bootloader is GRUB, which normally has shim verify the kernel.
	NeedsShim bool `json:"needs_shim,omitempty"`
	// Missing is the path of the bootloader that shim starts, if there is no such file.
	Missing string `json:"missing,omitempty"`
	// Unchecked is a clause that says why the chain could not be followed to a kernel.
	Unchecked string `json:"unchecked,omitempty"`
}

// BootProgram is a bootloader, a kernel or a unified kernel image.
type BootProgram struct {
	Path string `json:"path"`
	Hash []byte `json:"hash,omitempty"` // Authenticode, with SHA-256
	// Signatures are those that are valid for the file's contents.
	Signatures []BootSignature `json:"signatures,omitempty"`
	// Modified says that a signature does not match the file's contents.
	Modified bool `json:"modified,omitempty"`
	// Unchecked says why the file or one of its signatures could not be verified.
	Unchecked string      `json:"unchecked,omitempty"`
	SBAT      []SBATEntry `json:"sbat,omitempty"`
}

// BootSignature is a valid signature, which a machine may or may not trust.
type BootSignature struct {
	// Chain starts with the signer. Each further key has certified the previous one.
	Chain []BootKey `json:"chain"`
	// Certificate is that of the last key, in DER, and Issuer is the common name of the CA that it names.
	Certificate []byte `json:"certificate"`
	Issuer      string `json:"issuer"`
}

// ShimPolicy is what is built into a shim.
type ShimPolicy struct {
	Trusted KeyList    `json:"trusted"`
	Revoked KeyList    `json:"revoked"`
	Level   *SBATLevel `json:"level,omitempty"` // to which it raises a machine
}

// SecureBootKeys are a machine's signature databases.
type SecureBootKeys struct {
	DB  KeyList `json:"db"`
	DBX KeyList `json:"dbx"`
	// MOK and MOKX are the owner's lists, which only shim reads. They include the entries that are built into
	// the shim that booted the machine, and are empty after a boot without shim.
	MOK  KeyList `json:"mok"`
	MOKX KeyList `json:"mokx"`
}

// KeyList is a signature database: certificates, and the hashes of single programs.
type KeyList struct {
	Keys []BootKey `json:"keys,omitempty"`
	// Hashes joins the first HashPrefixBytes of each hash. A dbx has hundreds, and is stored for every machine.
	Hashes []byte `json:"hashes,omitempty"`
	// Incomplete says that some entries are unreadable, of an unknown type or over the limits.
	Incomplete bool `json:"incomplete,omitempty"`
}

// BootKey is the subject of a certificate.
type BootKey struct {
	Name string `json:"name"`          // the common name
	Key  []byte `json:"key,omitempty"` // SubjectPublicKeyInfo in DER; empty if the algorithm is unknown
}

// HashPrefixBytes rules out accidental matches, which is all that predicting a boot needs.
const HashPrefixBytes = 6

// Limits of a KeyList.
const (
	maxListedKeys     = 32
	maxListedKeyBytes = 10 << 10 // of all keys together
	maxListedHashes   = 2048
)

// Limit drops the entries that are over the limits.
func (l *KeyList) Limit() {
	size := 0
	for i, k := range l.Keys {
		size += len(k.Key)
		if i == maxListedKeys || size > maxListedKeyBytes {
			l.Keys = l.Keys[:i]
			l.Incomplete = true
			break
		}
	}
	if len(l.Hashes) > maxListedHashes*HashPrefixBytes {
		l.Hashes = l.Hashes[:maxListedHashes*HashPrefixBytes]
		l.Incomplete = true
	}
}

// Lists returns all four lists, or none if k is nil.
func (k *SecureBootKeys) Lists() []*KeyList {
	if k == nil {
		return nil
	}
	return []*KeyList{&k.DB, &k.DBX, &k.MOK, &k.MOKX}
}
