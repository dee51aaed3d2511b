package hostlist

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// maxTitle is how many rows are searched for the header.
const maxTitle = 50

var errNoTable = errors.New("found neither a header nor a MAC address in the list; begin it with a line such as: name,mac,ip")

// record is a row of a CSV file or a sheet that is not empty.
type record struct {
	line    int
	cells   []string
	comment bool
	problem string // of the cell after the last

	separator string           // empty in a sheet
	originals map[int]original // of the cells that were not typed as they are read, for passwords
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
	total    = regexp.MustCompile(`(?i)^((grand |sub)?total|summe|gesamt)(:|\s|$)`)
	sentence = regexp.MustCompile(`^\pL+:? [^,;|]*$`)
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
	header record   // its line is 0 if there is none
	sample []record // rows with a MAC
	score  int      // to choose among separators; 0 if this is no table of hosts

	passwordAt []int // the columns that a row above the hosts calls passwords, even if it is no header
}

func (r *reader) layoutOf(records iter.Seq[record]) (l layout) {
	best, seen, inData := 0, 0, false
	for rec := range records {
		if rec.hasMAC() {
			l.sample = append(l.sample, rec)
			l.score += min(rec.filled(), 2)
			// Twelve digits in a title can be an order number.
			inData = inData || !slices.ContainsFunc(rec.cells, isTwelveDigits)
		} else if known := r.asHeader(rec); !inData && known > 0 {
			if known > best || known == best && rec.filled() > l.header.filled() || known > 1 && l.header.comment && !rec.comment {
				best, l.header = known, rec
			}
		}
		if !inData {
			l.notePasswordColumns(rec)
		}
		if seen++; seen >= maxTitle && !rec.comment || seen == 10*maxTitle {
			break
		}
	}
	l.score += best * best
	return l
}

func isTwelveDigits(s string) bool { return len(s) == 12 && digits.MatchString(s) }

// readTable reads the rows below the header. If exact is set, each needs as many cells as it has.
func (r *reader) readTable(records iter.Seq[record], l layout, exact bool) {
	names := l.header.cells
	if names == nil {
		names = r.guessColumns(l)
	}
	// Where a separator is missing or unquoted, a password would slide into another column.
	hasSecrets := slices.ContainsFunc(names, func(name string) bool { return columnNamed(name).isSecret() || r.meaning(name).isSecret() })
	exact = exact || (hasSecrets && r.Format == "csv")
	// The column may be empty just because its cells have slipped.
	r.HasPasswords = slices.ContainsFunc(names, namesPassword) || (l.header.line == 0 && len(l.passwordAt) > 0)
	r.adoptBarePassword(names)
	for _, name := range names {
		if name != "" {
			r.meet(name)
		}
	}
	nameOf := func(i int) string {
		if i < len(names) && names[i] != "" {
			return fmt.Sprintf("%.80s", names[i])
		}
		return strconv.Itoa(i + 1)
	}
	otherHeader := 0 // the line from which the columns are others
	for rec := range records {
		if slices.Equal(rec.cells, names) {
			otherHeader = 0
		} else if rec.line > l.header.line && l.header.line > 0 && r.movesPasswords(rec, names) {
			otherHeader = rec.line
		}
		extra := record{cells: rec.cells[min(len(names), len(rec.cells)):]}
		switch {
		case !r.spend(0):
			return
		case rec.comment && rec.line > l.header.line && len(rec.cells) > 1 && columnNamed(names[0]).field == "bmc_password":
			r.warn("line %d was taken for a comment; if that is how its password begins, make another column the first", rec.line)
		case rec.comment, rec.line <= l.header.line, slices.Equal(rec.cells, names):
		case otherHeader > 0:
			r.refuse(rec.line, "", "the header on line %d has other columns, so a password could land in the wrong one; import that part by itself", otherHeader)
		case rec.problem != "":
			r.refuse(rec.line, nameOf(len(rec.cells)), "%s", rec.problem)
		case l.header.line == 0 && rec.line < l.sample[0].line && rec.filled() == 1 && !slices.ContainsFunc(splitList(rec.cells[0]), meansMAC):
			r.warn("line %d was taken for a title", rec.line)
		case len(names) > 1 && rec.isRemark():
			r.warn("line %d was taken for a total or a remark, not a host", rec.line)
		case r.Format == "csv" && extra.filled() > 0, exact && len(extra.cells) > 0:
			r.refuse(rec.line, nameOf(len(names)), "the row has %d cells for %d columns; put quotation marks around a value that contains the separator", len(rec.cells), len(names))
		case exact && len(rec.cells) < len(names):
			r.refuse(rec.line, nameOf(len(rec.cells)), "the row fills only %d of %d columns; write - for an empty cell", len(rec.cells), len(names))
		case r.HasPasswords && extra.filled() > 0:
			r.refuse(rec.line, nameOf(len(names)), "the row goes on after the last column, so a password may have slipped; move its cells back, or name the column")
		case r.HasPasswords && rec.swallowedCell() >= 0:
			r.refuse(rec.line, nameOf(rec.swallowedCell()), `a quotation mark is closed only in a later row; close it, and write "" for one inside`)
		default:
			r.addRecord(rec, l.header, names)
		}
	}
}

