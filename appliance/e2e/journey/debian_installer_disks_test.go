//go:build system

package journey

import (
	"encoding/binary"
	"fmt"
	"os"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// oldOS writes the partitions of an earlier OS to the disk file $1: an ESP, swap, a root filesystem, the volume
// group $2, and room for a RAID member at raidMemberAt. The script needs no device-mapper.
const oldOS = `disk=$1 group=$2 work=$3
truncate -s "$4" "$disk"
sgdisk -n1:1M:+40M -t1:ef00 -n2:41M:+16M -t2:8200 -n3:57M:+16M -n4:73M:+16M -t4:8e00 -n5:89M:+16M -t5:fd00 "$disk"
put() { dd if="$work/part" of="$disk" bs=1M seek="$1" conv=notrunc status=none; rm "$work/part"; }

mkdir -p "$work/root/etc" "$work/root/lib" "$work/EFI/old"
echo 'PRETTY_NAME="Old Linux"' | tee "$work/root/etc/os-release" "$work/root/lib/ld.so.1" >"$work/EFI/old/grub.cfg"
mkfs.fat -F 32 -C "$work/part" 40960; mcopy -s -i "$work/part" "$work/EFI" ::; put 1
truncate -s 16M "$work/part"; mkswap -q "$work/part"; put 41
mke2fs -q -t ext4 -d "$work/root" "$work/part" 16M; put 57

pv=$(losetup --find --show --offset 73M --sizelimit 16M "$disk")
trap 'losetup --detach $pv' EXIT
volumes() { lvm "$@" -qq --devices "$pv" --driverloaded n --config 'backup {backup=0 archive=0}'; }
volumes vgcreate "$group" "$pv"
volumes lvcreate --activate n --zero n --size 8m --name home "$group"
`

const raidMemberAt, raidMemberBytes = 89 << 20, 16 << 20

// writeOldOS creates a disk file with everything that Debian's installer likes to reuse, activate or remove.
// The name is that of its volume group and of its array.
func writeOldOS(t *testing.T, path, name string, size int64) {
	t.Helper()
	testkit.Need(t, "sgdisk", "mkfs.fat", "mcopy", "mkswap", "mke2fs", "losetup", "lvm")
	if err := shell(oldOS, path, name, t.TempDir(), fmt.Sprint(size)); err != nil {
		t.Fatal(err)
	}
	disk, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = disk.Close() }()
	if _, err := disk.WriteAt(raidSuperblock(name), raidMemberAt+4096); err != nil {
		t.Fatal(err)
	}
}

// raidSuperblock is the version 1.2 superblock of the last member of a RAID 1 that was not shut down cleanly.
// Assembling such an array writes to the member. mdadm cannot create one without the host's md driver.
func raidSuperblock(name string) []byte {
	const dataOffset, dataSectors = 2048, raidMemberBytes/512 - 2048
	le := binary.LittleEndian
	block := make([]byte, 260)             // struct mdp_superblock_1 of linux/raid/md_p.h, with two roles
	le.PutUint32(block[0:], 0xa92b4efc)    // magic
	le.PutUint32(block[4:], 1)             // major_version
	copy(block[16:32], "array "+name)      // set_uuid
	copy(block[32:64], "old:"+name)        // set_name
	le.PutUint32(block[72:], 1)            // level
	le.PutUint64(block[80:], dataSectors)  // size
	le.PutUint32(block[92:], 2)            // raid_disks
	le.PutUint64(block[128:], dataOffset)  // data_offset
	le.PutUint64(block[136:], dataSectors) // data_size
	le.PutUint64(block[144:], 8)           // super_offset
	copy(block[168:184], "member "+name)   // device_uuid
	le.PutUint64(block[200:], 1)           // events
	le.PutUint32(block[220:], 2)           // max_dev
	le.PutUint16(block[258:], 1)           // the role of the missing member
	var sum uint64
	for at := 0; at < len(block); at += 4 {
		sum += uint64(le.Uint32(block[at:]))
	}
	le.PutUint32(block[216:], uint32(sum)+uint32(sum>>32)) // sb_csum
	return block
}
