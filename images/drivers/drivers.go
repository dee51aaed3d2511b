// Package drivers names the Linux modules behind the disks and network ports of
// servers: the agent brings them along, and an image whose kernel lacks the one that
// a machine needs does not start there.
package drivers

// Cards are the drivers of network cards, real and virtual.
var Cards = []string{
	"virtio_net", "vmxnet3", "hv_netvsc", "xen_netfront", "gve",
	"e1000", "e1000e", "igb", "igbvf", "igc", "ixgbe", "ixgbevf", "i40e", "iavf", "ice",
	"tg3", "bnxt_en", "bnx2", "bnx2x", "be2net", "ena", "enic", "sfc", "qede", "cxgb4", "atlantic", "alx", "atl1c", "sky2",
	"mlx4_core", "mlx4_en", "mlx5_core", "nfp", "hinic", "qlcnic", "sfc_siena", "amd_xgbe",
	"r8169", "8139too", "8139cp", "pcnet32", "ne2k_pci",
}

// Disks are the drivers of storage controllers.
var Disks = []string{
	"virtio_blk", "virtio_scsi", "hv_storvsc", "xen_blkfront",
	"nvme", "ahci", "ata_piix", "ata_generic", "sata_sil24", "sata_nv", "sata_via", "sata_mv",
	"megaraid_sas", "mpt3sas", "mpi3mr", "mptspi", "mptsas", "smartpqi", "hpsa", "aacraid", "mvsas", "pm80xx", "lpfc", "qla2xxx",
	"sdhci_pci", "sdhci_acpi",
}

// OnlyAMD64 are more of both, which kernels for arm64 do not have.
var OnlyAMD64 = []string{"vmw_pvscsi", "forcedeth", "arcmsr", "isci", "vmd", "dwmac_intel", "mana"}

// WithFirmware are the drivers that depend on files in /lib/firmware, each with the module that names those.
// Many others ask for files too, such as tg3 and qla2xxx, but the cards in servers run without them.
var WithFirmware = map[string]string{
	"bnx2": "bnx2", "bnx2x": "bnx2x", "qede": "qed", "ice": "ice", "nfp": "nfp",
	"bna": "bna", "myri10ge": "myri10ge", "aic94xx": "aic94xx", "qla1280": "qla1280",
}
