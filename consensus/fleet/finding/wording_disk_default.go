package finding

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// aboutDefaultDisk has the sentences about an install without a disk setting, and about the disks of a running OS.
var aboutDefaultDisk = Wording{
	"breaks_volumes":        "volumes on {disks} will be unusable because they span a disk that will be erased",
	"choice_blank":          "--disk {name} ({disk}, blank)",
	"choice_unseen":         "--disk {name} ({disk}, not seen since the install)",
	"choice_data":           "--disk {name} ({disk}, contains DATA[ mounted at {mounts}])",
	"choice_os":             "--disk {name} ({disk}, contains an OS)",
	"data_disk_passed_over": "no disk selected; the OS will be installed on {disks} to preserve the data on {data}",
	"disk_choice_needed":    "no disk selected for machine {machine}; using the smallest disk would erase the data on {data}, and there is no obvious alternative|; choose from: {because}",
	"erases_mounts":         "this also erases the filesystems that the running OS has mounted at {mounts}",
	"not_blank":             "it is not blank|; to use it, specify both disks with --disk A,B",
	"os_is_mirrored":        "|the current OS is mirrored on {disks}, so add --mirror to replace it on both disks",
	"redundancy_dropped":    "the running OS is mirrored, but the new OS will not be|; add --mirror to keep redundancy",
	"root_is_mirrored":      "the running OS on machine {machine} is mirrored on {disks}|; add --mirror to replace it on both disks, or use --disk {disk} to install without redundancy",
	"root_not_resolved":     "cannot determine which disks contain the running OS on machine {machine}[ (/ is on {source})]|; specify the OS disk with --disk[: {because}]",
	"root_spans_disks":      "the running OS on machine {machine} spans {disks} and is not on a simple two-disk mirror|; specify the OS disk with --disk, or two disks with --mirror --disk A,B[: {because}]",
	"running_half_stays":    "half of the current OS mirror remains on {disks}, and the firmware may boot it instead of the new OS",
	"running_os_stays":      "the running OS will not be replaced: it remains on {disks}, and the firmware may boot it instead of the new OS",
}

// MirrorWouldHelp reports whether the same install with a mirror avoids the refusal.
func MirrorWouldHelp(f wire.Finding) bool {
	isHint := func(hint wire.Finding) bool { return hint.Kind == "os_is_mirrored" }
	return f.Kind == "root_is_mirrored" || slices.ContainsFunc(f.Hints, isHint)
}
