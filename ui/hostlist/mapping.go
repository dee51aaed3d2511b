package hostlist

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Fields are what a column can be mapped to, besides "label:KEY" and Nothing.
var Fields = func() []string {
	all := []string{"name", "mac", "serial", "address", "netmask", "gateway", "dns", "disk", "preset", "labels", "note",
		"out_of_service", "bmc", "bmc_user", "bmc_password"}
	for _, f := range fleet.FurtherRecordFields() {
		all = append(all, f.Key)
	}
	return append(all, pairFields...)
}()

// pairFields hold keys with values, as labels do.
var pairFields = []string{"dhcp_options", "other_addresses"}

// Nothing is what a column is mapped to that is not to be read.
const Nothing = "-"

// Column is a column of a table, or the path of a key in a nested list, such as driver_info.ipmi_address.
type Column struct {
	Name    string // as a mapping can give it
	Field   string // one of Fields, or "label:KEY"; empty if the column was not read
	Example string // never a password
	Mapped  bool   // by Options.Columns
	Secret  bool   // it can only be mapped to bmc_password or Nothing
}

// ColumnsError refuses a list that another mapping could make readable.
type ColumnsError struct {
	error
	Columns []Column
	// Reason is the message without its advice to use --column; empty if it gives no such advice.
	Reason string
}

// needsMapping is a refusal whose advice names the flag --column.
type needsMapping struct{ reason, advice string }

func (e *needsMapping) Error() string { return e.reason + "; " + e.advice }

func columnsError(err error, columns []Column) *ColumnsError {
	refusal := &ColumnsError{error: err, Columns: columns}
	advised, ok := errors.AsType[*needsMapping](err)
	if ok {
		refusal.Reason = advised.reason
	}
	return refusal
}

// rule is one THEIRS=ours.
type rule struct {
	theirs string
	ours   column
	isUsed bool
}

// mappingKey lets case, spaces and punctuation differ, as in the names that are known.
func mappingKey(name string) string { return cmp.Or(plainName(name), trim(name)) }

func (r *reader) parseMapping(pairs []string) error {
	if len(pairs) > maxColumns {
		return fmt.Errorf("more than %d columns are mapped; map only the columns that are detected incorrectly", maxColumns)
	}
	for _, pair := range pairs {
		at := strings.LastIndex(pair, "=")
		if at < 0 || trim(pair[:at]) == "" {
			return fmt.Errorf("invalid column mapping %.80q; use COLUMN=FIELD, as in ADMIN_MAC=mac", pair)
		}
		theirs := trim(pair[:at])
		ours, err := fieldNamed(trim(pair[at+1:]), theirs)
		if err != nil {
			return err
		}
		if err := checkSecret(theirs, ours); err != nil {
			return err
		}
		key := mappingKey(theirs)
		if earlier := r.rules[key]; earlier != nil && earlier.ours.String() != ours.String() {
			return fmt.Errorf("column %.80q is mapped twice; remove one mapping", theirs)
		}
		r.rules[key] = &rule{theirs: theirs, ours: ours}
	}
	return nil
}

// fieldNamed reads the right side of a rule. Any name that a column could have for the field will do.
func fieldNamed(ours, theirs string) (column, error) {
	c := columnNamed(ours)
	switch {
	case ours == "" || ours == Nothing:
		return column{isMapped: true}, nil
	case strings.EqualFold(ours, "label"):
		c = column{field: "label", label: labelKey(theirs)}
	}
	if c.field == "" || c.field == "secret" || c.field == "label" && c.label == "" {
		return c, fmt.Errorf("cannot map column %.80q to %.40q; use one of %s, label:KEY, or %s to skip it",
			theirs, ours, strings.Join(Fields, ", "), Nothing)
	}
	c.rank, c.isMapped = -1, true
	return c, nil
}

// checkSecret keeps a mapping from storing passwords where everybody reads them.
func checkSecret(theirs string, ours column) error {
	if columnNamed(theirs).isSecret() && ours.field != "" && ours.field != "bmc_password" {
		return fmt.Errorf("column %.80q appears to contain secrets, so it can only be mapped to bmc_password; if it has no secrets, rename the column", theirs)
	}
	return nil
}

// String is the column's meaning as a mapping gives it.
func (c column) String() string {
	switch c.field {
	case "macs":
		return "mac"
	case "label":
		return "label:" + c.label
	case "bmc_port", "bmc_system":
		return "bmc"
	case "secret":
		return ""
	}
	return c.field
}

