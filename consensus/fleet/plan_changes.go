package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// PlanChanges says in sentences how two plans differ.
func PlanChanges(old, new *wire.Plan) []string {
	return audit.CurrentWording.OfPhrases(planChanges(old, new))
}

func planChanges(old, new *wire.Plan) []audit.Phrase {
	if old == nil || new == nil {
		return []audit.Phrase{{Kind: "no_former_plan"}}
	}
	var out []audit.Phrase
	add := func(changed bool, change audit.Phrase) {
		if changed {
			out = append(out, change)
		}
	}
	add(old.MachineID != new.MachineID, audit.Phrase{Kind: "other_machine"})
	add(old.InventoryHash != new.InventoryHash, audit.Phrase{Kind: "hardware_changed"})
	sameDisk := old.Erase.DiskID == new.Erase.DiskID
	add(!sameDisk, audit.Phrase{Kind: "other_disk", Args: audit.Args{"disk": new.Erase.String(), "size": new.Erase.SizeBytes, "former": old.Erase.String(), "former_size": old.Erase.SizeBytes}})
	add(sameDisk && plain.JSON(old.Erase.Contents) != plain.JSON(new.Erase.Contents), audit.Phrase{Kind: "contents_changed", Args: audit.Args{"disk": new.Erase.String()}})
	add(plain.JSON(wire.WithoutNames(old.AlsoErase)) != plain.JSON(wire.WithoutNames(new.AlsoErase)), audit.Phrase{Kind: "further_disks_changed"})
	add(plain.JSON(wire.WithoutNames(old.Untouched)) != plain.JSON(wire.WithoutNames(new.Untouched)), audit.Phrase{Kind: "other_disks_changed"})
	sameSeeds := plain.JSON(wire.SeedDisksWithoutNames(old.Relabel)) == plain.JSON(wire.SeedDisksWithoutNames(new.Relabel))
	add(!sameSeeds || !slices.Equal(old.SeedsLeft, new.SeedsLeft), audit.Phrase{Kind: "old_seeds_changed"})
	sameCommand := !sameDisk || (old.Erase.Command == new.Erase.Command && old.Erase.Fallback == new.Erase.Fallback)
	sameClear := slices.Equal(old.Cleared(), new.Cleared())
	add(!sameCommand || !sameClear || plain.JSON(old.Erasure) != plain.JSON(new.Erasure), audit.Phrase{Kind: "erasure_changed"})
	add(plain.JSON(old.Storage) != plain.JSON(new.Storage), audit.Phrase{Kind: "storage_changed"})
	add(old.Image.Digest != new.Image.Digest, audit.Phrase{Kind: "image_replaced", Args: audit.Args{"image": new.Image.Name}})
	add(plain.JSON(old.FirstBoot) != plain.JSON(new.FirstBoot) || plain.JSON(old.Layout) != plain.JSON(new.Layout), audit.Phrase{Kind: "settings_changed"})
	sameEntry := old.Image.Digest != new.Image.Digest || plain.JSON(old.FastBoot) == plain.JSON(new.FastBoot)
	add(!sameEntry || old.RestartIfSilent != new.RestartIfSilent, audit.Phrase{Kind: "fast_boot_changed"})
	add(len(out) == 0 && old.Hash() != new.Hash(), audit.Phrase{Kind: "ids_changed"})
	return out
}
