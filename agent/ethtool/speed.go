package ethtool

// linkModes gives the speed of the kernel's link modes, by ranges of their numbers. The numbers
// between are no speeds.
var linkModes = []struct{ first, last, mbps int }{
	{0, 1, 10}, {2, 3, 100}, {4, 5, 1000}, {12, 12, 10_000}, {15, 15, 2500}, {17, 17, 1000},
	{18, 19, 10_000}, {21, 22, 20_000}, {23, 26, 40_000}, {27, 30, 56_000}, {31, 33, 25_000},
	{34, 35, 50_000}, {36, 39, 100_000}, {40, 40, 50_000}, {41, 41, 1000}, {42, 46, 10_000},
	{47, 47, 2500}, {48, 48, 5000}, {52, 56, 50_000}, {57, 61, 100_000}, {62, 66, 200_000},
	{69, 73, 400_000}, {75, 79, 100_000}, {80, 84, 200_000}, {85, 89, 400_000},
}

// CommonSpeed returns the highest speed in Mbit/s that both the NIC and its link partner advertise, or 0 if the driver
// does not report it. Most drivers for fibre NICs do not.
func CommonSpeed(card string) int {
	const header, wordsAt, mostWords = 48, 15, 128
	data := make([]byte, header+3*4*mostWords)
	// The first answer only gives the size of a set of modes, negated.
	if ask(card, getLinkSettings, data) != nil {
		return 0
	}
	words := -int(int8(data[wordsAt]))
	if words <= 0 {
		return 0
	}
	data[wordsAt] = byte(words)
	if ask(card, getLinkSettings, data) != nil {
		return 0
	}
	size := 4 * words
	sets := data[header:] // link modes: supported, advertised, and advertised by the link partner
	return fastestOfBoth(sets[size:2*size], sets[2*size:3*size])
}

// fastestOfBoth takes two sets of link modes of one size.
func fastestOfBoth(ours, theirs []byte) int {
	fastest := 0
	for _, modes := range linkModes {
		for mode := modes.first; mode <= modes.last && mode < 8*len(ours); mode++ {
			word := mode / 32 * 4
			if both := native.Uint32(ours[word:]) & native.Uint32(theirs[word:]); both>>(mode%32)&1 != 0 {
				fastest = max(fastest, modes.mbps)
			}
		}
	}
	return fastest
}
