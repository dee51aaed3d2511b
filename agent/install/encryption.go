package install

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/wire"
)

// Each run of an encrypted install draws new volume keys, and writes the headers after the data. So an interrupted
// install leaves nothing that a key opens, and the next run writes every encrypted chunk again.

// seedHeaderBytes leaves the seed partition its usual size and place, and has room for three keyslots.
const seedHeaderBytes = mib

// encryptedVolume is a partition of the image that becomes a LUKS2 volume. It is the same on both halves of a mirror.
type encryptedVolume struct {
	*luks.Volume
	data   span           // where it lies in the image, and so on the disk
	header disk.Partition // the placeholder before it
}

// encryptedVolumes is empty for a plain install.
type encryptedVolumes []encryptedVolume

// overlap reports whether any byte of the span is encrypted.
func (list encryptedVolumes) overlap(s span) bool {
	return slices.ContainsFunc(list, func(v encryptedVolume) bool { return v.data.off < s.off+s.n && s.off < v.data.off+v.data.n })
}

// encrypt turns bytes of the image into those that the disk holds at off.
func (list encryptedVolumes) encrypt(p []byte, off int64) { list.apply((*luks.Volume).Encrypt, p, off) }

func (list encryptedVolumes) decrypt(p []byte, off int64) { list.apply((*luks.Volume).Decrypt, p, off) }

func (list encryptedVolumes) apply(crypt func(*luks.Volume, []byte, int64), p []byte, off int64) {
	for _, v := range list {
		start, end := max(off, v.data.off), min(off+int64(len(p)), v.data.off+v.data.n)
		if start < end {
			crypt(v.Volume, p[start-off:end-off], start-v.data.off)
		}
	}
}

// planEncryption extends each partition to encrypt over the place of its header. The image and the plan have to agree:
// a node that does not know encryption would plan a plain install of any image.
func (in *installer) planEncryption() error {
	numbers, err := partitionsToEncrypt(in.table.original)
	if err != nil {
		return fail(wire.CodeImageError, err, "the image's layout for encryption is invalid; prepare the original image again")
	}
	planned := in.plan.Encryption
	switch {
	case planned == nil && len(numbers) == 0:
		return nil
	case planned == nil:
		return fail(wire.CodeImageError, nil, "the image must be installed encrypted, but the plan is for a plain install; upgrade every node, then create a new task")
	case len(numbers) == 0 || !slices.Equal(numbers, planned.Partitions):
		return fail(wire.CodeImageError, nil, "the plan encrypts partitions %v, but the image is prepared for %v; create a new task", planned.Partitions, numbers)
	case in.editedPlace() != nil || in.plan.Layout.NoSeed:
		return fail(wire.CodeImageError, nil, "an encrypted install needs its first-boot data on a partition of its own; use an image without encryption")
	}
	for _, number := range numbers {
		p, _ := numbered(in.table.original, number)
		volume := encryptedVolume{Volume: luks.NewVolume(in.disk.Sector()), data: span{p.Start, p.Size}}
		for _, t := range in.copies {
			volume.header, err = t.table.joinHeader(p)
			if err != nil {
				return fail(wire.CodeImageError, err, "cannot encrypt partition %d of the image", number)
			}
		}
		in.encrypted = append(in.encrypted, volume)
	}
	return nil
}

func partitionsToEncrypt(all []disk.Partition) ([]int, error) {
	var listed []wire.Partition
	for _, p := range all {
		listed = append(listed, wire.Partition{Number: p.Number, StartBytes: uint64(p.Start), SizeBytes: uint64(p.Size), Label: p.Label})
	}
	return wire.EncryptedPartitions(listed)
}

// joinHeader returns the placeholder that the partition has taken in.
func (t *table) joinHeader(p disk.Partition) (disk.Partition, error) {
	header, err := t.JoinHeader(t.partitions, p)
	if err != nil {
		return header, err
	}
	t.partitions = slices.DeleteFunc(t.partitions, func(other disk.Partition) bool { return other.Number == header.Number })
	for i := range t.partitions {
		if t.partitions[i].Number == p.Number {
			t.partitions[i].Start = header.Start
			t.partitions[i].Size += header.Size
		}
	}
	t.kept = "" // the encrypted filesystems cannot be examined for the ESP's GUID, so it stays
	return header, nil
}

// makeHeaders gets both ways to open the volumes, and encrypts the seed. It is the last check before the first write.
// The TPM comes first, so that the cluster keeps no recovery key for a machine that is refused.
func (in *installer) makeHeaders(ctx context.Context) error {
	if len(in.encrypted) == 0 {
		return nil
	}
	if in.TPMSlot == nil || in.RecoveryKey == nil {
		return fail(wire.CodeTPM, nil, "cannot encrypt the disk: this machine has no TPM 2.0")
	}
	in.meter.message("testing the TPM")
	tpmSlot, err := in.TPMSlot()
	if err != nil {
		return fail(wire.CodeTPM, nil, "cannot encrypt the disk: %v; then retry", err)
	}
	in.meter.message("requesting the recovery key")
	key, err := retry(ctx, in, "recovery key", func() (string, error) { return in.RecoveryKey(ctx) })
	if err != nil {
		return err
	}
	if !luks.IsRecoveryKey(key) {
		return fail(wire.CodeInternal, nil, "the node sent an invalid recovery key")
	}
	// The manual names the slots by their numbers.
	options := luks.HeaderOptions{Slots: []luks.Slot{{Passphrase: key}, tpmSlot}, Note: mustJSON(marker(in.Grant))}
	for _, v := range in.encrypted {
		options.Bytes, options.UUID = wire.HeaderBytes, v.header.Unique.String()
		header, err := v.Header(options)
		if err != nil {
			return err
		}
		for _, t := range in.copies {
			t.patches = append(t.patches, patch{v.header.Start, header, "LUKS2 header"})
		}
	}
	options.Bytes, options.UUID = seedHeaderBytes, disk.SeedVolumeUUID(in.encrypted[0].header.Unique).String()
	return in.encryptSeed(options)
}

// encryptSeed gives both disks of a mirror the same bytes, so the OS can open either.
func (in *installer) encryptSeed(options luks.HeaderOptions) error {
	files, err := seedVolume(in.Grant, in.seedFiles(), seedBytes-seedHeaderBytes, 0, in.disk.Sector())
	if err != nil {
		return fail(wire.CodeBootSetup, err, "failed to create the first-boot data partition")
	}
	volume := luks.NewVolume(in.disk.Sector())
	volume.Encrypt(files, 0)
	header, err := volume.Header(options)
	if err != nil {
		return err
	}
	seed := slices.Concat(header, files)
	for _, t := range in.copies {
		t.seed = seed
	}
	return nil
}
