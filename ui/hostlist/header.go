package hostlist

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// A header may have a row of headings above it, may repeat a name, and may be that of several tables side by
// side. Here each column gets a name of its own, and its meaning if the name alone would mislead.

var (
	bmcHeading  = lazyregexp.New(`^(dell|hpe?|lenovo)?((` + bmcKinds + `|outofband)\d*)+(network|lan|port|interface|nic|card|settings|access|login|credentials|management|mgmt|info|details)*$`)
	hostHeading = lazyregexp.New(`^(host|server|os|system|node|machine|pxe|boot|primary)(os|network|lan|port|interface|nic)?$`)
	cardHeading = lazyregexp.New(`^(embedded|onboard|integrated|nic|lom|lan|ethernet|eth|eno|port|\d)+$`)
)

// namesBMC also takes a heading such as "iDRAC (VLAN 9)", but not a sentence that mentions one.
func namesBMC(heading string) bool {
	words := strings.Fields(strings.ToLower(heading))
	return bmcHeading.MatchString(plainName(heading)) || len(words) <= 5 && slices.ContainsFunc(words[:min(len(words), 2)], bmcCard.MatchString)
}

// span is the columns of one table, from the first up to the one after the last.
type span struct{ from, to int }

// tablesOf finds tables side by side: empty columns part them, and each says in the same way which host it means.
func (r *reader) tablesOf(l layout) []span {
	names := l.header.cells
	whole := []span{{0, maxColumns}}
	if l.below.line > 0 {
		return whole
	}
	var tables []span
	var firstIDs []string
	for from := 0; from < len(names); from++ {
		to := from
		var ids []string
		for ; to < len(names) && names[to] != ""; to++ {
			heading := l.above.at(to)
			if equipmentKey.MatchString(plainName(heading)) || namesBMC(heading) && to == from {
				return whole
			}
			if c := r.meaning(names[to]); c.identifies() {
				ids = append(ids, c.field)
			}
		}
		if to == from {
			continue
		}
		slices.Sort(ids)
		ids = slices.Compact(ids)
		if len(tables) == 0 {
			firstIDs = ids
		}
		if !slices.Equal(ids, firstIDs) || !slices.Contains(ids, "name") && !slices.Contains(ids, "serial") {
			return whole
		}
		tables, from = append(tables, span{from, to}), to
	}
	if len(tables) < 2 {
		return whole
	}
	return tables
}

// headed is a column with the heading above it.
type headed struct {
	name, heading string
	column
	isQualified bool // the heading is part of its name
}

// nameColumns returns the names of a table's columns, and notes what they mean.
func (r *reader) nameColumns(l layout, tables []span) ([]string, error) {
	names := make([]string, max(len(l.header.cells), len(l.below.cells)))
	var unclear error
	for _, t := range tables {
		columns := r.headedColumns(l, span{t.from, min(t.to, len(names))})
		r.resolveRepeats(columns)
		count := map[string]int{}
		for i := range columns {
			c := &columns[i]
			if c.isQualified {
				c.name = strings.TrimSpace(c.heading + " " + c.name)
			}
			count[mappingKey(c.name)]++
		}
		for i, c := range columns {
			at := t.from + i
			names[at] = c.name
			if c.name != "" && count[mappingKey(c.name)] > 1 {
				names[at] = fmt.Sprintf("%s (%d)", c.name, at+1)
			}
			if names[at] != l.header.at(at) {
				r.assumed[names[at]] = c.column
			}
			if err := r.mapByNumber(names, at); err != nil {
				return nil, err
			}
		}
		unclear = cmp.Or(unclear, r.checkRepeats(columns, names[t.from:], append([]record{l.first}, l.sample...), t.from))
	}
	return names, unclear
}

var columnNumber = lazyregexp.New(` \(\d+\)$`)

// withoutNumber is a repeated name as the header has it.
func withoutNumber(name string) string { return columnNumber.ReplaceAllString(name, "") }

