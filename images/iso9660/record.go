package iso9660

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
)

// entry is a record of a directory (ECMA-119 9.1).
type entry struct {
	parts  []part
	flags  byte
	id     string // as it is written; "\x00" is the directory itself, "\x01" the one above
	system []byte // what Rock Ridge says
	link   string // where a symbolic link leads
}

const (
	flagFolder = 1 << 1
	flagMore   = 1 << 7 // the file continues in the next record (9.1.6)
)

func (e *entry) isFolder() bool { return e.flags&flagFolder != 0 }

// special reports whether it is the directory itself or the one above.
func (e *entry) special() bool { return e.id == "\x00" || e.id == "\x01" }

// parseRecord reads one record; b begins with it. ok is false where there is none.
func parseRecord(b []byte) (e entry, ok bool) {
	if len(b) < 34 || int(b[0]) < 34 || int(b[0]) > len(b) || 33+int(b[32]) > int(b[0]) {
		return entry{}, false
	}
	b = b[:b[0]]
	end := 33 + int(b[32])
	e = entry{flags: b[25], id: string(b[33:end]), parts: []part{{(le32(b[2:]) + int64(b[1])) * sectorBytes, le32(b[10:])}}}
	if end%2 != 0 { // names are padded to an even offset (9.1.12)
		end++
	}
	if end < len(b) {
		e.system = b[end:]
	}
	return e, true
}

// folder reads the records of a directory, with the parts of long files put together.
func (i *Image) folder(f entry) ([]entry, error) {
	from, size := f.parts[0].from, f.parts[0].size
	if size > maxFolder {
		return nil, fmt.Errorf("directory size of %d bytes exceeds the limit of %d", size, maxFolder)
	}
	if from < 0 || from > i.size || size > i.size-from {
		return nil, errors.New("the ISO is damaged or truncated: a directory is out of bounds")
	}
	b := make([]byte, size)
	if err := i.readAt(b, from); err != nil {
		return nil, err
	}
	var list []entry
	more := false
	for at := 0; at < len(b); {
		end := min(len(b), at/sectorBytes*sectorBytes+sectorBytes)
		e, ok := parseRecord(b[at:end])
		if !ok {
			at = end // no record crosses the end of a sector: the rest are zeros
			continue
		}
		at += int(b[at])
		if more {
			last := &list[len(list)-1]
			if last.id == e.id && len(last.parts) < maxExtents {
				last.parts = append(last.parts, e.parts...)
				more = e.flags&flagMore != 0
				continue
			}
		}
		more = e.flags&flagMore != 0
		list = append(list, e)
	}
	return list, nil
}

// named returns the record's display name, and adds Rock Ridge links and relocations to the entry.
// continued counts the continuation areas read.
func (i *Image) named(e *entry, continued *int) (string, error) {
	switch i.names {
	case joliet:
		return ucs2(e.id), nil
	case rockRidge:
		name, err := i.posix(e, continued)
		if err != nil || name != "" {
			return name, err
		}
	}
	return withoutVersion(e.id), nil
}

// withoutVersion takes ";1" off a name of the standard, and a dot at its end.
func withoutVersion(id string) string {
	id, _, _ = strings.Cut(id, ";")
	return strings.TrimSuffix(id, ".")
}

// ucs2 reads a name of Joliet.
func ucs2(id string) string {
	units := make([]uint16, 0, len(id)/2)
	for at := 0; at+1 < len(id); at += 2 {
		units = append(units, uint16(id[at])<<8|uint16(id[at+1]))
	}
	return withoutVersion(string(utf16.Decode(units)))
}

// posix reads the fields of Rock Ridge: NM is the name, SL a link, CL a relocated directory, CE a
// continuation area (SUSP 5.1, RRIP 4.1).
func (i *Image) posix(e *entry, continued *int) (name string, err error) {
	var target strings.Builder
	joined := true // whether the next part of a link's target needs no slash before it
	fields := e.system
	if len(fields) >= i.skip {
		fields = fields[i.skip:]
	}
	for {
		var next []byte
		for len(fields) >= 4 {
			size := int(fields[2])
			if size < 4 || size > len(fields) {
				break
			}
			field := fields[:size]
			fields = fields[size:]
			switch string(field[:2]) {
			case "NM":
				if size >= 5 && field[4]&6 == 0 { // not "." or ".."
					name += string(field[5:])
				}
			case "SL":
				if size >= 5 {
					joined = linkParts(&target, field[5:], joined)
				}
			case "CL":
				if size >= 12 {
					if err := i.relocate(e, le32(field[4:])*sectorBytes); err != nil {
						return "", err
					}
				}
			case "CE":
				if size >= 28 {
					next = make([]byte, min(le32(field[20:]), sectorBytes))
					if err := i.readAt(next, le32(field[4:])*sectorBytes+le32(field[12:])); err != nil {
						return "", err
					}
				}
			}
		}
		if next == nil {
			break
		}
		if *continued++; *continued > maxContinued {
			return "", errors.New("the ISO is damaged: a directory has too many continuation areas")
		}
		fields = next
	}
	e.link = target.String()
	return name, nil
}

// linkParts adds the parts of a link's target (RRIP 4.1.3.1).
func linkParts(to *strings.Builder, b []byte, joined bool) bool {
	for len(b) >= 2 && 2+int(b[1]) <= len(b) {
		if !joined {
			to.WriteByte('/')
		}
		flags := b[0]
		switch {
		case flags&2 != 0:
			to.WriteByte('.')
		case flags&4 != 0:
			to.WriteString("..")
		case flags&8 != 0: // the root; the slash before the next part is all of it
		default:
			to.Write(b[2 : 2+int(b[1])])
		}
		if flags&8 != 0 && to.Len() == 0 {
			to.WriteByte('/')
			joined = true
		} else {
			joined = flags&1 != 0 // the part goes on
		}
		b = b[2+int(b[1]):]
	}
	return joined
}

// relocate points a record at its relocated directory, whose first record has the length.
func (i *Image) relocate(e *entry, from int64) error {
	head := make([]byte, sectorBytes)
	if err := i.readAt(head, from); err != nil {
		return err
	}
	self, ok := parseRecord(head)
	if !ok {
		return errors.New("a relocated directory is damaged")
	}
	e.flags |= flagFolder
	e.parts = []part{{from, self.parts[0].size}}
	return nil
}
