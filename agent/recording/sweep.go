package recording

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
)

// form is one way in which an original may be written.
type form struct {
	pattern string
	reach   reach
	standIn string
	// binary forms match byte for byte, and the others in either case.
	binary    bool
	wholeWord bool
	grouped   bool // its digits may be in groups, as in 5254.0012.3456
}

// listForms prepares the sweep.
func (s *standIns) listForms() {
	for e, o := range s.originals {
		if o.kind == kindID && len(e) >= 12 {
			s.addForm(form{pattern: e, reach: o.reach, standIn: o.standIn, grouped: true})
			s.addBinaryForms(e, o)
			continue
		}
		for _, spelling := range o.spellings {
			wholeWord := !isDistinctive(e) || len(e) < 10 && consistsOf(e, digits)
			s.addForm(form{pattern: spelling, reach: o.reach, standIn: o.standIn, wholeWord: wholeWord})
		}
	}
}

func (s *standIns) addBinaryForms(essence string, o *original) {
	from, err := hex.DecodeString(essence)
	to, _ := hex.DecodeString(o.standIn)
	if err != nil || !isRare(from) {
		return
	}
	s.addForm(form{pattern: string(from), reach: o.reach, standIn: string(to), binary: true})
	if len(from) == len(disk.GUID{}) {
		s.addForm(form{pattern: string(asGUID(from)), reach: o.reach, standIn: string(asGUID(to)), binary: true})
	}
}

// isRare reports whether some bytes are unlikely to be anything else. Pages of counters are full of 02 00 00 00 00 01.
func isRare(id []byte) bool {
	return len(id)-strings.Count(string(id), "\x00")-strings.Count(string(id), "\xff") >= 4
}

// asGUID returns a UUID with its first three fields little-endian, as firmware stores it, or the reverse.
func asGUID(uuid []byte) []byte {
	return append([]byte{uuid[3], uuid[2], uuid[1], uuid[0], uuid[5], uuid[4], uuid[7], uuid[6]}, uuid[8:]...)
}

func (s *standIns) addForm(f form) {
	list := &s.forms[lower(f.pattern[0])]
	*list = append(*list, f)
	for i := len(*list) - 1; i > 0 && len((*list)[i-1].pattern) < len(f.pattern); i-- {
		(*list)[i-1], (*list)[i] = f, (*list)[i-1]
	}
}

// sweep replaces the originals that reach at least so far, wherever they are in the text.
func (s *standIns) sweep(text string, least reach) string {
	out := []byte(text)
	for at := 0; at < len(text); {
		length := 0
		for _, f := range s.forms[lower(text[at])] {
			if f.reach >= least {
				length = f.match(text, at)
			}
			if length > 0 {
				copy(out[at:], f.replacement(text[at:at+length]))
				break
			}
		}
		at += max(length, 1)
	}
	return string(out)
}

// match returns how many bytes the form takes at that place, or 0.
func (f form) match(text string, at int) int {
	end := at
	for i, c := range []byte(f.pattern) {
		if f.grouped && i > 0 && end < len(text) && strings.IndexByte(":-. ", text[end]) >= 0 {
			end++
		}
		if end == len(text) || text[end] != c && (f.binary || lower(text[end]) != c) {
			return 0
		}
		end++
	}
	if f.wholeWord && !isWholeWord(text, at, end) {
		return 0
	}
	return end - at
}

func (f form) replacement(found string) string {
	if f.binary || len(essence(found)) != len(f.standIn) {
		return f.standIn
	}
	return respell(found, f.standIn)
}

func isWholeWord(text string, start, end int) bool {
	return (start == 0 || !isAlphanumeric(text[start-1])) && (end == len(text) || !isAlphanumeric(text[end]))
}

// swapped exchanges the bytes of each pair, which turns ATA's strings and WWNs into plain ones, and back.
func swapped(data []byte) []byte {
	out := slices.Clone(data)
	for i := 0; i+1 < len(out); i += 2 {
		out[i], out[i+1] = out[i+1], out[i]
	}
	return out
}