// headedColumns gives each column its heading. A heading stands above the first of its columns.
func (r *reader) headedColumns(l layout, t span) []headed {
	above, header := l.above, l.header
	if l.below.line > 0 {
		above, header = l.header, l.below
	}
	hasRepeats := repeatsName(header.cells)
	// A single cell above the first column is a title, unless the names need it.
	isTitle := above.filled() == 1 && cmp.Or(above.cells...) == above.at(slices.IndexFunc(header.cells, isFilled)) && !hasRepeats
	// So is a line such as "BMC network; 10.9.0.0/24".
	isTitle = isTitle || l.below.line == 0 && (above.holdsAddress() || slices.ContainsFunc(above.cells, namesLogin))
	isTitle = isTitle || l.below.line == 0 && !hasRepeats && statesFact(above)
	var columns []headed
	var heading string
	var inGroup []string
	end := 0
	for i := t.from; i < t.to; i++ {
		name := header.at(i)
		if above.at(i) != "" && !isTitle {
			heading, inGroup, end = above.at(i), nil, cmp.Or(above.mergedUpTo[i], maxColumns)
		} else if i >= end || name == "" || slices.Contains(inGroup, mappingKey(name)) && end == maxColumns {
			heading = ""
		}
		inGroup = append(inGroup, mappingKey(name))
		c := headed{name: name, heading: heading, column: columnNamed(name)}
		switch upper := columnNamed(heading); {
		case name == heading:
			c.heading = ""
		case name == "":
			if l.below.line > 0 || upper.field != "" && l.first.at(i) != "" && !slices.Contains(header.cells, heading) && hasGroups(above) {
				c = headed{name: heading, column: upper}
			}
		case c.field == "name" && above.at(i) == "" && end == maxColumns && !repeats(header.cells, name):
			heading, c.heading = "", "" // the only name is the host's
		case namesBMC(heading):
			c.column, c.isQualified = asBMCs(name, heading)
			if !c.isQualified && end == maxColumns {
				heading, c.heading = "", ""
			}
		case bmcHeading.MatchString(plainName(name)) && (upper.field == "macs" || upper.field == "address") && l.below.line > 0:
			c.column, c.isQualified = asBMCs(heading, name)
		case l.below.line > 0 && upper.field != "" && !hostHeading.MatchString(plainName(heading)) && (c.field == "" || hostHeading.MatchString(plainName(name))):
			c.column, c.isQualified = upper, true // "MAC" above "Host" and "NIC2"
		case equipmentKey.MatchString(plainName(heading)) && (c.identifies() || c.field == "address") && hasRepeats:
			c.column, c.isQualified = column{label: labelKey(heading + " " + name)}, true
		}
		columns = append(columns, c)
	}
	return columns
}

// statesFact recognises a line such as "Firmware:; iDRAC 7".
func statesFact(above record) bool {
	at := slices.IndexFunc(above.cells, isFilled)
	if above.filled() != 2 || above.at(at+1) == "" {
		return false
	}
	return strings.HasSuffix(above.at(at), ":") && !strings.HasSuffix(above.at(at+1), ":")
}

func namesLogin(cell string) bool {
	return namesPassword(cell) || columnNamed(cell).field == "bmc_user"
}

// hasGroups tells a row of headings from a title.
func hasGroups(above record) bool {
	return slices.ContainsFunc(above.cells, namesBMC)
}

func isFilled(cell string) bool { return cell != "" }

func repeats(names []string, name string) bool {
	count := 0
	for _, other := range names {
		if strings.EqualFold(other, name) {
			count++
		}
	}
	return count > 1
}

func repeatsName(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return name != "" && repeats(names, name) })
}

// asBMCs is the meaning of a column under a BMC's heading. It is false for one that says nothing about a BMC.
func asBMCs(name, heading string) (column, bool) {
	c, joined := columnNamed(name), columnNamed("bmc "+name)
	switch {
	case strings.HasPrefix(joined.field, "bmc") && c.field != "name":
		return joined, true
	case c.field == "address":
		return column{field: "bmc"}, true
	case slices.Contains([]string{"macs", "netmask", "gateway", "dns", "name"}, c.field):
		return column{label: labelKey(heading + " " + name)}, true
	}
	return c, false
}

// resolveRepeats lets the headings choose among columns of one name.
func (r *reader) resolveRepeats(columns []headed) {
	count, ofHost := map[string]int{}, map[string]int{}
	for _, c := range columns {
		count[mappingKey(c.name)]++
		if hostHeading.MatchString(plainName(c.heading)) {
			ofHost[mappingKey(c.name)]++
		}
	}
	for i := range columns {
		c := &columns[i]
		key, heading := mappingKey(c.name), plainName(c.heading)
		if c.isQualified || c.name == "" || count[key] == 1 {
			continue
		}
		c.isQualified = c.heading != ""
		switch {
		case ofHost[key] != 1, heading == "", hostHeading.MatchString(heading), c.field == "", c.isSecret(), c.field == "note":
		case c.field == "macs" && cardHeading.MatchString(heading):
			c.rank++
		default:
			c.column = column{label: labelKey(c.heading + " " + c.name)}
		}
	}
}

