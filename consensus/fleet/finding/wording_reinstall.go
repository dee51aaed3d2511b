package finding

// aboutReinstall has the sentences about what a reinstall loses and keeps.
var aboutReinstall = Wording{
	"added_to_set":                 "it was added to data set {set}",
	"erases_other_data":            "this erases data on {disks} that is not part of the old OS",
	"holds_other_data":             "it contains data that may not be part of the old OS",
	"holds_other_data_than_system": "it contains data that may not be part of the old OS|; to erase it anyway, specify --disk {disk}",
	"cannot_be_read":               "{error}",
	"empty_first":                  "|if the data is no longer needed, erase it first: lpmos erase {machine} --disk {disks} --method quick",
	"leave_sets_alone":             "|use --without data to leave it unchanged",
	"kept_for_set":                 "it is preserved because {because}",
	"old_half_outlasts_reinstall":  "{disks} on machine {machine} would keep half of the old mirror, which may boot instead of the new OS|; use both disks for the new mirror, or remove the unused disk",
	"old_storage_reaches_beyond":   "disk {disk} on machine {machine} contains {storage}, which may span disks that this plan does not erase|; select the disk explicitly to use it anyway",
	"on_record_for_set":            "it is recorded as a member of data set {set}",
	"record_chooses_disk":          "the machine record selects the disk ({rule:q})|; to change it, run lpmos machine set {machine} --disk SERIAL",
	"storage_may_be_in_set":        "it contains {storage} that may be part of a data set",
	"system_disk_gone":             "the previous OS disk, {disk}, is missing",
	"system_disk_unreadable":       "the previous OS disk, {disk}, is unreadable",
	"system_gone":                  "the old OS is no longer on disk {disk}",
	"system_moves":                 "the OS moves from {disks} to {new}",
	"system_not_on_record":         "machine {machine} has no recorded install, so the OS on {disks} may not belong to it|; specify the OS disk with --disk",
	"unreadable_may_be_in_set":     "it is unreadable and may be part of a data set",
}
