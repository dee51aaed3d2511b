package disk

import "fmt"

// Types of partitions that matter here (UEFI 2.10, table 5.7, and the Discoverable
// Partitions Specification).
var (
	TypeESP       = mustGUID("c12a7328-f81f-11d2-ba4b-00a0c93ec93b")
	TypeBIOSBoot  = mustGUID("21686148-6449-6e6f-744e-656564454649")
	TypeLinux     = mustGUID("0fc63daf-8483-4772-8e79-3d69d8477de4")
	TypeRAID      = mustGUID("a19d880f-05fc-4d3b-a006-743f0f84911e")
	TypeLVM       = mustGUID("e6d6d379-f507-44c2-a23c-238f2a3df928")
	typeBasicData = mustGUID("ebd0a0a2-b9e5-4433-87c0-68b6b72699c7")
	typeReserved  = mustGUID("e3c9e316-0b5c-4db8-817d-f92df00215ae") // Windows creates one on every disk
	linuxTypes    = []GUID{
		TypeLinux,
		mustGUID("4f68bce3-e8cd-4db1-96e7-fbcaf984b709"), // root x86-64
		mustGUID("b921b045-1df0-41c3-af44-4c6f280d3fae"), // root arm64
		TypeLVM,
	}
)

// gptTypeName names the types that people know, and gives the GUID of others. The
// names are parts of plans: changing one invalidates approvals.
func gptTypeName(kind GUID) string {
	id := kind.String()
	if name := gptTypes[id]; name != "" {
		return name
	}
	return id
}

var gptTypes = map[string]string{
	"c12a7328-f81f-11d2-ba4b-00a0c93ec93b": "EFI system",
	"21686148-6449-6e6f-744e-656564454649": "BIOS boot",
	"9e1a2d38-c612-4316-aa26-8b49521e5a8b": "PReP boot",

	"0fc63daf-8483-4772-8e79-3d69d8477de4": "Linux",
	"4f68bce3-e8cd-4db1-96e7-fbcaf984b709": "Linux root", // x86-64
	"b921b045-1df0-41c3-af44-4c6f280d3fae": "Linux root", // arm64
	"8484680c-9521-48c6-9c11-b0720656f69e": "Linux /usr", // x86-64
	"b0e01050-ee5f-4390-949a-9101b17104e9": "Linux /usr", // arm64
	"2c7357ed-ebd2-46d9-aec1-23d437ec2bf5": "Linux verity",
	"df3300ce-d69f-4c92-978c-9bfb0f38d820": "Linux verity",
	"77ff5f63-e7b6-4633-acf4-1565b864c0e6": "Linux verity",
	"6e11a4e7-fbca-4ded-b9e9-e1a512bb664e": "Linux verity",
	"4d21b016-b534-45c2-a9fb-5c16e091fd2d": "Linux /var",
	"3b8f8425-20e0-4f3b-907f-1a25a76f98e8": "Linux /srv",
	"933ac7e1-2eb4-4f13-b844-0e14e2aef915": "Linux home",
	"bc13c2ff-59e6-4262-a352-b275fd6f7172": "Linux extended boot",
	"0657fd6d-a4ab-43c4-84e5-0933c84b4f4f": "Linux swap",
	"e6d6d379-f507-44c2-a23c-238f2a3df928": "Linux LVM",
	"a19d880f-05fc-4d3b-a006-743f0f84911e": "Linux RAID",
	"ca7d7ccb-63ed-4c53-861c-1742536059cc": "Linux LUKS",

	"ebd0a0a2-b9e5-4433-87c0-68b6b72699c7": "Microsoft basic data",
	"e3c9e316-0b5c-4db8-817d-f92df00215ae": "Microsoft reserved",
	"de94bba4-06d1-4d40-a16a-bfd50179d6ac": "Windows recovery",
	"5808c8aa-7e8f-42e0-85d2-e1e90434cfb3": "Windows dynamic disk metadata",
	"af9b60a0-1431-4f62-bc68-3311714a69ad": "Windows dynamic disk",
	"e75caf8f-f680-4cee-afa3-b001e56efc2d": "Storage Spaces",

	"6a898cc3-1dd2-11b2-99a6-080020736631": "ZFS",
	"6a945a3b-1dd2-11b2-99a6-080020736631": "Solaris reserved",
	"37affc90-ef7d-4e96-91c3-2d7ae055b174": "GPFS",

	"aa31e02a-400f-11db-9590-000c2911d1b8": "VMFS",
	"9d275380-40ad-11db-bf97-000c2911d1b8": "VMware diagnostic",
	"9198effc-31c0-11db-8f78-000c2911d1b8": "VMware reserved",
	"381cfccc-7288-11e0-92ee-000c2911d0b2": "VMware vSAN",
	"77719a0c-a4a0-11e3-a47e-000c29745a24": "VMware vSAN data",

	"4fbd7e29-9d25-41b8-afd0-062c0ceff05d": "Ceph OSD",
	"4fbd7e29-9d25-41b8-afd0-5ec00ceff05d": "Ceph OSD (encrypted)",
	"45b0969e-9b03-4f30-b4c6-b4b80ceff106": "Ceph journal",
	"45b0969e-9b03-4f30-b4c6-5ec00ceff106": "Ceph journal (encrypted)",
	"cafecafe-9b03-4f30-b4c6-b4b80ceff106": "Ceph block",
	"30cd0809-c2b2-499c-8879-2d6b78529876": "Ceph block DB",
	"5ce17fce-4087-4169-b7ff-056cc58473f9": "Ceph block WAL",

	"83bd6b9d-7f41-11dc-be0b-001560b84f0f": "FreeBSD boot",
	"516e7cb4-6ecf-11d6-8ff8-00022d09712b": "FreeBSD",
	"516e7cb5-6ecf-11d6-8ff8-00022d09712b": "FreeBSD swap",
	"516e7cb6-6ecf-11d6-8ff8-00022d09712b": "FreeBSD UFS",
	"516e7cb8-6ecf-11d6-8ff8-00022d09712b": "FreeBSD Vinum",
	"516e7cba-6ecf-11d6-8ff8-00022d09712b": "FreeBSD ZFS",

	"fe3a2a5d-4f32-41a7-b725-accc3285a309": "ChromeOS kernel",
	"3cb8e202-3b7e-47dd-8a3c-7ff2a13cfcec": "ChromeOS root",
	"2e0a753d-9e48-43b0-8337-b15192cb1b5e": "ChromeOS reserved",
	"5dfbf5f4-2848-4bac-aa5e-0d9a20b745a6": "Flatcar /usr",
	"3884dd41-8582-4404-b9a8-e9b84f2df50e": "Flatcar root",
	"c95dc21a-df0e-4340-8d7b-26cbfa9a03e0": "Flatcar reserved",
	"be9067b9-ea49-4f15-b4f6-f36f8c9e1818": "Flatcar root on RAID",

	"48465300-0000-11aa-aa11-00306543ecac": "Apple HFS+",
	"7c3457ef-0000-11aa-aa11-00306543ecac": "Apple APFS",
	"52414944-0000-11aa-aa11-00306543ecac": "Apple RAID",
	"53746f72-6167-11aa-aa11-00306543ecac": "Apple Core Storage",
}

