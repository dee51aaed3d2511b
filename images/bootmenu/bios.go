package bootmenu

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// OnBIOS returns what a BIOS starts.
//
// The place of GRUB's menu is in the compressed part of its core. So every menu in a usual place is
// followed, and all have to agree.
func OnBIOS(img Image) (Entry, error) {
	if !hasGRUBCore(img) {
		return Entry{}, errors.New("the BIOS bootloader is not GRUB 2")
	}
	var starts []grubStart
	for _, v := range img.Volumes {
		// The last three lie in the btrfs subvolumes that Ubuntu, Debian and Fedora use for their root.
		for _, folder := range []string{"/boot/grub", "/boot/grub2", "/grub", "/grub2", "/@/boot/grub", "/@rootfs/boot/grub", "/root/boot/grub2"} {
			start := grubStart{platform: "pc", root: v.Device, prefix: "(" + v.Device + ")" + folder}
			start.menu = start.prefix + "/grub.cfg"
			switch {
			case File{v, v.Files, folder}.in("grub.cfg").exists():
				starts = append(starts, start)
			case File{v, v.Subvolume, folder}.in("grub.cfg").exists():
				start.builtIn = "set btrfs_relative_path=y\nexport btrfs_relative_path" // as SUSE's grub2-install has it
				starts = append(starts, start)
			}
		}
	}
	if len(starts) == 0 {
		return Entry{}, errors.New("the GRUB menu for BIOS was not found")
	}
	return agreed(starts, newGRUB(img).defaultEntry)
}

// hasGRUBCore reports whether the boot code leads to the core of GRUB 2, whose second sector begins
// with a jump to 0x821c (GRUB 2.06, boot/i386/pc/boot.S and startup_raw.S).
func hasGRUBCore(img Image) bool {
	const sector, coreAt = 512, 0x5c
	code := make([]byte, 440)
	_, err := img.Bytes.ReadAt(code, 0)
	core := binary.LittleEndian.Uint64(code[coreAt:])
	if err != nil || !bytes.Contains(code, []byte("GRUB")) || core > 1<<40 {
		return false
	}
	jump := make([]byte, 5)
	_, err = img.Bytes.ReadAt(jump, int64(core+1)*sector)
	return err == nil && string(jump) == "\xea\x1c\x82\x00\x00"
}
