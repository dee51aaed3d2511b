package install

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// SkipMediumOnce has the firmware pass over the medium that it has booted, at the next start. Some firmware
// prefers a medium whatever its boot order says, and the machine would never get to its system.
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
	// A system without an entry of its own is started by one for its whole disk. The firmware would go on to it
	// if the medium failed.
	for at := 0; at+4 <= len(list); at += 2 {
		if bytes.Equal(list[at:at+2], current) {
			return writeVar(dir, "BootNext", list[at+2:at+4])
		}
	}
	return nil
}
