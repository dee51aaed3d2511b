package finding

// aboutProfiles has the sentences about installers that may erase more than the disks chosen for them.
var aboutProfiles = Wording{
	"clearpart_not_limited":    "its kickstart has a clearpart that is not limited to {{{{disk}}|; to keep the other disks, add ignoredisk --only-use={{{{disk}}",
	"never_uses_disk_variable": "it never uses {{{{disk}}|; to keep the other disks, limit the installer to {{{{disk}} in its answer file",
	"preseed_names_own_disk":   "its preseed file sets partman-auto/disk to a fixed device|; to keep the other disks, set it to {{{{disk}}",
	"profile_may_erase_all":    "profile {profile} may erase every disk, because {because}",
	"profile_removes_arrays":   "profile {profile} may also erase {disks}, because partman-md/device_remove_md in its preseed file wipes every member of a RAID array on the chosen disk|; to prevent that, remove the chosen disk from the array first, or choose another disk",
	"profile_has_zerombr":      "profile {profile} may also erase {disks}, because zerombr in its kickstart wipes disks whose format the installer does not recognize|; to prevent that, add ignoredisk --only-use={{{{disk}}",
}
