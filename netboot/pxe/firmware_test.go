package pxe

import "testing"

func TestFirmwareIsRecognised(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		who    string
		hints  Hints
		want   Firmware
		loader string
	}{
		{"a PXE ROM", Hints{VendorClass: "PXEClient:Arch:00000:UNDI:002001", Arch: []byte{0, 0}}, Firmware{StagePXE, "bios", "amd64", 0}, LoaderBIOS},
		{"a PXE ROM that tells no architecture", Hints{VendorClass: "PXEClient"}, Firmware{StagePXE, "bios", "amd64", -1}, LoaderBIOS},
		{"UEFI", Hints{VendorClass: "PXEClient:Arch:00007:UNDI:003001", Arch: []byte{0, 7}}, Firmware{StagePXE, "uefi", "amd64", 7}, LoaderUEFI},
		{"UEFI numbered as RFC 4578 was printed", Hints{VendorClass: "PXEClient", Arch: []byte{0, 9}}, Firmware{StagePXE, "uefi", "amd64", 9}, LoaderUEFI},
		{"UEFI that tells its architecture in option 60 only", Hints{VendorClass: "PXEClient:Arch:00007:UNDI:003016"}, Firmware{StagePXE, "uefi", "amd64", 7}, LoaderUEFI},
		{"UEFI with two architectures, the first counts", Hints{VendorClass: "PXEClient", Arch: []byte{0, 7, 0, 0}}, Firmware{StagePXE, "uefi", "amd64", 7}, LoaderUEFI},
		{"32-bit UEFI", Hints{VendorClass: "PXEClient", Arch: []byte{0, 6}}, Firmware{StagePXE, "uefi", "386", 6}, ""},
		{"ARM UEFI", Hints{VendorClass: "PXEClient", Arch: []byte{0, 11}}, Firmware{StagePXE, "uefi", "arm64", 11}, LoaderGRUBARM64},
		{"ARM UEFI HTTP boot, after which GRUB has no network", Hints{VendorClass: "HTTPClient", Arch: []byte{0, 19}}, Firmware{StageHTTP, "uefi", "arm64", 19}, LoaderNone},
		{"ARM UEFI of 32 bits", Hints{VendorClass: "PXEClient", Arch: []byte{0, 10}}, Firmware{StagePXE, "uefi", "arm", 10}, ""},
		{"U-Boot, which asks as UEFI next", Hints{VendorClass: "U-Boot.armv8", Arch: []byte{0, 22}}, Firmware{StageSystem, "", "", 22}, ""},
		{"iPXE on ARM", Hints{VendorClass: "PXEClient:Arch:00011:UNDI:003010", UserClass: []byte("iPXE"), Arch: []byte{0, 11}}, Firmware{StageIPXE, "uefi", "arm64", 11}, ""},
		{"Itanium", Hints{VendorClass: "PXEClient", Arch: []byte{0, 2}}, Firmware{StagePXE, "", "", 2}, ""},
		{"UEFI HTTP boot", Hints{VendorClass: "HTTPClient:Arch:00016:UNDI:003001", Arch: []byte{0, 16}}, Firmware{StageHTTP, "uefi", "amd64", 16}, LoaderUEFI},
		{"BIOS HTTP boot, which no loader here can do", Hints{VendorClass: "HTTPClient", Arch: []byte{0, 20}}, Firmware{StageHTTP, "bios", "amd64", 20}, ""},
		{"iPXE by a bare user class", Hints{VendorClass: "PXEClient:Arch:00007:UNDI:003010", UserClass: []byte("iPXE"), Arch: []byte{0, 7}}, Firmware{StageIPXE, "uefi", "amd64", 7}, ""},
		{"iPXE by an RFC 3004 user class", Hints{UserClass: []byte("\x04iPXE"), Arch: []byte{0, 0}}, Firmware{StageIPXE, "bios", "amd64", 0}, ""},
		{"iPXE as second user class", Hints{UserClass: []byte("\x03abc\x04iPXE"), Arch: []byte{0, 0}}, Firmware{StageIPXE, "bios", "amd64", 0}, ""},
		{"iPXE by its own option", Hints{VendorClass: "PXEClient", IPXE: []byte{175, 1, 1}}, Firmware{StageIPXE, "bios", "amd64", -1}, ""},
		{"iPXE that lists HTTP", Hints{VendorClass: "PXEClient", UserClass: []byte("iPXE"), Arch: []byte{0, 0}, IPXE: vboxIPXE(0x13)}, Firmware{StageIPXE, "bios", "amd64", 0}, ""},
		{"iPXE without it, as in VirtualBox", Hints{VendorClass: "PXEClient:Arch:00000:UNDI:002001", UserClass: []byte("iPXE"), Arch: []byte{0, 0}, IPXE: vboxIPXE(0x15)}, Firmware{StagePXE, "bios", "amd64", 0}, LoaderBIOS},
		{"the same under UEFI", Hints{VendorClass: "PXEClient:Arch:00007:UNDI:003010", UserClass: []byte("iPXE"), Arch: []byte{0, 7}, IPXE: vboxIPXE(0x15)}, Firmware{StagePXE, "uefi", "amd64", 7}, LoaderUEFI},
		{"iPXE that tells its card alone", Hints{UserClass: []byte("iPXE"), IPXE: []byte{0xb1, 5, 1, 0x80, 0x86, 0x10, 0x0e}}, Firmware{StageIPXE, "bios", "amd64", -1}, ""},
		{"iPXE whose list is cut short", Hints{UserClass: []byte("iPXE"), IPXE: []byte{0x15, 9, 1}}, Firmware{StageIPXE, "bios", "amd64", -1}, ""},
		{"gPXE in an old ROM", Hints{VendorClass: "PXEClient:Arch:00000:UNDI:002001", UserClass: []byte("gPXE"), Arch: []byte{0, 0}, IPXE: vboxIPXE(0x13)}, Firmware{StagePXE, "bios", "amd64", 0}, LoaderBIOS},
		{"a BlueField", Hints{VendorClass: "NVIDIA/BF/PXE", Arch: []byte{0, 11}}, Firmware{StagePXE, "uefi", "arm64", 11}, LoaderGRUBARM64},
		{"an older one", Hints{VendorClass: "BF2Client", Arch: []byte{0, 11}}, Firmware{StagePXE, "uefi", "arm64", 11}, LoaderGRUBARM64},
		{"one that boots over HTTP", Hints{VendorClass: "NVIDIA/BF/HTTP", Arch: []byte{0, 19}}, Firmware{StageHTTP, "uefi", "arm64", 19}, LoaderNone},
		{"UEFI without a class", Hints{Arch: []byte{0, 7}}, Firmware{StagePXE, "uefi", "amd64", 7}, LoaderUEFI},
		{"a Raspberry Pi", Hints{VendorClass: "PXEClient:Arch:00000:UNDI:002001", Arch: []byte{0, 0}, UUID: []byte("\x00RPi4\x15\x31\xd0\x00\x11\x22\x33\x44\x55\x66\x77\x88")}, Firmware{StagePXE, "", "arm64", 0}, ""},
		{"a Raspberry Pi 3", Hints{MAC: "b8:27:eb:28:f6:6d", VendorClass: "PXEClient:Arch:00000:UNDI:002001", Arch: []byte{0, 0}, UUID: []byte("\x00DDDDDDDDDDDDDDDD")}, Firmware{StagePXE, "", "arm64", 0}, ""},
		{"iPXE on one", Hints{MAC: "b8:27:eb:28:f6:6d", UserClass: []byte("iPXE"), Arch: []byte{0, 11}}, Firmware{StageIPXE, "uefi", "arm64", 11}, ""},
		{"a Raspberry Pi with UEFI", Hints{VendorClass: "PXEClient:Arch:00011:UNDI:003000", Arch: []byte{0, 11}, UUID: []byte("\x00RPi4\x15\x31\xd0\x00\x11\x22\x33\x44\x55\x66\x77\x88")}, Firmware{StagePXE, "uefi", "arm64", 11}, LoaderGRUBARM64},
		{"ONIE on a switch", Hints{VendorClass: "onie_vendor:x86_64-mlnx_msn2700-r0", UserClass: []byte("onie_dhcp_user_class")}, Firmware{StageSystem, "", "", -1}, ""},
		{"dhclient", Hints{}, Firmware{StageSystem, "", "", -1}, ""},
		{"the agent", Hints{VendorClass: "LPMOS-agent"}, Firmware{StageSystem, "", "", -1}, ""},
		{"udhcpc", Hints{VendorClass: "udhcp 1.35.0"}, Firmware{StageSystem, "", "", -1}, ""},
		{"a user class cut short", Hints{UserClass: []byte("\x09iPXE")}, Firmware{StageSystem, "", "", -1}, ""},
		{"a user class of zero length", Hints{UserClass: []byte{0, 0}}, Firmware{StageSystem, "", "", -1}, ""},
		{"half an architecture", Hints{VendorClass: "PXEClient", Arch: []byte{7}}, Firmware{StagePXE, "bios", "amd64", -1}, LoaderBIOS},
	} {
		got := Classify(c.hints)
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.who, got, c.want)
		}
		if got.Loader() != c.loader {
			t.Errorf("%s: loader %q, want %q", c.who, got.Loader(), c.loader)
		}
	}
}

// vboxIPXE is option 175 of an iPXE that has PXE, one protocol more, and a version.
func vboxIPXE(protocol byte) []byte {
	return []byte{0xb1, 5, 1, 0x80, 0x86, 0x10, 0x0e, 0xeb, 3, 1, 0, 0, 0x21, 1, 1, protocol, 1, 1}
}
