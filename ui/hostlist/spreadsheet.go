package hostlist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// What spreadsheets do to a cell, and how to keep them from it.

const (
	saveAs = "open the file in a spreadsheet application and use File > Save As to save it as .xlsx or CSV"
	asText = "format the column as text and enter the value again"
	// A spreadsheet that expects another separator starts a new cell after it, whatever the quotes say.
	cellStart    = `(^|[;\t\r\n])`
	formulaStart = `([ "]*[=+\-@'#])`
)

var (
	formula     = lazyregexp.New(cellStart + formulaStart)
	neutralised = lazyregexp.New(cellStart + `'` + formulaStart)
	sheetError  = lazyregexp.New(`^#(N/A|NV|(REF|VALUE|NUM|NULL|SPILL|DIV/0|BEZUG|WERT)!|NAME\?)$`)
	rounded     = lazyregexp.New(`^\d([.,]\d+[eE]\+?|[eE]\+)\d+$`)
	fragile     = lazyregexp.New(`^(0\d+|\d{12,}|\d+\.0+|[\d.,]+[eE][-+]?\d+)$`) // changes when read as a number
	wholeNumber = lazyregexp.New(`^\d+\.0+$`)
	digits      = lazyregexp.New(`^[\d,]+$`)
	date        = lazyregexp.New(`^(\d\d?(-|\. )(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)|\d\d?/\d\d?/\d{4}|\d{4}-\d\d-\d\d( [\d:]+)?)$`)
)

// isPlaceholder recognises what people and programs write in place of an empty cell.
func isPlaceholder(s string) bool {
	return slices.Contains([]string{"-", "--", "–", "—", "?", "n/a", "n.a.", "none", "null", "nan", `\n`, "tbd"}, strings.ToLower(s))
}

func isNo(s string) bool {
	return slices.Contains([]string{"no", "n", "false", "0"}, strings.ToLower(s))
}

const (
	months  = `(jan|feb|mar|mär|mrz|apr|may|mai|jun|jul|aug|sept?|oct|okt|nov|dec|dez|january|february|march|april|june|july|august|september|october|november|december)`
	dash    = ` ?[-/.] ?`
	clock   = `(\d{1,4}:\d\d?(:\d\d?)?([.,]\d+)?( ?[ap]m?)?|\d\d? ?[ap]m|\d\d? [ap])`
	day     = `((\d{4}` + dash + `\d\d?(` + dash + `\d\d?)?|(\d\d?` + dash + `){1,2}(\d\d?|\d{4}))\.?|(\d{1,4}[-/. ]*)?` + months + `[-/. ]*\d{1,4}([-/., ]+\d{1,4})?|\d{1,4}[-/. ]*` + months + `)`
	decimal = `\(?[$€£¥]? ?(\d+([.,' ]\d{3})*([.,]\d*)?|[.,]\d+) ?[%$€£-]?\)?`
)

var (
	// converted is what a spreadsheet, in one language or another, takes for a number, a date, a time or a truth value.
	converted = lazyregexp.New(`(?i)^(` + decimal + `|\d+ \d+/\d+|` + clock + `|` + day + `([ T]` + clock + `)?|true|false|wahr|falsch|vrai|faux)$`)
	// Whole numbers stay as they are, and programs that read an export need its addresses as they are.
	staysAsItIs = lazyregexp.New(`^(\d+|\d{1,3}(\.\d{1,3}){3})$`)
)

func needsMark(s string) bool {
	return fragile.MatchString(s) || isPlaceholder(s) || isNo(s) || len(s) < 60 && converted.MatchString(s) && !staysAsItIs.MatchString(s)
}

// toSheet puts an apostrophe, a spreadsheet's mark for text, before whatever would not stay as it is.
func toSheet(s string) string {
	if needsMark(s) {
		return "'" + s
	}
	return formula.ReplaceAllString(s, "$1'$2")
}

// fromSheet undoes toSheet, and refuses a value that a spreadsheet has destroyed.
func (r *reader) fromSheet(s string, col column, name string) (string, error) {
	isIP := col.field == "address" || col.field == "gateway" || col.field == "dns" || col.field == "bmc"
	isIP = isIP || ((col.field == "address6" || col.field == "gateway6") && !digits.MatchString(s))
	text := neutralised.ReplaceAllString(s, "$1$2")
	switch {
	case text != s:
	case s[0] == '\'' && needsMark(s[1:]):
		return s[1:], nil
	case s[0] == '\'' && (isIP || col.identifies()):
		return strings.Trim(s, "'"), nil
	case strings.HasPrefix(s, `="`) && strings.HasSuffix(s, `"`) && strings.Count(s, `"`) == 2:
		return s[2 : len(s)-1], nil
	case isPlaceholder(s), isIP && strings.EqualFold(s, "dhcp"), col.field == "out_of_service" && isNo(s):
		return "", nil
	case sheetError.MatchString(s):
		return "", fmt.Errorf("the cell contains the spreadsheet error %s; fix its formula", s)
	case (col.identifies() || isIP || col.field == "disk") && rounded.MatchString(s):
		return "", fmt.Errorf("the spreadsheet rounded this value to %.30s; %s", s, asText)
	case col.field == "macs" && len(s) < 12 && digits.MatchString(s):
		return "", fmt.Errorf("%s is too short for a MAC address; if the spreadsheet dropped the leading zeros of %012s, %s", s, s, asText)
	case isIP && digits.MatchString(s):
		return "", fmt.Errorf("the IP address was converted to the number %.30s; %s", s, asText)
	case (col.label == "unit" || col.field == "netmask" || col.identifies()) && wholeNumber.MatchString(s):
		text, _, _ = strings.Cut(s, ".")
	case col.field != "note" && date.MatchString(s):
		r.warn("column %.60q contains dates; if the spreadsheet converted values such as 1-2 to dates, %s", name, asText)
	}
	return text, nil
}
