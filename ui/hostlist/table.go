package hostlist

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

// maxTitle is how many rows are searched for the header.
const maxTitle = 50

var errNoTable = errors.New("no header or MAC address found in the list; add a header such as: name,mac,ip")

// record is a row of a CSV file or a sheet that is not empty.
type record struct {
	line    int
	cells   []string
	comment bool
	problem string // of the cell after the last

	separator string           // empty in a sheet
	originals map[int]original // of the cells that were not typed as they are read, for passwords

	mergedUpTo map[int]int // in a sheet, from the first column of a merged cell to the one after its last
}

// at is empty for a column that the row does not have.
func (rec record) at(i int) string {
	if i < 0 || i >= len(rec.cells) {
		return ""
	}
	return rec.cells[i]
}

func (rec record) holdsAddress() bool {
	return rec.hasMAC() || slices.ContainsFunc(rec.cells, ipv4.MatchString)
}

func (rec *record) keepOriginal(i int, o original) {
	if rec.originals == nil {
		rec.originals = map[int]original{}
	}
	rec.originals[i] = o
}

// padded counts the cells with spaces around them.
func (rec record) padded() (n int) {
	for _, o := range rec.originals {
		if o.isPadded {
			n++
		}
	}
	return n
}

func (rec record) filled() (n int) {
	for _, c := range rec.cells {
		if c != "" {
			n++
		}
	}
	return n
}

func (rec record) hasMAC() bool { return !rec.comment && slices.ContainsFunc(rec.cells, isMACs) }

var (
	total    = lazyregexp.New(`(?i)^((grand |sub)?total|summe|gesamt)(:|\s|$)`)
	sentence = lazyregexp.New(`^\pL+:? [^,;|]*$`)
)

// isRemark recognises a total, a subheading or a footer, which could otherwise pass for a serial.
func (rec record) isRemark() bool {
	first := cmp.Or(rec.cells...)
	return (total.MatchString(first) || rec.filled() == 1 && sentence.MatchString(first)) &&
		!rec.hasMAC() && !slices.ContainsFunc(splitList(first), meansMAC)
}

func isMACs(s string) bool {
	if len(s) < 11 || len(s) > 200 {
		return false
	}
	return !slices.ContainsFunc(splitMACs(s), func(s string) bool { return !meansMAC(s) })
}

func meansMAC(s string) bool {
	return len(s) <= 20 && !ipv4.MatchString(s) && (sixGroups.MatchString(s) || wire.MeansMAC(s))
}

// asHeader counts the known columns. It is 0 for what cannot be a header.
func (r *reader) asHeader(rec record) (known int) {
	identifies := false
	for _, name := range rec.cells {
		if c := r.meaning(name[:min(len(name), 200)]); c.field != "" && c.field != "secret" {
			known++
			identifies = identifies || c.identifies()
		}
	}
	if !identifies || rec.comment && (known < 2 || 2*known <= rec.filled()) {
		return 0
	}
	return known
}

// layout is what the first rows tell about a table.
type layout struct {
	header  record // its line is 0 if there is none
	isGuess bool   // none of the header's names says which host a row means
	// The row above the header may hold headings. If it is the header that holds them, the names are below.
	above, below record
	first        record   // of the hosts
	sample       []record // rows with a MAC
	score        int      // to choose among separators; 0 if this is no table of hosts

	passwordAt []int // the columns that a row above the hosts calls passwords, even if it is no header
}

func (r *reader) layoutOf(records iter.Seq[record]) (l layout) {
	best, seen, inData := 0, 0, false
	var previous record
	for rec := range records {
		if l.header.line > 0 && l.first.line == 0 && !rec.comment {
			if l.below.line == 0 && r.isLowerHeader(l.header, rec) {
				l.below = rec
			} else {
				l.first = rec
			}
		}
		if rec.hasMAC() {
			if l.header.line == 0 && len(l.sample) == 0 && isUnknownHeader(previous, rec) {
				l.header, l.first, l.isGuess = previous, rec, true
			}
			l.sample = append(l.sample, rec)
			l.score += min(rec.filled(), 2)
			// Twelve digits in a title can be an order number.
			inData = inData || !slices.ContainsFunc(rec.cells, isTwelveDigits)
		} else if known := r.asHeader(rec); !inData && known > 0 && rec.line != l.below.line {
			if known > best || known == best && rec.filled() > l.header.filled() || known > 1 && l.header.comment && !rec.comment {
				best, l.header, l.isGuess = known, rec, false
				l.above, l.below, l.first = previous, record{}, record{}
			}
		}
		if !inData {
			l.notePasswordColumns(rec)
		}
		if !rec.comment {
			previous = rec
		}
		if seen++; seen >= maxTitle && !rec.comment || seen == 10*maxTitle {
			break
		}
	}
	l.score += best * best
	return l
}

func isTwelveDigits(s string) bool { return len(s) == 12 && digits.MatchString(s) }

