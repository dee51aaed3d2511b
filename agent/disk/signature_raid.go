package disk

import "encoding/binary"

// firmwareRAID names the RAID of controllers and boards that the whole disk belongs to.
// They keep their records in the last sectors, so that the disk may look blank from its
// start (the places are those that libblkid and dmraid know).
func (v *Volume) firmwareRAID() (list []string) {
	if v.size < 1<<20 {
		return nil
	}
	back := func(sectors int64) int64 { return (v.size/512 - sectors) * 512 }
	last := v.at(back(1), 512)
	if last == nil {
		last = make([]byte, 512)
	}
	found := map[string]bool{
		// Intel counts in the disk's own sectors, which may have 4096 bytes.
		"isw-raid": v.has(back(2), "Intel Raid ISM Cfg Sig. ") || v.has(back(16), "Intel Raid ISM Cfg Sig. "),
		"ddf-raid": v.has(back(1), "\xde\x11\xde\x11") || v.has(back(1), "\x11\xde\x11\xde") ||
			v.has(back(257), "\xde\x11\xde\x11") || v.has(back(257), "\x11\xde\x11\xde"),
		"lsi-raid":       v.has(back(1), "$XIDE$"),
		"adaptec-raid":   v.has(back(1), "\x37\xfc\x4d\x1e") && v.has(back(1)+256, "DPTM"),
		"nvidia-raid":    v.has(back(2), "NVIDIA"),
		"highpoint-raid": highpoint(v.at(back(11), 4)) || highpoint(v.at(9*512+32, 4)),
		"silicon-raid":   silicon(last),
		"via-raid":       via(last),
		"jmicron-raid":   jmicron(last),
		"promise-raid":   false,
		"geom-raid":      false,
	}
	for _, at := range []int64{16, 63, 255, 256, 399, 591, 675, 735, 911, 951, 974, 991, 3087} {
		found["promise-raid"] = found["promise-raid"] || v.has(back(at), "Promise Technology, Inc.")
	}
	for _, class := range []string{"MIRROR", "STRIPE", "CONCAT", "RAID", "RAID3"} { // FreeBSD's
		found["geom-raid"] = found["geom-raid"] || v.has(back(1), "GEOM::"+class+"\x00")
	}
	for name, is := range found {
		if is {
			list = append(list, name)
		}
	}
	return list
}

func highpoint(b []byte) bool {
	return string(b) == "\xf3\x16\x78\x5a" || string(b) == "\xfd\x16\x78\x5a" || string(b) == "\xf0\x16\x78\x5a"
}

// silicon checks the sum of the words before it.
func silicon(b []byte) bool {
	if binary.LittleEndian.Uint32(b[0x60:]) != 0x2f000000 || b[0x116] >= 8 {
		return false
	}
	var sum uint16
	for i := 0; i <= 0x13e; i += 2 {
		sum += binary.LittleEndian.Uint16(b[i:])
	}
	return sum == 0
}

// via checks the sum of the first 50 bytes.
func via(b []byte) bool {
	var sum byte
	for _, x := range b[:50] {
		sum += x
	}
	return b[0] == 0x55 && b[1] == 0xaa && b[2] <= 2 && sum == b[50]
}

// jmicron checks the sum of the record's 64 words.
func jmicron(b []byte) bool {
	var sum uint16
	for i := 0; i < 128; i += 2 {
		sum += binary.LittleEndian.Uint16(b[i:])
	}
	return b[0] == 'J' && b[1] == 'M' && (sum == 0 || sum == 1)
}
