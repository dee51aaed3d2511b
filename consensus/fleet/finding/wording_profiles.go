package finding

// aboutProfiles has the sentences about installers.
var aboutProfiles = Wording{
	"clearpart_not_limited":      "its kickstart has a clearpart that is not limited to {{{{disk}}|; to keep the other disks, add ignoredisk --only-use={{{{disk}}",
	"installer_does_not_report":  "profile {profile} does not use {{{{up}}, so the task ends when the installer starts",
	"installer_erases_kept_data": "profile {profile} may erase data disks of machine {machine} that are to be kept|; limit its installer to {{{{disk}}, choose another disk, or add --old-data erase",
	"installer_has_no_login":     "profile {profile} has no password and the install has no SSH key, so nobody could log in|; use lpmos install --profile {profile} with --ssh-keys or a preset that has keys",
	"installer_keeps_lease":      "the installer of profile {profile} keeps its DHCP lease as a static IP, which the DHCP server may give to another host|; set an address with lpmos machine set {machine} --address, and add --static",
	"installer_lacks_setting":    "profile {profile} cannot apply {setting}, because installers do not support that|; to install without it, use {fix}",
	"installer_lacks_variable":   "profile {profile} cannot apply {setting}, because its templates do not use {variable}|; add that variable, or install without the setting by using {fix}",
	"installer_loses_encryption": "the machine is encrypted, but LPMOS does not encrypt what profile {profile} installs",
	"installer_may_lack_login":   "the answer files of profile {profile} have no SSH key or password|; add {{{{keys}} to them to use the keys of a preset",
	"installer_needs_netboot":    "the agent was started without PXE, but profile {profile} starts only if the machine boots from the network",
	"installer_refuses_value":    "profile {profile} cannot apply {setting}, because {reason}|; change the network settings, or use {fix}",
	"never_uses_disk_variable":   "it never uses {{{{disk}}|; to keep the other disks, limit the installer to {{{{disk}} in its answer file",
	"preseed_names_own_disk":     "its preseed file sets partman-auto/disk to a fixed device|; to keep the other disks, set it to {{{{disk}}",
	"profile_may_erase_all":      "profile {profile} may erase every disk, because {because}",
	"profile_removes_arrays":     "profile {profile} may also erase {disks}, because partman-md/device_remove_md in its preseed file wipes every member of a RAID array on the chosen disk|; to prevent that, remove the chosen disk from the array first, or choose another disk",
	"profile_has_zerombr":        "profile {profile} may also erase {disks}, because zerombr in its kickstart wipes disks whose format the installer does not recognize|; to prevent that, add ignoredisk --only-use={{{{disk}}",
}
