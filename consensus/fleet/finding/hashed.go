package finding

// Hashed has the released sentences of Erasure.NotReached. They are part of a plan's hash and of signed certificates,
// so changing one would cancel approvals during an upgrade. Users see the current wording instead (DisplayPlan).
var Hashed = Wording{
	"controller_not_reached":        "the agent has no driver for {controller}, so any disks behind it are not reached|; move them to another controller, or take them out",
	"dco_not_reached":               "disk {disk} hides {size} behind a device configuration overlay (DCO), which is not reached|; remove the overlay (hdparm --dco-restore) and erase it again, or destroy it",
	"detached_not_reached":          "{namespace} is detached, so it is not reached|; attach it, or sanitize the whole device",
	"disk_has_twin":                 "another disk has the same serial, WWN and size, so they could be mistaken for each other",
	"hidden_sectors_unknown":        "disk {disk} did not tell whether it hides sectors (HPA, DCO), so any that it does are not reached|; plug it in again after the firmware has started, or attach it to an AHCI port",
	"hpa_not_reached":               "disk {disk} hides {size} in a host protected area (HPA), which is not reached|; give it back its full size (hdparm -N) and erase it again, or destroy it",
	"is_read_only":                  "it is read-only",
	"is_unidentified":               "it has neither a serial number nor a WWN, and the agent cannot tell where it is attached",
	"is_zoned":                      "it is a host-managed zoned disk, which takes writes only in order, so no erase of it can be verified|; sanitize it with its maker's tool, or destroy it",
	"namespaces_unknown":            "NVMe device {device} did not list its namespaces, so any that are detached are not reached|; netboot the machine again, or sanitize the whole device",
	"no_namespace_not_reached":      "NVMe device {device} shows no namespace that Linux can use, so it is not reached|; give it one over all its capacity (nvme create-ns, nvme attach-ns), and netboot the machine again",
	"not_erased":                    "disk {disk} is not erased: {because}",
	"persistent_memory_not_reached": "the machine has persistent memory, which is not reached|; sanitize the modules in the firmware's setup, or take them out",
	"raid_controller_not_reached":   "{controller} ({driver}) is a RAID controller, and the disks that it does not pass through are not reached: members of volumes, spares, and unconfigured or foreign disks|; erase them in the controller's setup or in a machine with a plain HBA, or take them out",
	"raid_disks_not_reached":        "disk {disk} is a volume of a RAID controller ({driver}): the volume is erased, but the disks behind it and any spares are not reached|; erase them in the controller's setup or in a machine with a plain HBA, or take them out",
	"remapped_nvme_not_reached":     "{controller} hides NVMe disks in its RAID mode, so they are not reached|; set the SATA mode to AHCI in the firmware's setup, and netboot the machine again",
	"report_cut":                    "the machine's report was too long and was cut, so it may have further disks",
	"unallocated_not_reached":       "NVMe device {device} has {size} in no namespace, which is not reached|; sanitize the whole device, or give that capacity to a namespace",
	"unusable_not_reached":          "disk {disk} has no size that Linux can use, so it is not reached; it may be broken, or have sectors of 520 bytes|; format it with sectors of 512 or 4096 bytes, or destroy it",
}
