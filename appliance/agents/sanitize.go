package agents

import (
	"reflect"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// Limits on an inventory. A machine that has more is kept with the rest left
// out and marked as truncated.
const (
	maxString = 256 // bytes
	maxNICs   = 64
	maxDisks  = 256
	maxList   = 512 // of anything else
)

// clean makes a report safe to keep and to show: firmware strings are whatever
// the vendor, or an attacker, put there.
func clean(req *wire.ReportRequest) {
	inv := &req.Inventory
	cap := func(n, limit int) int {
		if n > limit {
			inv.Truncated = true
			return limit
		}
		return n
	}
	inv.NICs = inv.NICs[:cap(len(inv.NICs), maxNICs)]
	inv.Disks = inv.Disks[:cap(len(inv.Disks), maxDisks)]
	inv.TrimPCI(maxList, quirks.IsGPU)
	inv.LimitSBAT()
	for _, list := range inv.SecureBootKeys.Lists() {
		list.Limit()
	}
	inv.Memory.DIMMs = inv.Memory.DIMMs[:cap(len(inv.Memory.DIMMs), maxList)]
	inv.CPU.Flags = inv.CPU.Flags[:cap(len(inv.CPU.Flags), maxList)]
	inv.BootKeys = inv.BootKeys[:cap(len(inv.BootKeys), maxList)]
	inv.Detached = inv.Detached[:cap(len(inv.Detached), maxList)]
	inv.Unusable = inv.Unusable[:cap(len(inv.Unusable), maxDisks)]
	inv.Hidden = inv.Hidden[:cap(len(inv.Hidden), maxDisks)]
	inv.SeedDrives = inv.SeedDrives[:cap(len(inv.SeedDrives), maxDisks)]
	for i := range inv.Disks {
		inv.Disks[i].Seeds = inv.Disks[i].Seeds[:cap(len(inv.Disks[i].Seeds), 129)]
		inv.Disks[i].Arrays = inv.Disks[i].Arrays[:cap(len(inv.Disks[i].Arrays), maxList)]
		inv.Disks[i].Groups = inv.Disks[i].Groups[:cap(len(inv.Disks[i].Groups), wire.MaxGroups)]
		inv.Disks[i].UUIDs = inv.Disks[i].UUIDs[:cap(len(inv.Disks[i].UUIDs), wire.MaxVolumeUUIDs)]
		if offer := inv.Disks[i].Erasing; offer != nil {
			offer.Commands = offer.Commands[:cap(len(offer.Commands), 32)]
			offer.WriteAfter = offer.WriteAfter[:cap(len(offer.WriteAfter), 32)]
		}
		c := &inv.Disks[i].Contents
		c.Partitions = c.Partitions[:cap(len(c.Partitions), 128)]
		c.Signatures = c.Signatures[:cap(len(c.Signatures), 32)]
	}
	if storage := inv.HostStorage(); storage != nil {
		storage.RootDisks = storage.RootDisks[:cap(len(storage.RootDisks), maxDisks)]
		storage.Dependents = storage.Dependents[:cap(len(storage.Dependents), maxDisks)]
		storage.ConfigDrives = storage.ConfigDrives[:cap(len(storage.ConfigDrives), maxDisks)]
		storage.Mounts = storage.Mounts[:cap(len(storage.Mounts), wire.MaxMounts)]
	}
	if inv.HostNetwork().Check() != nil { // the API has refused such a survey, and a report brings no Host
		inv.Host.Network = nil
	}
	if inv.Uplink != nil && inv.Uplink.Check() != nil { // no agent of ours sends such a one
		inv.Uplink = nil
	}
	if cleanStrings(reflect.ValueOf(req).Elem()) {
		inv.Truncated = true
	}
}

// CleanInventory treats an inventory like that of a report.
func CleanInventory(inv wire.Inventory) wire.Inventory {
	req := wire.ReportRequest{Inventory: inv}
	clean(&req)
	return req.Inventory
}

func cleanError(e *wire.TaskError) {
	e.Message, e.Details = shortenHashes(e.Message), shortenHashes(e.Details)
	cleanStrings(reflect.ValueOf(e).Elem())
}

// cleanMessage shortens hashes first, because the length limit could leave most of one.
func cleanMessage(message string) string { return cleanString(shortenHashes(message)) }

var sha256Hex = regexp.MustCompile(`\b([0-9a-f]{12})[0-9a-f]{52}\b`)

// shortenHashes keeps 12 digits of each SHA-256. Agents quote the URL of a chunk that failed to download, and a viewer
// who read the whole hash in a task could fetch that chunk.
func shortenHashes(text string) string { return sha256Hex.ReplaceAllString(text, "${1}...") }

func cleanDisks(disks []wire.DiskErasure) []wire.DiskErasure {
	cleanStrings(reflect.ValueOf(disks))
	return disks
}

// cleanStrings walks every string of the messages, which are plain structs,
// slices and pointers, and reports whether one was too long.
func cleanStrings(v reflect.Value) (cut bool) {
	switch v.Kind() {
	case reflect.String:
		was := v.String()
		v.SetString(cleanString(was))
		cut = len(was) > maxString
	case reflect.Struct:
		for i := range v.NumField() {
			cut = cleanStrings(v.Field(i)) || cut
		}
	case reflect.Slice:
		for i := range v.Len() {
			cut = cleanStrings(v.Index(i)) || cut
		}
	case reflect.Pointer:
		if !v.IsNil() {
			cut = cleanStrings(v.Elem())
		}
	}
	return cut
}

// cleanString drops what is not printable (control characters, direction
// overrides, broken UTF-8) and cuts at maxString bytes.
func cleanString(s string) string {
	s = strings.Map(func(r rune) rune {
		if r == utf8.RuneError || !plain.IsPrint(r) {
			return -1
		}
		return r
	}, s)
	s = strings.TrimSpace(s)
	if len(s) <= maxString {
		return s
	}
	s = s[:maxString]
	for len(s) > 0 && !utf8.ValidString(s) {
		s = s[:len(s)-1]
	}
	return s
}
