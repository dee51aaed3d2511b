package drivers

import "slices"

// OfAgent returns the modules that the boot image has for an architecture, as patterns of names.
func OfAgent(arch string) []string {
	if arch == "arm64" {
		return slices.Concat(common, agentARM64)
	}
	return slices.Concat(common, agentAMD64)
}

// common are the modules of the agent's kernel, as patterns of names; dependencies are added. The
// agent loads those the machine's devices ask for. These are for machines of any architecture.
var common = slices.Concat(Cards, Disks, []string{
	// Virtual machines.
	"virtio", "virtio_ring", "virtio_pci", "virtio_mmio", "virtio_console", "virtio_rng", "hv_vmbus", "pci_hyperv",

	// Parts of a board's network port that are found by what the port says, not
	// by a modalias of their own.
	"broadcom", "marvell", "smsc", "realtek",

	// Cards that Debian 12's own kernel, 6.1, does not have. Images are not checked for them.
	"idpf", "ionic",

	"bonding", "8021q", // loaded only for an uplink that has them

	// Disks behind their controllers.
	"sd_mod", "sr_mod", "sg", "mmc_block",
	"ses", // backplanes and shelves, which know the bay of each disk

	// USB: disks, keyboards for the console, network sticks.
	"xhci_pci", "ehci_pci", "ohci_pci", "usb_storage", "uas", "usbhid", "hid_generic", "cdc_ether", "cdc_ncm", "aqc111", "ax88179_178a", "r8152", "asix",
	"atkbd",

	// The machine itself: controller, TPM, firmware variables, seed partitions.
	"ipmi_si", "ipmi_ssif", "ipmi_devintf", "tpm_crb", "efivarfs",
	"vfat", "nls_cp437", "nls_ascii", "nls_iso8859_1", "nls_utf8",
	"nvme_fabrics", "watchdog",
})

// agentAMD64 are those that only x86 machines need.
var agentAMD64 = append(slices.Clone(OnlyAMD64), "uhci_hcd", "i8042", "tpm_tis", "i2c_i801", "i2c_piix4", "iTCO_wdt",
	"marvell10g", "dp83867", // on boards with dwmac_intel
	"*_edac", // memory controllers, which count errors
)

// agentARM64 are those of arm64 boards: network ports and disks on the SoC, and their bus glue.
var agentARM64 = []string{
	"hns3", "hclge", "hns_dsaf", "hns_enet_drv", "hisi_sas_v3_hw", "hisi_sas_v2_hw", // Huawei Kunpeng
	"xgene_enet", "xgene_enet_v2", "ahci_xgene", // Ampere, Applied Micro
	"nicvf", "nicpf", "thunder_bgx", "thunder_xcv", // Cavium, Marvell
	"mvneta", "mvpp2", "ahci_mvebu", "sdhci_xenon_driver",
	"fsl_dpaa2_eth", "fsl_enetc", "sdhci_of_esdhc", "ahci_qoriq", // NXP
	"genet", "sdhci_iproc", "pcie_brcmstb", "reset_raspberrypi", // Raspberry Pi 4
	"dwmac_rk", "dwmac_sun8i", "dw_mmc_rockchip", "sdhci_of_arasan", "macb", "netsec", "ahci_platform",
	"i2c_designware_platform", "i2c_thunderx", "i2c_xlp9xx", "i2c_tegra", // the buses on which ipmi_ssif finds the BMC
	"tpm_tis*", "spi_bcm2835", "spi_fsl_dspi", "spi_rockchip", "spi_thunderx", "spi_xlp", // TPMs, and the SPI buses that they are on
	"sbsa_gwdt", "*_edac",
}
