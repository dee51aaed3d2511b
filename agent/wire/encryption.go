package wire

import "fmt"

// Encryption says that the agent encrypts while it writes. The first-boot data is always encrypted too.
type Encryption struct {
	// Partitions are the image's numbers of the partitions that become LUKS2 volumes, in the order in which they lie.
	Partitions []int `json:"partitions"`
	// Clear are the OS disks that are overwritten with zeros first, because they may hold unencrypted data.
	Clear []DiskID `json:"clear,omitempty"`
}

// Cleared returns the disks that the plan overwrites before it installs on them.
func (p *Plan) Cleared() []DiskID {
	if p.Encryption == nil {
		return nil
	}
	return p.Encryption.Clear
}

// VersionClear is the first Inventory.Version of agents that know Encryption.Clear.
const VersionClear = 5

// VersionEncryption is the first Inventory.Version of agents that know Plan.Encryption.
const VersionEncryption = 4

// An image is stored unencrypted. It asks for encryption with a placeholder partition right before each partition to
// encrypt. The agent puts the LUKS2 header there and joins the two. The placeholder's GUID becomes the volume's UUID,
// which is how the image's crypttab names it.
const (
	HeaderLabel = "LPMOS-LUKS-HEADER" // the placeholder's GPT name
	HeaderBytes = 4 << 20
)

// AsksForEncryption reports whether the image must be installed encrypted. f may be nil.
func AsksForEncryption(f *ImageFacts) bool {
	if f == nil {
		return false
	}
	for _, p := range f.Partitions {
		if p.Label == HeaderLabel {
			return true
		}
	}
	return false
}

// EncryptedPartitions returns the value of Encryption.Partitions for an image. A placeholder that is not followed
// by a partition is an error.
func EncryptedPartitions(all []Partition) ([]int, error) {
	var numbers []int
	for after := uint64(0); ; {
		header, found := nextHeader(all, after)
		if !found {
			return numbers, nil
		}
		after = header.StartBytes + HeaderBytes
		number := 0
		for _, p := range all {
			if p.StartBytes == after && p.Label != HeaderLabel {
				number = p.Number
			}
		}
		if number == 0 || header.SizeBytes != HeaderBytes {
			return nil, fmt.Errorf("partition %d (%s) must have %d bytes and lie right before the partition to encrypt",
				header.Number, HeaderLabel, HeaderBytes)
		}
		numbers = append(numbers, number)
	}
}

// nextHeader returns the first placeholder that ends after a byte of the disk.
func nextHeader(all []Partition, after uint64) (first Partition, found bool) {
	for _, p := range all {
		if p.Label != HeaderLabel || p.StartBytes+HeaderBytes <= after {
			continue
		}
		if !found || p.StartBytes < first.StartBytes {
			first, found = p, true
		}
	}
	return first, found
}

// RecoveryKeyPath takes a POST of a RecoveryKeyRequest, from the agent whose task is installing. The node answers
// only when the key is committed, and gives the same key for the same task and generation.
const RecoveryKeyPath = "/api/v1/agent/recovery-key"

// RecoveryKeyRequest comes after the TPM has been tried, and before the first write.
type RecoveryKeyRequest struct {
	TaskID     string `json:"task_id"`
	Generation uint64 `json:"generation"`
}

// RecoveryKeyResponse has the passphrase that opens every volume of the install without the TPM.
type RecoveryKeyResponse struct {
	Key string `json:"key"`
}

// String leaves out the key.
func (RecoveryKeyResponse) String() string { return "recovery key" }

// GoString is what %#v prints.
func (r RecoveryKeyResponse) GoString() string { return r.String() }
