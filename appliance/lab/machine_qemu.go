package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// Files of Debian's ovmf package.
const (
	ovmfCode = "/usr/share/OVMF/OVMF_CODE_4M.fd"
	ovmfVars = "/usr/share/OVMF/OVMF_VARS_4M.fd"
	// These enforce Secure Boot, with Microsoft's keys.
	ovmfSecureCode = "/usr/share/OVMF/OVMF_CODE_4M.secboot.fd"
	ovmfSecureVars = "/usr/share/OVMF/OVMF_VARS_4M.ms.fd"
)

// ovmf returns the machine's UEFI firmware, and the variables that it begins with.
func (m Machine) ovmf() (code, vars string) {
	if m.SecureBoot {
		return ovmfSecureCode, ovmfSecureVars
	}
	return ovmfCode, ovmfVars
}

const qemuProgram = "qemu-system-x86_64"

// QuickCPU is the CPUModel that QEMU emulates fastest. Systems that are built for x86-64-v3 do not start on it.
const QuickCPU = "x86-64-v2"

// emulatedCPU is the machine's processor in QEMU's words. The quick one has no AVX and no carry-less
// multiplication, whose emulation is slower than the plain code that programs use without them. It is
// from AMD, so Linux does not switch page tables at every system call.
func emulatedCPU(m Machine) string {
	if m.CPUModel == QuickCPU {
		return "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+rdrand,-svm"
	}
	return cmp.Or(m.CPUModel, "max")
}

// chipset leaves out the controllers that nothing is plugged into, since every boot would probe them.
func chipset(m Machine) string {
	// Without graphics SeaBIOS, its option ROMs and OVMF talk to the serial port.
	options := "q35,graphics=off,smbus=off"
	if !slices.ContainsFunc(m.Disks, func(d Disk) bool { return d.Bus == "ahci" || d.Bus == "cd" }) {
		options += ",sata=off"
	}
	return options
}

// qmpFD is the number under which QEMU finds its end of the QMP socket pair:
// the first descriptor after standard error.
const qmpFD = 3

// qemuArgs is the machine as QEMU's command line; accel is "tcg" or "kvm".
// The console is on standard input and output.
func qemuArgs(m Machine, accel string) []string {
	a := []string{
		"-nodefaults", "-no-user-config", "-display", "none",
		"-name", m.Name,
		"-machine", chipset(m),
		// A server has one in its BMC, and the GRUB of Debian's cloud images hangs without it.
		"-device", "VGA",
	}
	if accel == "kvm" {
		a = append(a, "-accel", "kvm", "-cpu", "host")
	} else {
		a = append(a, "-accel", "tcg,thread=multi", "-cpu", emulatedCPU(m))
		// Firmware spins until its disk answers, so a request should not first wait for another thread.
		a = append(a, "-global", "virtio-blk-pci.ioeventfd=off")
	}
	a = append(a,
		"-smp", strconv.Itoa(m.CPUs),
		"-m", strconv.Itoa(m.MemoryMB),
		"-chardev", "stdio,id=console,signal=off", "-serial", "chardev:console",
		"-chardev", fmt.Sprintf("socket,id=qmp,fd=%d", qmpFD), "-mon", "chardev=qmp,mode=control",
		"-object", "rng-random,id=rng,filename=/dev/urandom", "-device", "virtio-rng-pci,rng=rng",
	)
	a = append(a, smbiosArgs(m)...)
	if m.RTC != "" {
		a = append(a, "-rtc", "base="+m.RTC)
	}
	if m.Firmware == "uefi" {
		code, _ := m.ovmf()
		a = append(a,
			"-drive", "if=pflash,format=raw,unit=0,readonly=on,file="+code,
			"-drive", "if=pflash,format=raw,unit=1,file="+m.uefiVars())
	}
	if m.SecureBoot { // that firmware writes its variables only in SMM
		a = append(a, "-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on")
	}
	if m.IPv6PXE {
		a = append(a, "-fw_cfg", "name=opt/org.tianocore/IPv4PXESupport,string=n")
	}
	if m.HTTPSBoot {
		a = append(a, "-fw_cfg", "name=etc/edk2/https/cacerts,file="+m.Trusts())
		for _, version := range []string{"4", "6"} {
			a = append(a, "-fw_cfg", "name=opt/org.tianocore/IPv"+version+"PXESupport,string=n")
		}
	}
	if m.BMCSocket != "" {
		a = append(a, "-chardev", "socket,id=kcs,reconnect=1,path="+m.BMCSocket,
			"-device", "ipmi-bmc-extern,id=bmc0,chardev=kcs", "-device", "isa-ipmi-kcs,bmc=bmc0,ioport=0xca2")
	} else if m.BMC {
		a = append(a, "-device", "ipmi-bmc-sim,id=bmc0", "-device", "isa-ipmi-kcs,bmc=bmc0,ioport=0xca2")
	}
	if m.TPM {
		a = append(a, tpmArgs()...)
	}
	a = append(a, nicArgs(m)...)
	return append(a, diskArgs(m)...)
}

