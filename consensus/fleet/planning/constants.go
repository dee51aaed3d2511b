package planning

import "time"

// These are part of the log's meaning, like those in ../log_constants.go.

// SeedBytes are kept free at the end of a disk for the seed partition and the backup GPT.
const SeedBytes = 8 << 20

// spanning lists signatures of storage that spans disks or belongs to a cluster, in addition to
// controller and firmware RAID, whose signatures end in "-raid".
var spanning = []string{"vmfs", "gpfs", "zfs", "ceph", "lvm2", "md", "bcache", "luks", "vsan", "storage-spaces", "ldm", "bcachefs"}

// Trusted lists the authorities that machines with Secure Boot accept: Debian's is in shim and
// Microsoft's are in nearly all firmware. A machine's agent reports any others.
var Trusted = []string{
	"Debian Secure Boot CA",
	"Microsoft Corporation UEFI CA 2011", "Microsoft UEFI CA 2023",
	"Microsoft Windows Production PCA 2011", "Windows UEFI CA 2023",
}

// FastBootSilence is how long a machine may show no sign of life after a fast boot.
const FastBootSilence = 5 * time.Minute

// TalosPort is that of Talos' API. Talos cannot report to a node, so nodes try this port.
const TalosPort = 50000

// MaxProfileDisks is how many disks a profile can take.
const MaxProfileDisks = 9

// The kinds of findings that the rules act on.
const (
	// InstallerDoesNotReport says that no answer file that the installer reads has {{up}}.
	InstallerDoesNotReport = "installer_does_not_report"
	// InstallerChoosesDisk says that the installer is given none of the plan's several disks.
	InstallerChoosesDisk = "installer_chooses_disk"
)
