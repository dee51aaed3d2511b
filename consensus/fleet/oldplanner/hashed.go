package oldplanner

import "github.com/lpmos/lpmos/consensus/fleet/finding"

// hashed has the only sentences that released logs depend on. All others are worded as package finding does today.
var hashed = finding.Wording{
	// Below level 4, the audit quotes why there is no plan.
	"bad_settings":           "{error}",
	"not_reported":           "machine {machine} has not reported its disks yet",
	"other_architecture":     "image {image} is for {image_arch} machines and {machine} is an {machine_arch} machine: it would not start",
	"disk_name_ambiguous":    "{count} disks of this machine answer to {name:q}; give the other of serial and WWN",
	"no_disk_named":          "no disk of this machine has serial, WWN or path {name:q}; it has {disks}",
	"no_disk_named_level0":   "no disk of this machine has serial or WWN {name:q}",
	"no_disk_fits":           "no disk can take image {image}[ ({because})]",
	"named_disk_unfit":       "disk {name:q} cannot take image {image}[ ({because})]",
	"no_disk_matches":        "no disk of this machine matches {rule:q}; it has {disks}",
	"no_matching_disk_fits":  "no disk that matches {rule:q} can take image {image}[ ({because})]",
	"passed_over":            "{name} {disk}: {because}",
	"disk_has_twin":          "another disk has the same serial, WWN and size, so they could be mistaken for each other",
	"read_only":              "read-only",
	"unidentified":           "has neither serial nor WWN, and its agent does not say where it is attached: restart the machine",
	"unidentified_level0":    "has neither serial nor WWN, so it could be mistaken for another",
	"too_small":              "too small: {size}, needs {needed}",
	"other_sectors":          "has sectors of {sector} bytes, the image is made for {image_sector}",
	"removable":              "removable; name it to use it",
	"networked":              "on a storage network, where other machines may use it; name it to use it",
	"holds_spanning":         "holds {storage}; name it to use it",
	"unreadable":             "could not be read ({error}); name it to use it",
	"networks_do_not_fit":    "the networks do not fit machine {machine}: {error}",
	"no_such_card":           "machine {machine} has no network card {card}; it has {count}: {cards}",
	"card_named_twice":       "the bond names card {card} of machine {machine} twice; give each card by its place",
	"no_address":             "machine {machine} has no address in its record; give it one, or use DHCP",
	"address_without_prefix": "the address of machine {machine} has no prefix length; write it like {address}/24, or set one for the network",
	"gateway_unreachable":    "machine {machine} cannot reach gateway {gateway} from its address {address}; correct one of them",
	"too_many_profile_disks": "a profile can take {most} disks at most",
	"profile_lacks_disks":    "profile {profile} takes {count} disks, and machine {machine} has none besides {disks}: {because}",

	// Erasure.NotReached is part of a plan's hash.
	"not_erased":             "disk {disk} is not erased: {because}",
	"is_read_only":           "it is read-only",
	"is_unidentified":        "it has neither a serial number nor a WWN, and the agent cannot tell where it is attached",
	"raid_disks_not_reached": "disk {disk} is a volume of a RAID controller ({driver}): the volume is erased, but the disks behind it and any spares are not reached",
	"detached_not_reached":   "{namespace} is detached, so it is not reached; attach it, or sanitize the whole device",
	"unusable_not_reached":   "disk {disk} has no size that Linux can use, so it is not reached; it may be broken, or have sectors of 520 bytes",
	"controller_not_reached": "the agent has no driver for {controller}, so any disks behind it are not reached",
	"report_cut":             "the machine's report was too long and was cut, so it may have further disks",
}
