package inventory

import (
	"path"
	"strings"
	"testing"
)

// Each line is a device's directory and, after "=", the bus that its subsystem link leads to.
// The paths are those of sysfs on machines of that kind.
func TestWhereDisksAreAttached(t *testing.T) {
	const pci = "pci0000:00/0000:00:1f.2=pci"
	for _, tc := range []struct {
		name  string
		chain string
		more  map[string]string
		want  string
	}{
		{"virtio", "pci0000:00/0000:00:04.0=pci/virtio1=virtio/block/vda=block", nil, "pci-0000:00:04.0"},
		{"virtio behind a bridge", "pci0000:00/0000:00:1c.0=pci/0000:01:00.0=pci/virtio1=virtio/block/vda=block", nil, "pci-0000:01:00.0"},
		{"virtio on a board without PCI", "platform/a003e00.virtio_mmio=platform/virtio0=virtio/block/vda=block", nil, "platform-a003e00.virtio_mmio"},
		{"PCI of an ARM board", "platform/4010000000.pcie=platform/pci0000:00/0000:00:01.0=pci/virtio0=virtio/block/vda=block", nil, "platform-4010000000.pcie-pci-0000:00:01.0"},
		{"SCSI on virtio", "pci0000:00/0000:00:05.0=pci/virtio2=virtio/host2=scsi/target2:0:0=scsi/2:0:0:1=scsi/block/sda=block", nil, "pci-0000:00:05.0-scsi-0:0:0:1"},
		{"the second host of a controller", "pci0000:00/0000:00:05.0=pci/host3=scsi/target3:0:4=scsi/3:0:4:0=scsi/block/sda=block",
			map[string]string{"sys/devices/pci0000:00/0000:00:05.0/host2/x": ""}, "pci-0000:00:05.0-scsi-1:0:4:0"},
		{"SATA", pci + "/ata3/host4=scsi/target4:0:0=scsi/4:0:0:0=scsi/block/sda=block", map[string]string{"sys/class/ata_port/ata3/port_no": "1"}, "pci-0000:00:1f.2-ata-1"},
		{"the slave of an IDE cable", pci + "/ata1/host0=scsi/target0:0:1=scsi/0:0:1:0=scsi/block/sdb=block", map[string]string{"sys/class/ata_port/ata1/port_no": "1"}, "pci-0000:00:1f.2-ata-1.1"},
		{"NVMe", "pci0000:00/0000:00:06.0=pci/nvme/nvme0=nvme/nvme0n1=block", map[string]string{"sys/devices/pci0000:00/0000:00:06.0/nvme/nvme0/nvme0n1/nsid": "1\n"}, "pci-0000:00:06.0-nvme-1"},
		{"NVMe behind Intel VMD", "pci0000:00/0000:00:0e.0=pci/pci10000:e0/10000:e0:06.0=pci/10000:e1:00.0=pci/nvme/nvme0=nvme/nvme0n1=block",
			map[string]string{"sys/devices/pci0000:00/0000:00:0e.0/pci10000:e0/10000:e0:06.0/10000:e1:00.0/nvme/nvme0/nvme0n1/nsid": "1\n"}, "pci-0000:00:0e.0-pci-10000:e1:00.0-nvme-1"},
		{"USB", "pci0000:00/0000:00:14.0=pci/usb1=usb/1-2=usb/1-2:1.0=usb/host6=scsi/target6:0:0=scsi/6:0:0:0=scsi/block/sdb=block", nil, "pci-0000:00:14.0-usb-0:2:1.0-scsi-0:0:0:0"},
		{"SAS", "pci0000:00/0000:03:00.0=pci/host0=scsi/port-0:1/end_device-0:1/target0:0:1=scsi/0:0:1:0=scsi/block/sda=block",
			map[string]string{"sys/class/sas_port/port-0:1/num_phys": "1", "sys/class/sas_device/end_device-0:1/phy_identifier": "3"}, "pci-0000:03:00.0-sas-phy3-lun-0"},
		{"SAS behind an expander", "pci0000:00/0000:03:00.0=pci/host0=scsi/port-0:0/expander-0:0/port-0:0:2/end_device-0:0:2/target0:0:2=scsi/0:0:2:0=scsi/block/sda=block",
			map[string]string{"sys/class/sas_port/port-0:0:2/num_phys": "1", "sys/class/sas_device/end_device-0:0:2/phy_identifier": "2", "sys/class/sas_device/expander-0:0/sas_address": "0x500605b0000272bf"},
			"pci-0000:03:00.0-sas-exp0x500605b0000272bf-phy2-lun-0"},
		{"SAS with two lanes", "pci0000:00/0000:03:00.0=pci/host0=scsi/port-0:1/end_device-0:1/target0:0:1=scsi/0:0:1:0=scsi/block/sda=block",
			map[string]string{"sys/class/sas_port/port-0:1/num_phys": "2", "sys/class/sas_device/end_device-0:1/sas_address": "0x5000c5"}, "pci-0000:03:00.0-sas-0x5000c5-lun-0"},
		{"Fibre Channel", "pci0000:00/0000:04:00.0=pci/host7=scsi/rport-7:0-1/target7:0:1=scsi/7:0:1:300=scsi/block/sda=block",
			map[string]string{"sys/class/fc_transport/target7:0:1/port_name": "0x50060e80"}, "pci-0000:04:00.0-fc-0x50060e80-lun-0x012c000000000000"},
		{"Hyper-V", "LNXSYSTM:00=acpi/VMBUS:01=acpi/f8b3781a-1e82=vmbus/host0=scsi/target0:0:0=scsi/0:0:0:0=scsi/block/sda=block",
			map[string]string{"sys/devices/LNXSYSTM:00/VMBUS:01/f8b3781a-1e82/device_id": "{f8b3781a-1e82}"}, "acpi-VMBUS:01-vmbus-f8b3781a1e82-lun-0"},
		{"eMMC of a board", "platform/fe310000.mmc=platform/mmc_host/mmc0=mmc_host/mmc0:0001=mmc/block/mmcblk0=block", nil, "platform-fe310000.mmc"},
		{"Xen", "vbd-51712=xen/block/xvda=block", nil, "xen-vbd-51712"},
		{"a bus without places", "pci0000:00/0000:00:08.0=pci/what=rsxx/block/rsxx0=block", nil, ""},
		{"no hardware", "virtual/block/vda=block", nil, ""},
	} {
		files := map[string]string{}
		for k, v := range tc.more {
			files[k] = v
		}
		at := "sys/devices"
		for _, part := range strings.Split(tc.chain, "/") {
			name, bus, ok := strings.Cut(part, "=")
			at = path.Join(at, name)
			if ok {
				files[at+"/subsystem"] = "-> /sys/bus/" + bus
			}
		}
		disk := path.Base(at)
		files["sys/block/"+disk] = "-> ../" + strings.TrimPrefix(at, "sys/")
		if got := machineAt(tree(t, files)).diskPath(disk); got != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestAMultipathNVMeDiskHasThePathOfItsController(t *testing.T) {
	t.Parallel()
	const subsystem, pci = "devices/virtual/nvme-subsystem/nvme-subsys1", "pci0000:00/0000:5e:00.0"
	for _, c := range []struct{ name, controller, serial, want string }{
		{"local", pci + "/nvme/nvme1", "S1", "pci-0000:5e:00.0-nvme-2"},
		{"first controller gone", pci + "/nvme/nvme3", "S1", "pci-0000:5e:00.0-nvme-2"},
		{"over a fabric", "virtual/nvme-fabrics/ctl/nvme1", "S1", ""},
		{"a path would change its identity", pci + "/nvme/nvme1", "", ""},
	} {
		m := machineAt(tree(t, map[string]string{
			"sys/block/nvme1n1":                                "-> ../" + subsystem + "/nvme1n1",
			"sys/" + subsystem + "/serial":                     c.serial,
			"sys/" + subsystem + "/nvme1n1/nsid":               "2",
			"sys/" + subsystem + "/nvme1n1/device":             "-> ..",
			"sys/" + subsystem + "/" + path.Base(c.controller): "-> ../../../" + c.controller,
			"sys/devices/" + c.controller + "/subsystem":       "-> /sys/class/nvme",
			"sys/devices/" + pci + "/subsystem":                "-> /sys/bus/pci",
		}))
		if got := m.diskPath("nvme1n1"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
