package recording

import (
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/quirks"
)

// standIns chooses a fake value to replace each identifying value. Before draw is called, its methods collect the
// originals and return them unchanged. Afterwards they return the fakes. These are random rather than derived from the
// originals, so the originals cannot be recovered.
type standIns struct {
	systemUUID string // the original
	vendor     string // of the machine
	drawn      bool
	originals  map[string]*original // by their essence
	addresses  map[string]string    // by the original, as netip writes it
	forms      [256][]form          // by their first byte, longest first
}

// original is one value, however it is spelled.
type original struct {
	kind      kind
	reach     reach
	spellings []string // in lower case
	standIn   string   // for its essence
}

// kind decides on the alphabet. A value that turns up as several kinds gets the last of them.
type kind int

const (
	kindName kind = iota
	kindSerial
	kindID // hex digits
)

// reach says where an original is looked for, apart from the place that it was found in. A host may be called
// "device", and a disk's serial number may be 4096.
type reach int

const (
	inItsPlace   reach = iota
	inProse            // as a whole word, in free text such as the kernel's log
	besideModels       // and in the names that are made of a model and a serial number
	everywhere
)

func newStandIns(systemUUID string) *standIns {
	return &standIns{systemUUID: systemUUID, originals: map[string]*original{}, addresses: map[string]string{}}
}

const (
	digits    = "0123456789"
	hexDigits = digits + "abcdef"
)

func consistsOf(text, alphabet string) bool { return strings.Trim(text, alphabet) == "" }

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || lower(c) >= 'a' && lower(c) <= 'z' }

// essence is the letters and digits of a text, in lower case.
func essence(text string) string {
	var kept []byte
	for _, c := range []byte(text) {
		if isAlphanumeric(c) {
			kept = append(kept, lower(c))
		}
	}
	return string(kept)
}

// isDistinctive reports whether a text is unlikely to turn up by chance, or as an ordinary word.
func isDistinctive(text string) bool {
	e := essence(text)
	return len(e) >= 10 || len(e) >= 6 && strings.ContainsAny(e, digits)
}

func reachOf(text string, ifDistinctive, ifNot reach) reach {
	if isDistinctive(text) {
		return ifDistinctive
	}
	return ifNot
}

// serial takes a serial number or an asset tag.
func (s *standIns) serial(text string) string {
	if quirks.Placeholder(unpadded(text)) {
		return text
	}
	return s.replace(text, kindSerial, reachOf(text, everywhere, besideModels))
}

// id takes a MAC, a WWN or a UUID in any notation, and treats anything else as a serial number.
func (s *standIns) id(text string) string { return s.idWithin(text, everywhere) }

func (s *standIns) idWithin(text string, r reach) string {
	e := essence(text)
	switch {
	case len(e) < 8 || !consistsOf(e, hexDigits):
		return s.serial(text)
	case consistsOf(e, e[:1]), len(e) == 32 && quirks.PlaceholderUUID(dashed(e)):
		return text
	}
	return s.replace(text, kindID, r)
}

func dashed(uuid string) string {
	return uuid[:8] + "-" + uuid[8:12] + "-" + uuid[12:16] + "-" + uuid[16:20] + "-" + uuid[20:]
}

// binaryID replaces a MAC, a WWN or a UUID in place.
func (s *standIns) binaryID(field []byte) {
	standIn, _ := hex.DecodeString(s.id(hex.EncodeToString(field))) // hex digits stay hex digits
	copy(field, standIn)
}

// host takes the name of a host or a switch, with or without its domain.
func (s *standIns) host(name string) string {
	short, _, _ := strings.Cut(name, ".")
	if short == "localhost" || name == "(none)" {
		return name
	}
	s.learnDomain(name)
	s.replace(short, kindName, reachOf(short, everywhere, inProse))
	return s.replace(name, kindName, reachOf(name, everywhere, inProse))
}

// word anonymizes text that a user wrote, such as a label.
func (s *standIns) word(text string) string {
	return s.replace(text, kindName, reachOf(text, inProse, inItsPlace))
}

func unpadded(text string) string { return strings.Trim(text, " \t\n\x00") }

func (s *standIns) replace(text string, k kind, r reach) string {
	const shortest = 3 // a shorter value identifies nothing, and has too few possible replacements
	e := essence(text)
	if s.drawn {
		if o := s.originals[e]; o != nil {
			return respell(text, o.standIn)
		}
		return respell(text, e)
	}
	if len(e) < shortest {
		return text
	}
	if s.originals[e] == nil {
		s.originals[e] = new(original)
	}
	o := s.originals[e]
	o.kind, o.reach = max(o.kind, k), max(o.reach, r)
	if spelling := fold(unpadded(text)); !slices.Contains(o.spellings, spelling) {
		o.spellings = append(o.spellings, spelling)
	}
	return text
}

