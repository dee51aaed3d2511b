package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// The image decides whether an install is encrypted. There is no fallback either way: what cannot be encrypted is
// refused, and so is a plain install on an encrypted machine, unless the request allows it.

func encrypts(img *planning.Image) bool { return img != nil && wire.AsksForEncryption(img.Facts) }

// CheckEncryption refuses all that is known about encryption before there is a plan. The machine may be nil.
func CheckEncryption(in planning.Input) error {
	err := checkEncryption(in)
	if in.Advice.Relayed {
		markRelayed(&wire.Plan{}, err)
	}
	return refusalOf(err)
}

func checkEncryption(in planning.Input) error {
	m, img := in.Machine, in.Image
	switch {
	case in.Profile != nil && m != nil && m.Encrypted && !in.Settings.AllowUnencrypted:
		return conflict(found("profile_loses_encryption", "machine", m.Name, "profile", in.Profile.Name))
	case img == nil || in.Profile != nil || in.Settings.OnlyErases():
		return nil
	case !encrypts(img) && m != nil && m.Encrypted && !in.Settings.AllowUnencrypted:
		return errLosesEncryption(m, img)
	case !encrypts(img):
		return nil
	case in.Advice.CannotStoreKeys:
		return conflict(found("encryption_needs_upgrade", "image", img.Name))
	}
	if why := imageBarsEncryption(img); why != nil {
		return invalid("image", found("cannot_encrypt_image", "image", img.Name, "because", why))
	}
	if m == nil || m.Inventory == nil {
		return nil
	}
	if why := missingTPM(m, img); why != nil {
		return conflict(why)
	}
	if agentStays(in) && m.Inventory.Version < wire.VersionEncryption {
		return errOldAgent(m, found("encrypting_disks"))
	}
	return nil
}

// agentStays reports whether the agent that reported the inventory would carry out the plan. Any other agent is
// replaced by a current one when the machine boots.
func agentStays(in planning.Input) bool {
	return in.Advice.AgentWaits || in.Machine.Inventory.HostStorage() != nil
}

func imageBarsEncryption(img *planning.Image) *wire.Finding {
	_, err := wire.EncryptedPartitions(img.Facts.Partitions)
	switch {
	case err != nil:
		return found("encryption_layout_invalid", "error", err)
	case img.System().Ignition() || img.System().Talos():
		return found("encryption_needs_cloud_init")
	case img.Facts.NoSeed != "":
		return found("encryption_needs_seed", "note", img.Facts.NoSeed)
	}
	return nil
}

// missingTPM says why the machine, which has an inventory, could not unlock the image's OS. Otherwise it is nil.
func missingTPM(m *planning.Machine, img *planning.Image) *wire.Finding {
	tpm := m.Inventory.TPM
	switch {
	case !encrypts(img):
		return nil
	case tpm == nil:
		return found("no_tpm", "machine", m.Name, "image", img.Name, "version", "")
	case tpm.Version == "" && m.Inventory.Host != nil:
		return nil // Linux before 5.6 does not tell over SSH, and the agent tests the TPM before it writes
	case tpm.Version != "2.0":
		return found("no_tpm", "machine", m.Name, "image", img.Name, "version", tpm.Version)
	}
	return nil
}

func errLosesEncryption(m *planning.Machine, img *planning.Image) error {
	return conflict(found("would_lose_encryption", "machine", m.Name, "image", img.Name))
}

// planEncryption completes a plan that has passed checkEncryption and names all of its disks.
func planEncryption(p *wire.Plan, in planning.Input) error {
	m, img := in.Machine, in.Image
	if encrypts(img) {
		numbers, _ := wire.EncryptedPartitions(img.Facts.Partitions) // checkEncryption has refused an error
		p.Encryption = &wire.Encryption{Partitions: numbers}
		note(p, found("encrypted"), found("recovery_key_sealed"))
		return planClear(p, in)
	}
	// The record may be older than the disk, as after a restore.
	isEncrypted := func(d wire.PlanDisk) bool { return planning.IsEncrypted(d.Contents) }
	if !m.Encrypted && !slices.ContainsFunc(planning.SystemDisksOf(p), isEncrypted) {
		return nil
	}
	if !in.Settings.AllowUnencrypted {
		return errLosesEncryption(m, img)
	}
	warn(p, found("loses_encryption", "image", img.Name))
	return nil
}
