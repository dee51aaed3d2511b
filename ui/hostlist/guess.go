package hostlist

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var (
	ipv4     = lazyregexp.New(`^\d{1,3}(\.\d{1,3}){3}(/\d+)?$`)
	hostName = lazyregexp.New(`^[A-Za-z][A-Za-z0-9.-]*$`)
	pairs    = lazyregexp.New(`^[a-z][a-z0-9._-]*=[^=]`)
	userName = lazyregexp.New(`(?i)^(root|admin|administrator|userid)$`)
)

// numberColumns names the columns of a table without a header.
func (r *reader) numberColumns(l layout) ([]string, error) {
	width := len(slices.MaxFunc(l.sample, func(a, b record) int { return len(a.cells) - len(b.cells) }).cells)
	names := make([]string, width)
	for i := range names {
		names[i] = strconv.Itoa(i + 1)
		if rule := r.rules[names[i]]; rule != nil && slices.Contains(l.passwordAt, i) {
			if err := checkSecret("password", rule.ours); err != nil {
				return nil, err
			}
		}
	}
	return names, nil
}

// guessColumns goes by the values where no name is known. It takes the first column of each kind: later ones
// could be a BMC's, or a password.
func (r *reader) guessColumns(l layout, names []string) error {
	taken := map[string]bool{}
	for _, name := range names {
		taken[r.meaning(name).field] = true
	}
	isMapped := len(r.rules) > 0
	var told []string
	for i, name := range names {
		c := r.meaning(name)
		if c.field != "" || c.isMapped || name == "" || slices.Contains(l.passwordAt, i) || bmcCard.MatchString(strings.ToLower(name)) {
			continue
		}
		kind := kindOfColumn(l.sample, i)
		field := knownColumns[kind].field
		switch {
		case kind == "" || taken[field]:
		case kind == "name" && len(names) > 3 && !holdsNames(l.sample, i) && !isMapped:
			clear(r.assumed)
			return &needsMapping{
				reason: fmt.Sprintf("the list has no recognized header, and column %d appears to contain usernames, so the names and addresses may belong to BMCs", i+1),
				advice: "add a header such as name,mac,ip, or map the columns by number, as in --column 1=mac",
			}
		case kind == "name" && len(names) > 3 && !holdsNames(l.sample, i):
			taken["name"], taken["address"] = true, true // a password and a BMC's address may follow
		default:
			r.assumed[name], taken[field] = knownColumns[kind], true
			if r.hasNoHeader {
				r.guessed[name] = kind
			}
			told = append(told, fmt.Sprintf("column %d as %s", i+1, kind))
		}
	}
	switch {
	case len(told) == 0:
	case l.header.line > 0:
		r.warn("the header on line %d was not recognized, so the import uses %s; map the columns if this is incorrect", l.header.line, strings.Join(told, ", "))
	default:
		r.warn("the list has no header, so the import uses %s; add a header if this is incorrect", strings.Join(told, ", "))
	}
	return nil
}

// kindOfColumn is the kind of most of a column's values.
func kindOfColumn(sample []record, i int) string {
	votes, filled := map[string]int{}, 0
	for _, rec := range sample {
		if rec.at(i) != "" {
			votes[kindOf(rec.at(i))]++
			filled++
		}
	}
	for kind, n := range votes {
		if 2*n > filled {
			return kind
		}
	}
	return ""
}

// holdsNames is false for a column of users, or of one word throughout.
func holdsNames(sample []record, i int) bool {
	differs := slices.ContainsFunc(sample, func(rec record) bool { return rec.at(i) != sample[0].at(i) })
	isNoUser := func(rec record) bool { return !userName.MatchString(rec.at(i)) }
	return slices.ContainsFunc(sample, isNoUser) && (differs || len(sample) == 1)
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

var hexPair = lazyregexp.New(`\d\d|[[:xdigit:]]{2}[:-][[:xdigit:]]{2}[:-]`)

// isUnknownHeader tells a header from a first host whose MAC is mistyped or missing.
func isUnknownHeader(rec, below record) bool {
	at := slices.IndexFunc(below.cells, isMACs)
	name := rec.at(at)
	return !rec.comment && rec.problem == "" && rec.filled() > 1 && len(rec.cells) >= len(below.cells) && !rec.holdsAddress() &&
		name != "" && !isPlaceholder(name) && !sheetError.MatchString(name) && !hexPair.MatchString(name)
}
