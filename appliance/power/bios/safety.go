package bios

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Redfish does not mark dangerous settings, so these lists go by the vendors' names. They cannot be complete.
var (
	passwordName = anyOf("passw", "pwd", "passphrase", "secret")
	secretName   = anyOf(passwordName.String(), "psk$", "hash", "salt", "psid", "epoch", "token", "credential",
		"(private|auth.*|chap.*|encryption|shared)key")
	// switchValue tells a switch such as PasswordStatus or MemoryBankHash from a secret, without a registry.
	switchValue = anyOf("^(|enabled?|disabled?|on|off|yes|no|true|false|auto|none|locked|unlocked|setup|always)$")

	destructiveName = anyOf(
		"(tpm|tcm).*(operation|hierarchy|command|clear)", "clear(tpm|cmos|nvram)", "(pending|device)operation", // TPM
		"(restore|load|reset).*default", "factory(reset|default)", // all other settings
		"reset.*keys", "(kms|tpm|usb)securitypolicy", "epoch", // keys
		"erase", "delete", "wipe", "saniti[sz]e", "overwrite", "securityfunction", "raid.*create", "format.*(dimm|mem)", // data
	)
	destructiveValue = anyOf("^clear", "clear$", "erase", "delete", "wipe", "saniti[sz]e", "resetall", "factory(reset|default)")

	tpmName = anyOf("tpm", "tcm", "tcg", "txt", "pcr", "ptt", "hierarchy", "securitydevice", "securitychip", "^deviceselect",
		"trusted(computing|execution|platform)", "platformtrust", "pluton")

	dataWord = anyOf(`\b(data|files|contents?)\b`)
	lossWord = anyOf(`\b(los[est]|losing|corrupt|destr[ou]|eras|wip(e|ing)|delet|overwrit|unrecoverable|inaccessible)`)

	urlPassword = lazyregexp.New(`(://[^/:@]*:)[^/]*@`)
	separators  = lazyregexp.New(`[\s_-]+`)
)

const mask = "***"

func anyOf(patterns ...string) *lazyregexp.Regexp { return lazyregexp.New(strings.Join(patterns, "|")) }

// folded is the spelling in which the lists are written.
func folded(text string) string { return separators.ReplaceAllString(strings.ToLower(text), "") }

// masked is the only way in which a value leaves this package.
func (f firmware) masked(name string, value any) string {
	text := bmc.BIOSText(value)
	isPassword := f.registry[name].Type == "Password" && text != ""
	if isPassword || (secretName.MatchString(folded(name)) && !switchValue.MatchString(strings.ToLower(text))) {
		return mask
	}
	return urlPassword.ReplaceAllString(text, "${1}"+mask+"@")
}

// setsSecret reports whether a change would set or remove a secret, or write a masked value back.
func (f firmware) setsSecret(name, text string) bool {
	if f.registry[name].Type == "Password" || passwordName.MatchString(folded(name)) {
		return true
	}
	return strings.Contains(f.masked(name, text), mask) || f.masked(name, f.Current[name]) == mask
}

func isDestructive(name, value string) bool {
	return destructiveName.MatchString(folded(name)) || destructiveValue.MatchString(folded(value))
}

// warnsOfLostData judges the free text of a registry's WarningText, as in "results in data loss".
func warnsOfLostData(warning string) bool {
	warning = strings.ToLower(warning)
	return dataWord.MatchString(warning) && lossWord.MatchString(warning)
}

func concernsTPM(name string) bool {
	return tpmName.MatchString(strings.ReplaceAll(folded(name), "http", " ")) // HttpMode has "tpm" in it
}

// isEncrypted includes volumes that LPMOS did not create, because their keys may be in the TPM too.
func isEncrypted(m *fleet.Machine) bool {
	if fleet.IsEncrypted(m) || fleet.AppearsEncrypted(m) {
		return true
	}
	return anyDisk(m, func(c wire.Contents) bool {
		kinds := slices.Clone(c.Signatures)
		for _, p := range c.Partitions {
			kinds = append(kinds, p.Filesystem)
		}
		return slices.Contains(kinds, "luks") || slices.Contains(kinds, "bitlocker")
	})
}

func hasData(m *fleet.Machine) bool {
	isUsed := func(c wire.Contents) bool { return len(c.Partitions) > 0 || len(c.Signatures) > 0 }
	return m.Installed != nil || m.IsAdopted() || anyDisk(m, isUsed)
}

// mayHoldData is false only if an agent has seen every disk blank, and nothing has been written since.
func mayHoldData(m *fleet.Machine) bool {
	if m.Inventory == nil || m.WrittenBy != "" || m.Unfinished || hasData(m) {
		return true
	}
	return planner.MayHideDisks(m.Inventory) || !planning.AllBlank(m.Inventory.Disks)
}

func anyDisk(m *fleet.Machine, matches func(wire.Contents) bool) bool {
	return m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		isVirtualMedia := planning.Remote(d) && !planning.Networked(d)
		return !isVirtualMedia && matches(d.Contents)
	})
}