// respell puts other letters and digits into a text. Its length, its case and its punctuation stay. Letters
// outside ASCII become x.
func respell(text, standIn string) string {
	out := []byte(text)
	allUpper := strings.ContainsFunc(text, unicode.IsUpper) && !strings.ContainsFunc(text, unicode.IsLower)
	for i, r := range text {
		switch {
		case r >= utf8.RuneSelf && unicode.IsLetter(r):
			copy(out[i:], "xxxx"[:utf8.RuneLen(r)])
		case isAlphanumeric(text[i]):
			out[i], standIn = standIn[0], standIn[1:]
			if out[i] >= 'a' && (allUpper || unicode.IsUpper(r)) {
				out[i] -= 'a' - 'A'
			}
		}
	}
	return string(out)
}

// mostDraws limits the attempts to find replacements, in case nearly all values of a format occur as originals.
const mostDraws = 100

// draw chooses a random replacement for every original that was collected.
func (s *standIns) draw() {
	var byKind [kindID + 1][]string
	for e, o := range s.originals {
		byKind[o.kind] = append(byKind[o.kind], e)
	}
	for k, essences := range byKind {
		slices.Sort(essences)
		for range mostDraws {
			s.drawFrom(kind(k), essences, "")
			if !slices.ContainsFunc(essences, s.isPoorlyDrawn) {
				break
			}
		}
	}
	s.drawAddresses()
	s.listForms()
	s.drawn = true
}

func (s *standIns) isPoorlyDrawn(essence string) bool {
	standIn := s.originals[essence].standIn
	return s.originals[standIn] != nil || quirks.Placeholder(standIn)
}

// drawFrom extends the replacements for sorted values that share a prefix. Where the values differ, they get different
// characters in the same order. Disks and NICs thus sort as before, and the planner makes the same choices.
func (s *standIns) drawFrom(k kind, sorted []string, begun string) {
	at := len(begun)
	var next []byte
	for _, e := range sorted {
		if len(e) == at {
			s.originals[e].standIn = begun
			sorted = sorted[1:]
		} else if !slices.Contains(next, e[at]) {
			next = append(next, e[at])
		}
	}
	for i, c := range drawCharacters(k, at, next) {
		n := 0
		for n < len(sorted) && sorted[n][at] == next[i] {
			n++
		}
		s.drawFrom(k, sorted[:n], begun+string(rune(c)))
		sorted = sorted[n:]
	}
}

// drawCharacters returns a replacement for each of the sorted characters. The result is also sorted.
func drawCharacters(k kind, at int, originals []byte) (drawn []byte) {
	alphabets := []string{digits, "abcdef", "ghijklmnopqrstuvwxyz"}
	if k == kindID {
		if at < 2 { // the first byte says what kind of MAC or WWN it is
			return originals
		}
		alphabets = []string{hexDigits}
	}
	for _, alphabet := range alphabets {
		needed := 0
		for _, c := range originals {
			needed += strings.Count(alphabet, string(rune(c)))
		}
		for i := range len(alphabet) {
			if rand.IntN(len(alphabet)-i) < needed {
				drawn = append(drawn, alphabet[i])
				needed--
			}
		}
	}
	return drawn
}

// address takes an IP address, and leaves anything else.
func (s *standIns) address(text string) string {
	addr, err := netip.ParseAddr(text)
	isMask := strings.HasPrefix(text, "255.")
	if err != nil || isMask || !addr.IsGlobalUnicast() && !addr.IsLinkLocalUnicast() {
		return text
	}
	if !s.drawn {
		s.addresses[addr.String()] = ""
		return text
	}
	if standIn := s.addresses[addr.String()]; standIn != "" {
		return standIn
	}
	return text
}

// binaryAddress replaces an IP address in place.
func (s *standIns) binaryAddress(field []byte) {
	addr, _ := netip.AddrFromSlice(field)
	standIn, _ := netip.ParseAddr(s.address(addr.String()))
	copy(field, standIn.AsSlice())
}

func (s *standIns) drawAddresses() {
	taken := map[string]bool{}
	for text := range s.addresses {
		taken[text] = true
	}
	for text := range s.addresses {
		for range 100 * mostDraws {
			s.addresses[text] = drawAddress(text)
			if !taken[s.addresses[text]] {
				break
			}
		}
		taken[s.addresses[text]] = true
	}
}

// drawAddress returns an address with as many digits in each part. A private or link-local one stays so.
func drawAddress(text string) string {
	addr := netip.MustParseAddr(text)
	separator, base, limit, kept := ".", 10, 255, 0
	switch {
	case addr.Is6():
		text = netip.AddrFrom16(addr.As16()).String() // without a zone
		separator, base, limit, kept = ":", 16, 0xffff, 1
	case strings.HasPrefix(text, "10."):
		kept = 1
	case addr.IsPrivate() || addr.IsLinkLocalUnicast():
		kept = 2
	}
	for {
		parts := strings.Split(text, separator)
		for i, part := range parts {
			if i < kept || part == "" || part == "0" && addr.Is6() {
				continue
			}
			least := 1
			for range min(len(part), 4) - 1 {
				least *= base
			}
			parts[i] = strconv.FormatInt(int64(least+rand.IntN(min(least*base, limit)-least)), base)
		}
		drawn, err := netip.ParseAddr(strings.Join(parts, separator))
		if err != nil || drawn.IsGlobalUnicast() || drawn.IsLinkLocalUnicast() || addr.Is6() {
			return strings.Join(parts, separator)
		}
	}
}