// columnsOf names the columns of a table, and refuses one in which it is not clear what the hosts are.
func (r *reader) columnsOf(l layout, tables []span) (names []string, err error) {
	if l.header.line == 0 {
		r.hasNoHeader = true
		names, err = r.numberColumns(l)
	} else {
		names, err = r.nameColumns(l, tables)
		r.assumeFromNeighbours(names)
		first := make([]cell, len(names))
		for i, name := range names {
			first[i] = cell{name, l.first.at(i)}
		}
		maps.Copy(r.assumed, r.findNICColumns(first))
	}
	if err == nil && len(l.sample) > 0 && (l.header.line == 0 || l.isGuess) {
		err = r.guessColumns(l, names)
	}
	// The column may be empty just because its cells have slipped.
	holdsPasswords := func(name string) bool { return namesPassword(name) || r.meaning(name).field == "bmc_password" }
	r.HasPasswords = slices.ContainsFunc(names, holdsPasswords) || (l.header.line == 0 && len(l.passwordAt) > 0)
	r.adoptBarePassword(names)
	for _, name := range names {
		if name != "" {
			r.meet(name)
		}
	}
	if err == nil && !slices.ContainsFunc(names, func(name string) bool { return r.meaning(name).identifies() }) {
		err = r.noIdentity()
	}
	if err != nil {
		r.noteExamples(l, names)
	} else if l.isGuess && len(l.sample) == 0 {
		r.warn("line %d was treated as the header; if it is a host, add a header above it", l.header.line)
	}
	return names, err
}

func (r *reader) noIdentity() error {
	return &needsMapping{
		reason: "no column was recognized as a name, MAC address or serial number",
		advice: fmt.Sprintf("map one of %s, as in --column COLUMN=serial, or use column names such as: name,mac,ip", quoteAll(r.names)),
	}
}

// noteExamples takes them from the first row of a table that is refused.
func (r *reader) noteExamples(l layout, names []string) {
	first := l.first
	if l.header.line == 0 {
		first = l.sample[0]
	}
	for i, name := range names {
		r.noteExample(cell{name, first.at(i)}, first.filled() == len(names))
	}
}

// readTable reads the rows below the header. If exact is set, each needs as many cells as it has.
func (r *reader) readTable(records iter.Seq[record], l layout, exact bool) error {
	if parts, found := partsHeader(records); found && r.isDelivery {
		return r.readParts(records, parts)
	}
	// Its disk and address columns say what was detected, and would become the machines' settings.
	if slices.Contains(l.header.cells, "usable-memory-mib") && slices.Contains(l.header.cells, "disk") {
		return errors.New("this is a hardware report, which cannot be imported; to edit machines in a spreadsheet, use lpmos machine export")
	}
	tables := r.tablesOf(l)
	names, err := r.columnsOf(l, tables)
	if err != nil {
		return err
	}
	if len(tables) > 1 {
		r.warn("the list was treated as %d side-by-side tables, with several hosts per line", len(tables))
	}
	// Where a separator is missing or unquoted, a password would slide into another column.
	hasSecrets := slices.ContainsFunc(names, func(name string) bool { return columnNamed(name).isSecret() || r.meaning(name).isSecret() })
	exact = exact || (hasSecrets && r.Format == "csv")
	nameOf := func(i int) string {
		if i < len(names) && names[i] != "" {
			return fmt.Sprintf("%.80s", names[i])
		}
		return strconv.Itoa(i + 1)
	}
	otherHeader := 0 // the line from which the columns are others
	for rec := range records {
		isHeader := l.header.line > 0 && (rec.line <= l.header.line || l.repeats(rec))
		if isHeader {
			otherHeader = 0
		} else if l.header.line > 0 && r.isOtherHeader(rec, l.header.cells) {
			isHeader, otherHeader = sameMeaning(rec.cells, l.header.cells), 0
			if !isHeader {
				otherHeader = rec.line
			}
		}
		extra := record{cells: rec.cells[min(len(names), len(rec.cells)):]}
		switch {
		case !r.spend(0):
			return nil
		case rec.comment && rec.line > l.header.line && len(rec.cells) > 1 && r.meaning(names[0]).field == "bmc_password":
			r.warn("line %d was skipped as a comment; if its password starts with a comment character, put a different column first", rec.line)
		case isHeader:
		case rec.comment:
			r.skipComment(rec, names)
		case otherHeader > 0:
			r.refuse(rec.line, "", "the header on line %d has different columns, so values could end up in the wrong fields; import that section separately", otherHeader)
		case rec.problem != "":
			r.refuse(rec.line, nameOf(len(rec.cells)), "%s", rec.problem)
		case l.header.line == 0 && rec.line < l.sample[0].line && rec.filled() == 1 && !slices.ContainsFunc(splitList(rec.cells[0]), meansMAC):
			r.warn("line %d was skipped because it looks like a title", rec.line)
		case len(names) > 1 && rec.isRemark():
			r.warn("line %d was skipped because it looks like a total or a note", rec.line)
		case r.Format == "csv" && extra.filled() > 0, exact && len(extra.cells) > 0:
			r.refuse(rec.line, nameOf(len(names)), "the row has %d cells for %d columns; quote any value that contains the separator", len(rec.cells), len(names))
		case exact && len(rec.cells) < len(names):
			r.refuse(rec.line, nameOf(len(rec.cells)), "the row has only %d of %d columns; use - for an empty cell", len(rec.cells), len(names))
		case r.HasPasswords && extra.filled() > 0:
			r.refuse(rec.line, nameOf(len(names)), "the row extends past the last column, so a password may be in the wrong cell; realign the cells, or add a column header")
		case r.HasPasswords && rec.swallowedCell() >= 0:
			r.refuse(rec.line, nameOf(rec.swallowedCell()), `a quote is not closed until a later row; close it, and use "" for a literal quote`)
		default:
			if rec.quotesAnotherRow() {
				r.warn("line %d has a quoted cell whose later lines look like hosts; if they are, close the quote", rec.line)
			}
			r.addRecords(rec, l.header, names, tables)
		}
	}
	return nil
}