// checkRepeats refuses columns of one name if it matters which of them is the host's. That is so unless they
// agree in the first rows, or only one is filled there; a later row that differs gets a warning.
func (r *reader) checkRepeats(columns []headed, names []string, rows []record, from int) error {
	var unclear, keys []string
	groups := map[string][]int{}
	for i, c := range columns {
		meant := r.meaning(names[i])
		if !meant.isMapped && (meant.identifies() || meant.field == "address" || meant.field == "bmc") {
			key := meant.field + " " + strings.TrimSuffix(mappingKey(strings.TrimPrefix(c.name, c.heading)), "address")
			if groups[key] == nil {
				keys = append(keys, key)
			}
			groups[key] = append(groups[key], i)
		}
	}
	for _, key := range keys {
		group := groups[key]
		var repeated, filled []string
		agree := true
		areCards, hasHeadings := true, false
		for _, i := range group {
			heading := plainName(columns[i].heading)
			repeated = append(repeated, names[i])
			if slices.ContainsFunc(rows, func(row record) bool { return row.at(from+i) != "" }) {
				filled = append(filled, names[i])
			}
			agree = agree && !slices.ContainsFunc(rows, func(row record) bool { return row.at(from+i) != row.at(from+group[0]) })
			hasHeadings = hasHeadings || heading != ""
			areCards = areCards && (heading == "" || cardHeading.MatchString(heading) || hostHeading.MatchString(heading))
		}
		isMAC := r.meaning(repeated[0]).field == "macs"
		isAdjacent := group[len(group)-1]-group[0] == len(group)-1
		switch {
		case len(group) == 1, agree, isMAC && areCards && hasHeadings:
		case len(filled) == 1:
			r.warn("only one of the columns %s has values, so it was used for the host; check that it does not describe the BMC", quoteAll(repeated))
		case isMAC && areCards && isAdjacent:
			r.warn("columns %s were treated as NICs of the same machine; if one belongs to the BMC, skip it with --column %d=%s", quoteAll(repeated), from+group[len(group)-1]+1, Nothing)
		default:
			unclear = append(unclear, repeated...)
		}
	}
	if len(unclear) == 0 {
		return nil
	}
	slices.SortFunc(unclear, func(a, b string) int { return slices.Index(names, a) - slices.Index(names, b) })
	return &needsMapping{
		reason: fmt.Sprintf("the header has duplicate names, so it is unclear which of %s describe the host", quoteAll(unclear)),
		advice: fmt.Sprintf("rename the other columns, or map them by number, for example --column %d=%s to skip one",
			from+slices.Index(names, unclear[len(unclear)-1])+1, Nothing),
	}
}

// mapByNumber applies a rule such as 4=mac. It gives a name to a column that has none.
func (r *reader) mapByNumber(names []string, at int) error {
	number := strconv.Itoa(at + 1)
	rule := r.rules[number]
	if rule == nil || slices.Contains(names, number) {
		return nil
	}
	names[at] = cmp.Or(names[at], number)
	r.rules[mappingKey(names[at])] = rule
	return checkSecret(names[at], rule.ours)
}

// assumeFromNeighbours reads the names that are too vague by themselves, where the header shows what they mean.
func (r *reader) assumeFromNeighbours(names []string) {
	byName, hasField := map[string]string{}, map[string]bool{}
	for _, name := range names {
		byName[plainName(name)] = name
		hasField[cmp.Or(r.assumed[name].field, columnNamed(name).field)] = true
	}
	switch {
	case hasField["macs"]:
	case byName["clientid"] != "" && byName["scopeid"] != "": // Windows's DHCP server
		r.assumed[byName["clientid"]] = column{field: "macs"}
	case byName["adminmac"] != "" && hasField["bmc"]: // so "admin" is not the BMC's network
		r.assumed[byName["adminmac"]] = column{field: "macs"}
		if byName["adminip"] != "" && !hasField["address"] {
			r.assumed[byName["adminip"]] = column{field: "address"}
		}
	}
}

// isLowerHeader recognises the second row of a header whose first has more names that are known.
func (r *reader) isLowerHeader(header, rec record) bool {
	if rec.filled() < 2 || rec.holdsAddress() || slices.Equal(header.cells, rec.cells) {
		return false
	}
	namesPart, fillsGap := false, false
	for i, name := range rec.cells {
		field := columnNamed(name).field
		isPart := field == "macs" || field == "address" || bmcHeading.MatchString(plainName(name))
		namesPart = namesPart || isPart
		fillsGap = fillsGap || header.at(i) == "" && (isPart || hostHeading.MatchString(plainName(name)))
	}
	return namesPart && fillsGap
}

// widestHeader is the layout of a table in which nothing is known. Of the ways to read the file, it takes the
// one with the widest two rows in a row.
func widestHeader(tables []iter.Seq[record]) (table int, l layout) {
	width := 0
	for i, records := range tables {
		var above record
		seen := 0
		for rec := range records {
			if rec.comment {
				continue
			}
			n := min(above.filled(), len(rec.cells))
			isAligned := strings.HasPrefix(rec.separator, " ")
			if n > width && (!isAligned || width < 2 && len(above.cells) == len(rec.cells)) {
				table, l, width = i, layout{header: above, first: rec, isGuess: true}, n
			}
			above = rec
			seen++
			if seen == maxTitle {
				break
			}
		}
	}
	return table, l
}
