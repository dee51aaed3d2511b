package settings

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// OnlyErases reports whether the settings ask for an erase, and so install nothing.
func (set Settings) OnlyErases() bool { return set.Erase != "" }

// EmptiesDisks reports whether the settings ask for disks that stay empty, with or without an install.
func (set Settings) EmptiesDisks() bool { return set.OnlyErases() || set.EraseOthers != "" }

// Purpose says what a task with these settings does: "installs debian-12", or "erases disks by method clear".
func (set Settings) Purpose() string {
	if set.OnlyErases() {
		return "erases disks by method " + string(set.Erase)
	}
	return "installs " + set.Image
}

// Work is the noun for what the settings ask for.
func (set Settings) Work() string {
	if set.OnlyErases() {
		return "erase"
	}
	return "install"
}

// CheckErase refuses settings about erasing that no machine could use.
func (set Settings) CheckErase() error {
	if err := checkMethod("erase_others", set.EraseOthers); err != nil {
		return err
	}
	if !set.OnlyErases() {
		if len(set.EraseDisks) > 0 {
			return refusal.Field("erase_disks", "erase_disks needs erase, the method: quick, clear or purge")
		}
		return nil
	}
	if err := checkMethod("erase", set.Erase); err != nil {
		return err
	}
	if asJSON(set) != asJSON(Settings{Erase: set.Erase, EraseDisks: set.EraseDisks}) {
		return refusal.Field("erase", "an erase installs nothing, so it takes no other setting than erase_disks; to install and empty the other disks, use erase_others")
	}
	return checkEraseDisks(set.EraseDisks)
}

func checkMethod(field string, method wire.EraseMethod) error {
	switch method {
	case "", wire.EraseQuick, wire.EraseClear, wire.ErasePurge:
		return nil
	}
	return refusal.Field(field, "there is no method %.40q; there are quick, clear and purge", method)
}

func checkEraseDisks(wanted []string) error {
	if len(wanted) > maxEraseDisks {
		return refusal.Field("erase_disks", "%d disks are named; %d at most", len(wanted), maxEraseDisks)
	}
	for _, want := range wanted {
		words, _ := ruleWords(want) // CheckDisk reports the error
		if err := CheckDisk(want); err != nil {
			return refusal.Field("erase_disks", "%v", err)
		}
		// An empty rule takes every disk, and may be a script's variable that was not set.
		if len(words) == 0 || len(want) > maxSetting {
			return refusal.Field("erase_disks", "%.70q names no disk: give a serial number, a WWN, a path or a rule (%s)", want, diskRuleHelp)
		}
	}
	return nil
}