// meaning is what the mapping says of a name, or else what the reader has assumed, or else what it usually means.
func (r *reader) meaning(name string) column {
	if rule := r.ruleFor(name); rule != nil {
		return r.asDelivered(rule.ours)
	}
	if c, ok := r.assumed[name]; ok {
		return r.asDelivered(c)
	}
	return r.asDelivered(r.usualMeaning(name))
}

// usualMeaning is columnNamed, remembered: most hosts have the same keys.
func (r *reader) usualMeaning(name string) column {
	c, seen := r.usual[name]
	if !seen {
		c = columnNamed(name)
		if len(r.usual) < 16*maxColumns {
			r.usual[name] = c
		}
	}
	return c
}

func (r *reader) ruleFor(name string) *rule {
	if len(r.rules) == 0 {
		return nil
	}
	return r.rules[mappingKey(name)]
}

func (r *reader) useRule(name string) {
	if rule := r.ruleFor(name); rule != nil {
		rule.isUsed = true
	}
}

// hasRuleBelow reports whether a path may lead to a key that is mapped.
func (r *reader) hasRuleBelow(path string) bool {
	if len(r.rules) == 0 {
		return false
	}
	start := mappingKey(path)
	for key := range r.rules {
		if strings.HasPrefix(key, start) {
			return true
		}
	}
	return false
}

// example is a value of a column.
type example struct {
	value string
	// besidePassword says that its row had a password where one belongs, so its cells have not slipped.
	besidePassword bool
}

// meet notes that the list has a column.
func (r *reader) meet(name string) {
	if _, met := r.examples[name]; met {
		return
	}
	r.useRule(name)
	if len(r.names) < maxColumns || len(r.names) < 2*maxColumns && r.meaning(name).field != "" {
		r.names, r.examples[name] = append(r.names, name), example{}
	}
}

func (r *reader) noteExample(c cell, besidePassword bool) {
	e, met := r.examples[c.name]
	value := trim(c.value)
	if met && value != "" && (e.value == "" || besidePassword && !e.besidePassword) {
		r.examples[c.name] = example{value, besidePassword}
	}
}

// listColumns runs once all rows are read, when the passwords are known.
func (r *reader) listColumns() []Column {
	var all []Column
	for _, name := range r.names {
		c, isRead := r.columns[name]
		if !isRead && !r.isLeftOut[name] {
			c = r.meaning(name)
		}
		isSecret := c.isSecret() || columnNamed(name).isSecret()
		listed := Column{Name: fmt.Sprintf("%.200s", name), Field: c.String(), Mapped: c.isMapped, Secret: isSecret}
		e := r.examples[name]
		mayBePassword := isSecret || namesPassword(name) || r.passwords[e.value] || r.HasPasswords && !e.besidePassword ||
			mentionsPassword(e.value) || strings.Contains(e.value, "@")
		isAddress := isMACs(e.value) || ipv4.MatchString(e.value)
		if r.hasNoHeader && c.field == "" && !isAddress { // nothing says what it is
			mayBePassword = true
		}
		if !mayBePassword && !r.isUndecoded(name) {
			listed.Example = fmt.Sprintf("%.60s", strings.Join(strings.Fields(e.value), " "))
		}
		all = append(all, listed)
	}
	return all
}

// hintAtMACs points to a column of MACs that was not read, if no other was.
func (r *reader) hintAtMACs() {
	if slices.ContainsFunc(r.Columns, func(c Column) bool { return c.Field == "mac" }) {
		return
	}
	for _, c := range r.Columns {
		isOthers := bmcCard.MatchString(strings.ToLower(c.Name))
		if c.Field == "" && !c.Mapped && !isOthers && isMACs(c.Example) && !isTwelveDigits(c.Example) {
			r.warn("column %.80q contains MAC addresses but was skipped; if they belong to the hosts, map it to mac with --column", c.Name)
		}
	}
}

// checkRules refuses a mapping that names a column which the list does not have.
func (r *reader) checkRules() error {
	var unused []string
	for _, rule := range r.rules {
		if !rule.isUsed {
			unused = append(unused, rule.theirs)
		}
	}
	if len(unused) == 0 {
		return nil
	}
	if len(r.names) == 0 {
		return fmt.Errorf("cannot map column %.80q because the list has no columns; import it without a mapping", slices.Min(unused))
	}
	return fmt.Errorf("column %.80q not found; available columns: %s", slices.Min(unused), quoteAll(r.names))
}

// quoteAll lists names for a message.
func quoteAll(names []string) string {
	const most = 40
	var quoted []string
	for _, name := range names[:min(len(names), most)] {
		quoted = append(quoted, fmt.Sprintf("%.80q", name))
	}
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(quoted, ", "), len(names)-most)
	}
	return strings.Join(quoted, ", ")
}
