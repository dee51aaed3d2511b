package hostlist

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// A password can stray into another column: cells slip, or a quotation mark swallows a row. It must
// not be stored there, where everybody reads it, nor be quoted when that cell is refused.

// minStray is the length from which a value that equals a password is no coincidence.
const minStray = 6

// mangledError marks what fromSheet refuses.
type mangledError struct{ error }

// Unquoted says what is wrong with a field without repeating its value, for a list that HasPasswords.
// It is empty for the fields whose problems quote nothing.
func Unquoted(field string) string {
	problem := map[string]string{
		"name":    "invalid hostname: use letters, digits, dashes and dots",
		"macs":    "invalid MAC address; use the format 52:54:00:12:34:56",
		"serial":  "the machine reported a different serial number, or other machines share this serial number; correct it, or specify only a MAC address",
		"address": "invalid IP address; use the format 10.0.0.5 or 10.0.0.5/24",
		"netmask": "the netmask is invalid or conflicts with the IP address; use the format 255.255.255.0 or 24",
		"gateway": "invalid IP address; use the format 10.0.0.1",
		"dns":     "invalid list of IP addresses; use the format 10.0.0.1 for each",
		"disk":    "invalid disk; use a serial number, a stable path or a rule",
		"preset":  "invalid preset name; see lpmos preset list",
		"labels":  "invalid label name or value, or too many labels",
		"bmc":     "invalid BMC address; use the format 10.0.0.5, bmc-7.example.com or ipmi://10.0.0.5",

		"address6":        "invalid IPv6 host address; use the format 2001:db8::5 or 2001:db8::5/64",
		"gateway6":        "invalid IPv6 gateway; use the format 2001:db8::1",
		"bond_macs":       "the values must be MAC addresses of this machine",
		"dhcp":            "invalid DHCP option name or value",
		"other_addresses": "the values must be unused IPv4 addresses for this machine's NICs",
	}[field]
	if f, _ := fleet.RecordFieldOf(field); f.Choices != nil {
		problem = "the value must be one of " + strings.Join(f.Choices, ", ")
	}
	if problem == "" {
		return ""
	}
	return problem + notShown
}

const notShown = " (value hidden because the list contains passwords)"

// unquotedProblem is Unquoted for a cell that set has refused.
func unquotedProblem(field string, err error) string {
	_, isMangled := errors.AsType[mangledError](err)
	switch {
	case errors.Is(err, errValueEncoding): // quotes nothing
		return ""
	case isMangled:
		return "the spreadsheet altered the value; " + asText + notShown
	case slices.Contains([]string{"macs", "address", "netmask", "gateway", "dns"}, field):
		return Unquoted(field)
	}
	return ""
}

// notePassword remembers a password of any kind for guardPasswords. One that is also the row's user
// or serial, as vendors' defaults are, is expected in other columns.
func (r *reader) notePassword(row Row, password string) {
	isKnown := password == row.BMCUser || password == row.Serial || password == row.Name
	if len(password) >= minStray && !isKnown {
		r.passwords[password] = true
	}
}

// guardPasswords rejects rows with a password in another column. It runs last, since that may be a later row's password.
func (r *reader) guardPasswords() {
	for i := range r.Rows {
		row := &r.Rows[i]
		r.dropPasswordLabels(row)
		if !r.HasPasswords {
			continue
		}
		if row.unquoted != "" {
			row.Problem = row.unquoted
		}
		field := r.strayIn(*row)
		if field != "" && row.Problem == "" {
			row.Column = row.columns[field]
			row.Problem = "a password appears in a non-password column; check whether the cells in this row are shifted"
		}
		if row.Problem != "" {
			row.Host, row.BMCPassword = Host{}, ""
		}
	}
}

// strayIn returns the field in which a row has one of the list's passwords, or "".
func (r *reader) strayIn(row Row) string {
	type filled struct {
		field  string
		values []string
	}
	all := []filled{{"name", []string{row.Name}}, {"serial", []string{row.Serial}}}
	for _, f := range fleet.RecordFields {
		all = append(all, filled{f.Key, []string{f.Get(&row.Host)}})
	}
	all = append(all, filled{"note", strings.Split(row.Note, "; ")}, filled{"labels", row.labelCells},
		filled{"label", slices.Collect(maps.Values(row.Labels))})
	for _, f := range all {
		if slices.ContainsFunc(f.values, func(v string) bool { return r.passwords[v] }) {
			return f.field
		}
	}
	return ""
}

// dropPasswordLabels lets a list remove such a label, but not set one.
func (r *reader) dropPasswordLabels(row *Row) {
	for _, key := range slices.Sorted(maps.Keys(row.Labels)) {
		if value := row.Labels[key]; value == "" || value == "true" || !r.isPasswordLabel(key) {
			continue
		}
		delete(row.Labels, key)
		r.tell("a label that looks like a password was skipped because labels are visible to all users; put BMC passwords in a bmc_password column")
	}
}

// isPasswordLabel is namesPassword, remembered: most rows have the same keys.
func (r *reader) isPasswordLabel(key string) bool {
	is, seen := r.passwordLabels[key]
	if !seen {
		is = namesPassword(key)
		r.passwordLabels[key] = is
	}
	return is
}

// swallowedCell finds a cell whose quotation marks are those of two rows, with a password between them.
func (rec record) swallowedCell() int {
	return slices.IndexFunc(rec.cells, func(c string) bool {
		return rec.separator != "" && strings.Contains(c, "\n") && strings.Count(c, rec.separator) >= len(rec.cells)-1
	})
}

// notePasswordColumns keeps the passwords under a header that is not understood from being guessed to be names.
func (l *layout) notePasswordColumns(rec record) {
	if rec.filled() < 2 { // a title
		return
	}
	for i, name := range rec.cells {
		if len(name) < 200 && !slices.Contains(l.passwordAt, i) && mentionsPassword(name) && namesPassword(name) {
			l.passwordAt = append(l.passwordAt, i)
		}
	}
}

// mentionsPassword is a rough test for text that could not be parsed.
func mentionsPassword(text string) bool {
	text = strings.ToLower(text)
	words := strings.Split(strings.Trim(passwordWords, "()"), "|")
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}
