package install

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// SkipMediumOnce makes the firmware skip the currently booted ISO at the next boot. Some firmware prefers removable media
// regardless of the boot order, so the machine would otherwise never boot its OS.
func SkipMediumOnce(dir string) error {
	options, optionsErr := readBootOptions(dir)
	list, orderErr := readVar(dir, "BootOrder")
	current, currentErr := readVar(dir, "BootCurrent")
	if err := errors.Join(optionsErr, orderErr, currentErr); err != nil {
		return err
	}
	for entry := range slices.Chunk(list[:len(list)&^1], 2) {
		if options[binary.LittleEndian.Uint16(entry)].disk && !bytes.Equal(entry, current) {
			return writeVar(dir, "BootNext", entry)
		}
	}
	// An OS without its own boot entry boots through the entry for its whole disk. Select the next entry in the boot
	// order, which the firmware would try if the ISO failed to boot.
	for at := 0; at+4 <= len(list); at += 2 {
		if bytes.Equal(list[at:at+2], current) {
			return writeVar(dir, "BootNext", list[at+2:at+4])
		}
	}
	return nil
}