func mbrTypeName(kind byte) string {
	switch kind {
	case 0x05, 0x0f, 0x85:
		return "extended"
	case 0x07:
		return "NTFS/exFAT"
	case 0x01, 0x04, 0x06, 0x0b, 0x0c, 0x0e:
		return "FAT"
	case 0x42:
		return "Windows dynamic disk"
	case 0x82:
		return "Linux swap"
	case 0x83:
		return "Linux"
	case 0x8e:
		return "Linux LVM"
	case 0xa5:
		return "FreeBSD"
	case 0xfd:
		return "Linux RAID"
	case mbrESP:
		return "EFI system"
	case 0xfb:
		return "VMFS"
	case 0xfc:
		return "VMware diagnostic"
	case mbrProtective:
		return "GPT protective"
	}
	return fmt.Sprintf("0x%02x", kind)
}

// Member identifies storage by partition type, for kinds without a recognisable signature. It is
// empty for all others.
func (p Partition) Member() string {
	switch p.Type {
	case "GPFS":
		return "gpfs"
	case "VMFS":
		return "vmfs"
	case "VMware vSAN", "VMware vSAN data":
		return "vsan"
	case "Storage Spaces":
		return "storage-spaces"
	case "Windows dynamic disk", "Windows dynamic disk metadata":
		return "ldm"
	case "Apple RAID":
		return "apple-raid"
	case "Ceph OSD", "Ceph OSD (encrypted)", "Ceph journal", "Ceph journal (encrypted)", "Ceph block", "Ceph block DB", "Ceph block WAL":
		return "ceph"
	}
	return ""
}