// quotesAnotherRow finds a quote that a later row may have closed by accident, as with 19".
func (rec record) quotesAnotherRow() bool {
	return rec.separator != "" && slices.ContainsFunc(rec.cells, func(c string) bool {
		_, later, _ := strings.Cut(c, "\n")
		isRow := strings.Contains(later, rec.separator) && !isMACs(later)
		return isRow && slices.ContainsFunc(strings.Split(strings.ReplaceAll(later, "\n", rec.separator), rec.separator), isMACs)
	})
}

// numberSign starts a ticket or asset number, such as #1001.
var numberSign = lazyregexp.New(`^#\d{1,10}$`)

// skipComment names a comment that could also be a host.
func (r *reader) skipComment(rec record, names []string) {
	uncommented := strings.TrimLeft(rec.at(0), "#/ ")
	hasMAC := isMACs(uncommented) || slices.ContainsFunc(rec.cells, isMACs)
	fillsColumns := len(names) > 1 && len(rec.cells) == len(names) && rec.filled() > 1 && rec.separator != " "
	isProse := strings.HasPrefix(rec.at(0), "# ") || strings.HasPrefix(rec.at(0), "// ")
	switch {
	case numberSign.MatchString(rec.at(0)) && (hasMAC || fillsColumns):
		r.refuse(rec.line, "", "the row starts with #, so it could be a host or a comment; put its first cell in quotes, or add a space after the #")
	case hasMAC, fillsColumns && !isProse:
		r.warn("line %d was skipped as a comment; to import it, remove the comment mark at its start", rec.line)
	}
}

// repeats reports whether a row is one of the header's once more, as on each printed page.
func (l layout) repeats(rec record) bool {
	return slices.Equal(rec.cells, l.header.cells) || slices.Equal(rec.cells, l.below.cells) ||
		l.above.filled() > 1 && slices.Equal(rec.cells, l.above.cells)
}

// isOtherHeader recognises the header of a second list, as when files are joined.
func (r *reader) isOtherHeader(rec record, names []string) bool {
	identifies := func(name string) bool { return len(name) < 40 && knownColumns[plainName(name)].identifies() }
	if rec.comment || !slices.ContainsFunc(rec.cells, identifies) || rec.holdsAddress() {
		return false
	}
	// A host may be called "server" and have the role "node".
	isNoValue := func(name string) bool {
		return slices.Contains([]string{"macs", "serial", "address", "bmc"}, columnNamed(name).field)
	}
	isClear := slices.ContainsFunc(rec.cells, isNoValue) || slices.ContainsFunc(names, namesPassword)
	return isClear && r.asHeader(rec) > 1 || slices.ContainsFunc(rec.cells, namesPassword)
}

func sameMeaning(a, b []string) bool {
	return slices.EqualFunc(a, b, func(a, b string) bool {
		one, other := columnNamed(a), columnNamed(b)
		return one.field == other.field && one.label == other.label
	})
}

// addRecords makes a row for each of the tables that a line runs through.
func (r *reader) addRecords(rec, header record, names []string, tables []span) {
	for i, value := range rec.cells {
		if value != "" && (i >= len(names) || names[i] == "") && r.spend(0) {
			r.warn("column %d was skipped because it has no name", i+1)
		}
	}
	for _, t := range tables {
		part := record{cells: rec.cells[min(t.from, len(rec.cells)):min(t.to, len(rec.cells))]}
		if part.filled() > 0 {
			r.addRecord(rec, header, names, t)
		}
	}
}

// addRecord makes a row of the cells that have a name.
func (r *reader) addRecord(rec, header record, names []string, t span) {
	var cells []cell
	for i, value := range rec.cells {
		if i < t.from || i >= min(t.to, len(names)) || names[i] == "" {
			continue
		}
		if rec.originals[i].hasUnknownFormat && r.column(names[i]).field != "" {
			r.refuse(rec.line, fmt.Sprintf("%.80s", names[i]), "the cell's number format is not supported; %s", asText)
			return
		}
		if value != "" && r.column(names[i]).field == "bmc_password" {
			password, err := r.passwordIn(rec, header, i, names[i])
			if err != nil {
				r.refuse(rec.line, fmt.Sprintf("%.80s", names[i]), "%v", err)
				return
			}
			value = password
		}
		cells = append(cells, cell{names[i], value})
	}
	r.add(rec.line, cells)
}
