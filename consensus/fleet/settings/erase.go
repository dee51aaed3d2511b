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
		return "erases disks with method " + string(set.Erase)
	}
	return "installs " + set.Source()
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
			return refusal.Field("erase_disks", "erase_disks requires erase to be set to quick, clear or purge")
		}
		if set.EraseCommand != "" {
			return refusal.Field("erase_command", "erase_command requires erase to be set to clear or purge")
		}
		return nil
	}
	if err := checkMethod("erase", set.Erase); err != nil {
		return err
	}
	if asJSON(set) != asJSON(Settings{Erase: set.Erase, EraseDisks: set.EraseDisks, EraseCommand: set.EraseCommand}) {
		return refusal.Field("erase", "erase cannot be combined with install settings; to install and erase the other disks, use erase_others")
	}
	if err := CheckEraseCommand(set.Erase, set.EraseCommand); err != nil {
		return err
	}
	return checkEraseDisks(set.EraseDisks)
}

// CheckEraseCommand refuses a chosen command that does not achieve the method. It may be empty.
func CheckEraseCommand(method wire.EraseMethod, command wire.EraseCommand) error {
	switch {
	case command == "":
	case command != wire.CommandOverwrite && !command.IsDisksOwn():
		return refusal.Field("erase_command", "invalid erase command %.40q; use overwrite, format, format_crypto, sanitize_block, sanitize_crypto or sanitize_overwrite", command)
	case method == wire.EraseQuick:
		return refusal.Field("erase_command", "method quick only removes signatures; to erase with %s, use method %s", command, command.Method())
	case method == wire.ErasePurge && command.Method() != wire.ErasePurge:
		return refusal.Field("erase_command", "%s does not purge a disk; choose a sanitize command, or use method clear", command)
	}
	return nil
}

func checkMethod(field string, method wire.EraseMethod) error {
	switch method {
	case "", wire.EraseQuick, wire.EraseClear, wire.ErasePurge:
		return nil
	}
	return refusal.Field(field, "invalid erase method %.40q; use quick, clear or purge", method)
}

func checkEraseDisks(wanted []string) error {
	if len(wanted) > maxEraseDisks {
		return refusal.Field("erase_disks", "too many disks (%d); the limit is %d", len(wanted), maxEraseDisks)
	}
	for _, want := range wanted {
		words, _ := ruleWords(want) // CheckDisk reports the error
		if err := CheckDisk(want); err != nil {
			return refusal.Field("erase_disks", "%v", err)
		}
		// An empty rule takes every disk, and may be a script's variable that was not set.
		if len(words) == 0 || len(want) > maxSetting {
			return refusal.Field("erase_disks", "invalid disk %.70q: specify a serial number, WWN, path or rule (%s)", want, diskRuleHelp)
		}
	}
	return nil
}
