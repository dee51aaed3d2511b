package hostlist

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// A BMC's password is taken exactly as it is written. Where a format or a spreadsheet may have changed
// it, the row is refused or the result says so. No message quotes it.

// maxPassword is the API's limit, in characters.
const maxPassword = 256

// Password is redacted when it is printed or encoded.
type Password string

func (Password) String() string { return "(secret)" }

// GoString is what %#v prints.
func (p Password) GoString() string { return p.String() }

// MarshalText is what JSON gets.
func (p Password) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

const (
	passwordWords = `(password|passwort|passwd|pass|pwd|pswd|pw|kennwort|motdepasse|mdp|contraseña|contrasena|wachtwoord|senha)`
	passwordOwner = `(` + bmcKinds + `\d*|power|powerparameterspower)`
	passwordKind  = `(user|admin|root|login|default|factory|initial|unique)?`
)

var (
	// "iDRAC9 Password", "power_pass", "Default iLO password", "Passwort (BMC)"
	bmcPasswordColumn = lazyregexp.New(`^` + passwordKind + `(` + passwordOwner + passwordKind + passwordWords + `|` + passwordWords + passwordOwner + `)` + passwordKind + `$`)
	barePassword      = lazyregexp.New(`^` + passwordWords + `$`)
	// "Root PW", but neither "bypass" nor "passwordless"
	anyPassword = lazyregexp.New(`(password|passwort|passwd|passphrase|pwd|kennwort|(^|\PL)(pass|pw))\d*$`)
	masked      = lazyregexp.New(`(?i)^([*•●]{3,}|[<\[(](redacted|hidden|secret)[>\])])$`)
	textMark    = lazyregexp.New(`^('[\d=+@-]|=".*"$)`)
)

// namesPassword reports whether a column, key or label is for a password of any kind.
func namesPassword(name string) bool {
	name = strings.ToLower(trim(withoutNumber(name)))
	plain := plainName(name)
	return anyPassword.MatchString(name) || barePassword.MatchString(plain) || bmcPasswordColumn.MatchString(plain)
}

// tell adds a warning about passwords, which the limit on other warnings must not hide.
func (r *reader) tell(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if len(r.passwordWarnings) < maxWarnings && !slices.Contains(r.passwordWarnings, text) {
		r.passwordWarnings = append(r.passwordWarnings, text)
	}
}

// meetSecret says what becomes of a column that holds secrets, and returns its meaning for this reader.
func (r *reader) meetSecret(name string, c column) column {
	c.isPassword = c.field == "bmc_password" || namesPassword(name)
	r.HasPasswords = r.HasPasswords || c.isPassword
	switch {
	case r.isDelivery: // nothing is imported
	case c.field == "bmc_password" && r.takesPasswords:
		r.tell("column %.60q is used for BMC passwords", name)
	case c.field == "bmc_password":
		c.field = "secret"
		r.tell("column %.60q was skipped: only an admin can import BMC passwords", name)
	case barePassword.MatchString(plainName(withoutNumber(name))):
		r.tell("column %.60q was skipped because it may contain OS passwords; if it contains BMC passwords, rename it to bmc_password", name)
	default:
		r.warn("column %.60q was skipped: secrets are never stored, except BMC passwords in a bmc_password column", name)
	}
	return c
}

// adoptBarePassword takes a table's only "password" for the BMC's if it directly follows the BMC's user.
// Anywhere else it may be root's, which must not be sent to a BMC.
func (r *reader) adoptBarePassword(names []string) {
	at, count := 0, 0
	for i, name := range names {
		if r.meaning(name).field == "bmc_password" {
			return
		}
		if barePassword.MatchString(plainName(name)) {
			at, count = i, count+1
		}
	}
	if count != 1 || at == 0 || r.meaning(names[at]).isMapped || r.meaning(names[at-1]).field != "bmc_user" {
		return
	}
	r.columns[names[at]] = r.meetSecret(names[at], column{field: "bmc_password"})
	if r.takesPasswords {
		r.tell("column %.60q is treated as the BMC password because it follows %.60q; if it is the OS password, rename it to root_password", names[at], names[at-1])
	}
}

// setPassword takes a cell that is not empty.
func (r *reader) setPassword(row *Row, c cell) error {
	isTable := r.isTable()
	password := c.value
	switch {
	case masked.MatchString(password), isTable && isPlaceholder(password):
		r.tell("in column %.60q, placeholders such as -, N/A or *** are treated as empty and leave the password unchanged", c.name)
		return nil
	case isTable && (sheetError.MatchString(password) || rounded.MatchString(password)):
		return errors.New("the spreadsheet converted the password to an error or a rounded number; " + asText)
	case utf8.RuneCountInString(password) > maxPassword:
		return fmt.Errorf("the password is longer than %d characters; check the cell", maxPassword)
	case strings.ContainsFunc(password, isControl):
		return errors.New("the password contains a line break or control character; put it on one line, and use single quotes in YAML")
	case strings.ContainsRune(password, utf8.RuneError):
		return errors.New("the password contains characters in an unknown encoding; save the list as UTF-8")
	case row.BMCPassword != "" && row.BMCPassword != Password(password):
		return fmt.Errorf("column %q contains a different BMC password; remove one of the two", row.columns["bmc_password"])
	}
	if password != trim(password) || strings.ContainsFunc(password, isLookalike) {
		r.tell("passwords in column %.60q contain leading or trailing spaces, or invisible or typographic characters, which were preserved", c.name)
	}
	if isTable && textMark.MatchString(password) {
		r.tell(`in column %.60q, a leading ' or ="…" was kept as part of the password`, c.name)
	}
	row.BMCPassword, row.columns["bmc_password"] = Password(password), fmt.Sprintf("%.80s", c.name)
	return nil
}

func isControl(r rune) bool { return unicode.IsControl(r) && r != '\t' }

func isLookalike(r rune) bool { return textfile.Lookalike(r) != "" }

// original is a table's cell before it was trimmed or formatted.
type original struct {
	text     string
	isPadded bool // the spaces around it are outside any quotation marks
	isValue  bool // a sheet holds a number, a date or a truth value

	hasUnknownFormat bool // so the sheet shows something other than text
}

// passwordIn returns a cell of a table as it was typed.
func (r *reader) passwordIn(rec, header record, i int, name string) (string, error) {
	text := rec.cells[i]
	o, differs := rec.originals[i]
	switch {
	case !differs || text == "":
		return text, nil
	case o.isValue && (r.isDelivery || !onlyDigits.MatchString(text)): // 12 may have been 0012
		return "", errors.New("the spreadsheet converted the password to a date, number or boolean; " + asText)
	case o.isValue:
		r.tell("column %.60q has numeric cells, which were used as passwords; if the spreadsheet dropped leading zeros or signs, %s", name, asText)
		return text, nil
	case o.isPadded && (header.padded() > 0 || rec.padded() > 1):
		r.tell("spaces around the passwords in column %.60q were trimmed as padding; to keep them, quote the passwords", name)
		return text, nil
	}
	return o.text, nil
}

var onlyDigits = lazyregexp.New(`^\d+$`)
