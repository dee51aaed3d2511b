package hostlist

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// Supermicro's order export has a row for each part of a server. The BMC's MAC and password are two of those parts.

// partsLayout is the header of such an export, and where its columns are.
type partsLayout struct {
	header              record
	serial, item, value int
}

const (
	partSerial   = "Serial Number"
	partMAC      = "BMC MAC"
	partPassword = "BMC Password"
)

// partColumns has the column that a SUB-ITEM would be in a list with one row per server.
var partColumns = map[string]string{"macipmiaddress": partMAC, "numdefpwd": partPassword}

func partsHeader(records iter.Seq[record]) (l partsLayout, found bool) {
	seen := 0
	for rec := range records {
		column := func(name string) int {
			return slices.IndexFunc(rec.cells, func(cell string) bool { return plainName(cell) == name })
		}
		l = partsLayout{header: rec, serial: column("serialnum"), item: column("subitem"), value: column("subserial")}
		found = min(l.serial, l.item, l.value) >= 0
		seen++
		if found || seen == maxTitle {
			break
		}
	}
	return l, found
}

// readParts makes one row for each serial number. Its line is that of the password.
func (r *reader) readParts(records iter.Seq[record], l partsLayout) error {
	type server struct {
		serial string
		line   int
		values map[string]string
	}
	var servers []*server
	bySerial := map[string]*server{}
	for rec := range records {
		if rec.line <= l.header.line || rec.comment {
			continue
		}
		column, value, err := r.readPart(rec, l)
		if err != nil {
			return fmt.Errorf("line %d: %w", rec.line, err)
		}
		if value == "" {
			continue
		}
		key := strings.ToUpper(rec.at(l.serial))
		s := bySerial[key]
		if s == nil {
			s = &server{serial: rec.at(l.serial), line: rec.line, values: map[string]string{}}
			bySerial[key] = s
			servers = append(servers, s)
		}
		if earlier := s.values[column]; earlier != "" && earlier != value {
			return fmt.Errorf("line %d: an earlier row has a different %s for this serial number; "+
				"if the chassis has several nodes, give each its own serial number", rec.line, column)
		}
		s.values[column] = value
		if column == partPassword {
			s.line = rec.line
		}
	}
	r.meet(partPassword) // so that a list without passwords is not said to lack the column
	for _, s := range servers {
		r.add(s.line, []cell{{partSerial, s.serial}, {partMAC, s.values[partMAC]}, {partPassword, s.values[partPassword]}})
	}
	return nil
}

// readPart returns no value for the parts that do not concern the BMC.
func (r *reader) readPart(rec record, l partsLayout) (column, value string, err error) {
	column = partColumns[plainName(rec.at(l.item))]
	value = rec.at(l.value)
	switch {
	case rec.problem != "":
		return "", "", errors.New(rec.problem)
	case column == "":
		return "", "", nil
	case r.Format == "csv" && len(rec.cells) != len(l.header.cells):
		return "", "", fmt.Errorf("the row has %d cells for %d columns; quote any value that contains the separator", len(rec.cells), len(l.header.cells))
	case value == "" || isPlaceholder(value):
		return "", "", nil
	case rec.at(l.serial) == "":
		return "", "", errors.New("the row has no serial number; fill in SERIALNUM on every row")
	case column == partPassword:
		value, err = r.passwordIn(rec, l.header, l.value, partPassword)
		return column, value, err
	}
	value, err = parseMAC(strings.Trim(value, `'="`)) // without a spreadsheet's marks for text
	if err != nil {
		return "", "", errors.New(Unquoted("macs"))
	}
	return column, value, nil
}
