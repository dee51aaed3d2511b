package finding

// aboutReinstall has the sentences about what a reinstall loses and keeps.
var aboutReinstall = Wording{
	"added_to_set":                 "it was added to data set {set}",
	"erases_other_data":            "this erases data other than the machine's old system, on {disks}",
	"holds_other_data":             "it holds data that is not known to be the machine's old system",
	"holds_other_data_than_system": "it holds data that is not known to be the machine's old system|; if that may go, name it with --disk {disk}",
	"cannot_be_read":               "{error}",
	"empty_first":                  "|if the data there may go, erase it first: lpmos erase {machine} --disk {disks} --method quick",
	"leave_sets_alone":             "|--without data leaves it as it is",
	"kept_for_set":                 "it is kept, because {because}",
	"old_half_outlasts_reinstall":  "{disks} of machine {machine} would keep half of the old mirror, which may start in place of the new system|; use both halves for a mirror, or take that one out",
	"old_storage_reaches_beyond":   "disk {disk} of machine {machine} holds {storage}, which may reach disks that this plan does not erase|; name it to use it all the same",
	"on_record_for_set":            "it is on record for data set {set}",
	"record_chooses_disk":          "its record chooses the disk ({rule:q})|, so name it there: lpmos machine set {machine} --disk SERIAL",
	"storage_may_be_in_set":        "it holds {storage} that may be part of a data set",
	"system_disk_gone":             "disk {disk}, which had the old system, is gone",
	"system_disk_unreadable":       "disk {disk}, which had the old system, cannot be read",
	"system_gone":                  "the old system is no longer on disk {disk}",
	"system_moves":                 "the system moves from {disks} to {new}",
	"system_not_on_record":         "no install of machine {machine} is on record, so the system on {disks} may or may not be its own|; name the disk for the new one with --disk",
	"unreadable_may_be_in_set":     "it cannot be read, and may be part of a data set",
}