// bootIndex puts the network before the disks for BIOS. UEFI gets no index: OVMF would reset its
// BootOrder at every start, whereas a real machine keeps the one that the agent writes.
func bootIndex(m Machine, n int) string {
	if m.Firmware == "uefi" || m.DiskFirst {
		return ""
	}
	return fmt.Sprintf(",bootindex=%d", n)
}

func smbiosArgs(m Machine) []string {
	return []string{
		"-uuid", m.UUID,
		"-smbios", "type=1,manufacturer=LPMOS,product=Virtual Rack,serial=" + m.Serial + ",uuid=" + m.UUID,
		"-smbios", "type=2,manufacturer=LPMOS,product=Rack Board,serial=" + m.Serial + "-B",
		"-smbios", "type=3,manufacturer=LPMOS,serial=" + m.Serial + "-C,asset=" + m.Name,
		"-smbios", "type=17,loc_pfx=DIMM,manufacturer=LPMOS,part=RACK-RAM,serial=" + m.Serial + "-M,speed=3200",
	}
}

func nicArgs(m Machine) (a []string) {
	models := map[string]string{"virtio": "virtio-net-pci", "e1000": "e1000", "e1000e": "e1000e"}
	for i, c := range m.cards() {
		device := fmt.Sprintf("%s,netdev=net%d,mac=%s", models[m.NIC], i, c.mac)
		if i == 0 {
			device += bootIndex(m, 1)
		}
		if m.NativePXE || i > 0 {
			device += ",romfile=" // no iPXE ROM: OVMF falls back on its own PXE
		}
		a = append(a, "-netdev", fmt.Sprintf("tap,id=net%d,ifname=%s,script=no,downscript=no", i, c.tap), "-device", device)
	}
	if m.USBMAC != "" { // a hub with one port leads nowhere
		a = append(a, "-device", "qemu-xhci,id=usb", "-netdev", "hubport,id=usbnet,hubid=0", "-device", "usb-net,bus=usb.0,netdev=usbnet,mac="+m.USBMAC)
	}
	return a
}

func diskArgs(m Machine) []string {
	var a []string
	scsi, megaraid := false, false
	hasMedium := slices.ContainsFunc(m.Disks, func(d Disk) bool { return d.Bus == "cd" || d.Bus == "stick" })
	for i, d := range m.Disks {
		// The rack's disks may be lost with the host, so nobody waits for its fsync.
		drive := fmt.Sprintf("file=%s,format=raw,if=none,id=disk%d,cache=unsafe,discard=unmap", d.Path, i)
		if d.Namespace > 0 {
			a = append(append(a, "-drive", drive), namespaceArgs(m.Disks, i)...)
			continue
		}
		device := fmt.Sprintf("drive=disk%d", i)
		if d.Serial != "" {
			device += ",serial=" + d.Serial
		}
		if hasMedium { // the firmware then boots the drives in their order, whatever the agent has told it
			device += fmt.Sprintf(",bootindex=%d", i+2)
		} else {
			device += bootIndex(m, i+2)
		}
		switch d.Bus {
		case "nvme":
			device = "nvme," + device
		case "ahci":
			device = fmt.Sprintf("ide-hd,bus=ide.%d,%s", i, device)
		case "cd":
			drive, device = drive+",media=cdrom,readonly=on", fmt.Sprintf("ide-cd,bus=ide.%d,%s", i, device)
		case "stick":
			a = append(a, "-device", fmt.Sprintf("qemu-xhci,id=usb%d", i))
			device = fmt.Sprintf("usb-storage,bus=usb%d.0,removable=on,%s", i, device)
		case "scsi":
			if !scsi {
				a = append(a, "-device", "virtio-scsi-pci,id=scsi0")
				scsi = true
			}
			device = "scsi-hd,bus=scsi0.0," + device
		case "megaraid":
			if !megaraid {
				a = append(a, "-device", "megasas,id=raid0")
				megaraid = true
			}
			device = "scsi-hd,bus=raid0.0," + device
		default:
			device = "virtio-blk-pci," + device
		}
		if d.WWN != "" {
			device += ",wwn=" + d.WWN
		}
		a = append(a, "-drive", drive, "-device", device)
	}
	return a
}

// namespaceArgs is a disk that is a namespace. The first of a device brings the controller.
func namespaceArgs(disks []Disk, i int) (a []string) {
	d := disks[i]
	first := slices.IndexFunc(disks, func(o Disk) bool { return o.Namespace > 0 && o.Serial == d.Serial })
	if first == i {
		a = append(a, "-device", fmt.Sprintf("nvme-subsys,id=subsys%d,nqn=%s", i, d.Serial),
			"-device", fmt.Sprintf("nvme,id=nvme%d,serial=%s,subsys=subsys%d", i, d.Serial, i))
	}
	device := fmt.Sprintf("nvme-ns,drive=disk%d,bus=nvme%d,nsid=%d,detached=%t", i, first, d.Namespace, d.Detached)
	if d.WWN != "" {
		device += ",eui64=" + d.WWN
	}
	return append(a, "-device", device)
}
