package recording

import (
	"net/netip"
	"strings"
)

// This file finds identities in text by their looks.

// prose takes free text, such as a line of the kernel's log. That also tells of devices which the agent does not
// ask, such as a keyboard and its serial number.
func (s *standIns) prose(text string) string {
	if s.drawn {
		text = eachRun(text, digits+".", s.trimmedAddress)
	} else {
		s.learnFromProse(text)
	}
	text = eachRun(text, hexDigits+"ABCDEF:", s.trimmedAddress)
	return s.sweep(text, inProse)
}

func (s *standIns) trimmedAddress(run string) string {
	address := strings.TrimRight(run, ".:")
	if !strings.HasPrefix(address, "::") {
		address = strings.TrimLeft(address, ".:")
	}
	if strings.HasPrefix(shapeOf(address), macShape) { // a WWN of eight bytes would pass for an address
		return run
	}
	return strings.Replace(run, address, s.address(address), 1)
}

func (s *standIns) learnFromProse(text string) {
	s.learnGroups(text, inProse)
	s.learnOwner(text)
	s.learnNumbers(fold(text))
	inLowerCase := strings.ToLower(text)
	for _, label := range []string{"serialnumber:", "serial number", "serial_number", "serial no", "serial ", "serial=", "s/n", " sn:", " sn "} {
		_, rest, _ := strings.Cut(inLowerCase, label)
		serial := firstWord(strings.TrimLeft(rest, " :=(\"'"), " ,;)\"'")
		isBus := strings.Contains(serial, ":") // a root hub's serial number is its PCI address
		if !isBus && (strings.ContainsAny(serial, digits) || label == "serialnumber:") {
			s.replace(serial, kindSerial, inProse)
		}
	}
	for _, word := range strings.Fields(inLowerCase) { // who has built the kernel, and the names of storage on the network
		isBuilder := strings.Contains(word, "@") && strings.Contains(text, "Linux version")
		if isBuilder || strings.Contains(word, "qn.") {
			s.replace(strings.Trim(word, `"(),`), kindName, inProse)
		}
	}
	for _, afterScheme := range strings.Split(text, "://")[1:] {
		s.learnURLHost(firstWord(afterScheme, " :/[\"'),>"))
	}
}

func firstWord(text, ends string) string {
	if end := strings.IndexAny(text, ends); end >= 0 {
		return text[:end]
	}
	return text
}

// learnIDs finds the owner's names, WWNs and MACs in any value, as in a disk's path or in the name enx525400123456.
// It changes nothing.
func (s *standIns) learnIDs(text string) string {
	if strings.HasPrefix(text, "nvme.") { // its hex is a model's name; see madeUpWWID
		return text
	}
	s.learnOwner(text)
	eachWord(text, func(word string) {
		number := strings.TrimPrefix(strings.TrimPrefix(word, "0x"), "x")
		isNamedByMAC := len(word) == 15 && (word[:3] == "enx" || word[:3] == "wlx")
		switch {
		case isNamedByMAC && consistsOf(word[3:], hexDigits):
			s.id(word[3:])
		case len(number) >= 16 && consistsOf(number, hexDigits) && !strings.HasPrefix(number, "00000000"):
			s.id(number)
		}
	})
	return text
}

const (
	macShape  = "hh:hh:hh:hh:hh:hh"
	uuidShape = "hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh"
)

// shapeOf has h for each hex digit, and w for other letters.
func shapeOf(text string) string {
	shape := []byte(text)
	for i, c := range shape {
		switch {
		case strings.IndexByte(hexDigits, lower(c)) >= 0:
			shape[i] = 'h'
		case isAlphanumeric(c):
			shape[i] = 'w'
		}
	}
	return string(shape)
}

// learnGroups finds MACs, longer addresses of that form, and UUIDs.
func (s *standIns) learnGroups(text string, r reach) {
	shape := shapeOf(text)
	for at := 0; at < len(text); at++ {
		if at > 0 && isAlphanumeric(text[at-1]) {
			continue
		}
		for _, wanted := range []string{uuidShape, macShape, "hh-hh-hh-hh-hh-hh", "hhhh:hhhh:hhhh:hhhh", "hhhh.hhhh.hhhh.hhhh"} {
			if !strings.HasPrefix(shape[at:], wanted) {
				continue
			}
			end := at + len(wanted)
			for len(wanted) == len(macShape) && strings.HasPrefix(shape[end:], wanted[2:5]) {
				end += 3
			}
			s.idWithin(text[at:end], r)
			at = end
			break
		}
	}
}

// eachWord gives see each run of letters and digits, in lower case.
func eachWord(text string, see func(string)) {
	eachRun(text, digits+"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ", func(word string) string {
		see(strings.ToLower(word))
		return word
	})
}

// eachRun passes each longest run of the alphabet's characters through change.
func eachRun(text, alphabet string, change func(string) string) string {
	var out strings.Builder
	for {
		start := strings.IndexAny(text, alphabet)
		if start < 0 {
			return out.String() + text
		}
		rest := strings.TrimLeft(text[start:], alphabet)
		out.WriteString(text[:start])
		out.WriteString(change(text[start : len(text)-len(rest)]))
		text = rest
	}
}

// peer takes what a switch calls itself: a MAC, an address or a name.
func (s *standIns) peer(text string) string {
	if _, err := netip.ParseAddr(unpadded(text)); err == nil {
		return strings.Replace(text, unpadded(text), s.address(unpadded(text)), 1)
	}
	if shapeOf(unpadded(text)) == macShape {
		return s.id(text)
	}
	return s.host(text)
}

// port takes the name or the description of a switch's port. Ethernet1/7 identifies nothing, and is what a
// developer needs to see. Other words may name the owner's machines.
func (s *standIns) port(text string) string {
	words := strings.Split(text, " ")
	for i, word := range words {
		_, err := netip.ParseAddr(word)
		switch {
		case err == nil || shapeOf(word) == macShape:
			words[i] = s.peer(word)
		case !isPortName(word):
			words[i] = s.word(word)
		}
	}
	return strings.Join(words, " ")
}

// portKinds begin the names of ports, after a speed such as 25 or Ten.
const portKinds = "||e|et|eth|en|eno|enp|ens|ge|xe|xge|mge|gi|gig|te|tw|twe|fa|fo|hu|po|ae|swp|port|slot|unit|interface|mgmt|"

func isPortName(word string) bool {
	name := strings.TrimLeft(strings.ToLower(unpadded(word)), digits)
	kind := firstWord(name, digits+"/:")
	place := name[len(kind):]
	kind = strings.TrimRight(kind, "-")
	isKind := strings.Contains(portKinds, "|"+kind+"|") || strings.HasSuffix(kind, "ethernet") || strings.HasSuffix(kind, "gige")
	return isKind && len(essence(place)) < 8 && consistsOf(place, digits+"/:.-,spf")
}
