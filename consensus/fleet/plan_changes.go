package fleet

import (
	"encoding/json"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// PlanChanges says in sentences how two plans differ.
func PlanChanges(old, new *wire.Plan) []string {
	return currentWording.texts(valueOf(planChanges(old, new), false))
}

func planChanges(old, new *wire.Plan) []phrase {
	if old == nil || new == nil {
		return []phrase{{"no_former_plan", nil}}
	}
	var out []phrase
	add := func(changed bool, change phrase) {
		if changed {
			out = append(out, change)
		}
	}
	add(old.MachineID != new.MachineID, phrase{"other_machine", nil})
	add(old.InventoryHash != new.InventoryHash, phrase{"hardware_changed", nil})
	sameDisk := old.Erase.DiskID == new.Erase.DiskID
	add(!sameDisk, phrase{"other_disk", args{"disk": new.Erase.String(), "size": new.Erase.SizeBytes, "former": old.Erase.String(), "former_size": old.Erase.SizeBytes}})
	add(sameDisk && asJSON(old.Erase.Contents) != asJSON(new.Erase.Contents), phrase{"contents_changed", args{"disk": new.Erase.String()}})
	add(asJSON(wire.WithoutNames(old.AlsoErase)) != asJSON(wire.WithoutNames(new.AlsoErase)), phrase{"further_disks_changed", nil})
	add(asJSON(wire.WithoutNames(old.Untouched)) != asJSON(wire.WithoutNames(new.Untouched)), phrase{"other_disks_changed", nil})
	sameSeeds := asJSON(wire.SeedDisksWithoutNames(old.Relabel)) == asJSON(wire.SeedDisksWithoutNames(new.Relabel))
	add(!sameSeeds || !slices.Equal(old.SeedsLeft, new.SeedsLeft), phrase{"old_seeds_changed", nil})
	sameCommand := !sameDisk || old.Erase.Command == new.Erase.Command
	add(!sameCommand || asJSON(old.Erasure) != asJSON(new.Erasure), phrase{"erasure_changed", nil})
	add(asJSON(old.Storage) != asJSON(new.Storage), phrase{"storage_changed", nil})
	add(old.Image.Digest != new.Image.Digest, phrase{"image_replaced", args{"image": new.Image.Name}})
	add(asJSON(old.FirstBoot) != asJSON(new.FirstBoot) || asJSON(old.Layout) != asJSON(new.Layout), phrase{"settings_changed", nil})
	sameEntry := old.Image.Digest != new.Image.Digest || asJSON(old.FastBoot) == asJSON(new.FastBoot)
	add(!sameEntry || old.RestartIfSilent != new.RestartIfSilent, phrase{"fast_boot_changed", nil})
	add(len(out) == 0 && old.Hash() != new.Hash(), phrase{"ids_changed", nil})
	return out
}

func asJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic("fleet: cannot hash: " + err.Error())
	}
	return string(b)
}