// offerColumns refuses a table whose header is not understood, and notes its columns for a mapping. Of the
// ways to read the file, it takes the one with the widest two rows in a row.
func (r *reader) offerColumns(tables []iter.Seq[record]) error {
	var header, below record
	width := 0
	for _, records := range tables {
		var above record
		seen := 0
		for rec := range records {
			if rec.comment {
				continue
			}
			isAligned := strings.HasPrefix(rec.separator, " ")
			if n := min(above.filled(), len(rec.cells)); n > width && (!isAligned || width < 2 && len(above.cells) == len(rec.cells)) {
				header, below, width = above, rec, n
			}
			above = rec
			if seen++; seen == maxTitle {
				break
			}
		}
	}
	if width == 0 {
		return errNoTable
	}
	r.HasPasswords = slices.ContainsFunc(header.cells, namesPassword)
	for i, name := range header.cells {
		if name != "" {
			r.meet(name)
		}
		if i < len(below.cells) {
			r.noteExample(cell{name, below.cells[i]}, len(below.cells) == len(header.cells))
		}
	}
	return fmt.Errorf("no column is known as a name, a MAC or a serial; say which of %s is one, as in --column COLUMN=serial, or begin the list with a line such as: name,mac,ip", quoteAll(r.names))
}

// addRecord makes a row of the cells that have a name.
func (r *reader) addRecord(rec, header record, names []string) {
	var cells []cell
	for i, value := range rec.cells {
		if i >= len(names) || names[i] == "" {
			if value != "" && r.spend(0) {
				r.warn("column %d was left out because it has no name", i+1)
			}
			continue
		}
		if value != "" && r.column(names[i]).field == "bmc_password" {
			password, err := r.passwordIn(rec, header, i)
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

var (
	ipv4     = regexp.MustCompile(`^\d{1,3}(\.\d{1,3}){3}(/\d+)?$`)
	hostName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9.-]*$`)
	pairs    = regexp.MustCompile(`^[a-z][a-z0-9._-]*=[^=]`)
)

// guessColumns names the first column of each kind. Later ones could be a BMC's, or a password.
func (r *reader) guessColumns(l layout) []string {
	sample := l.sample
	width := len(slices.MaxFunc(sample, func(a, b record) int { return len(a.cells) - len(b.cells) }).cells)
	names := make([]string, width)
	var told []string
	for i := range names {
		if slices.Contains(l.passwordAt, i) {
			continue
		}
		votes, filled := map[string]int{}, 0
		for _, rec := range sample {
			if i < len(rec.cells) && rec.cells[i] != "" {
				votes[kindOf(rec.cells[i])]++
				filled++
			}
		}
		for kind, n := range votes {
			if kind != "" && 2*n > filled && !slices.Contains(names, kind) {
				names[i], told = kind, append(told, fmt.Sprintf("column %d as %s", i+1, kind))
			}
		}
	}
	r.warn("the list has no header and was read with %s; add a header if that is wrong", strings.Join(told, ", "))
	return names
}

func kindOf(value string) string {
	switch {
	case isMACs(value):
		return "mac"
	case strings.HasPrefix(value, "255."):
		return "netmask"
	case ipv4.MatchString(value):
		return "ip"
	case pairs.MatchString(value):
		return "labels"
	case hostName.MatchString(value):
		return "name"
	}
	return ""
}
