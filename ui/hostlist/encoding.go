package hostlist

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// A list does not name its code page, so a byte that is not UTF-8 is read as U+FFFD. It does no harm in a comment or
// a skipped column, and refuses a row that would store it.

const saveAsUTF8 = "save as CSV UTF-8 in a spreadsheet, or as UTF-8 in an editor"

var (
	errValueEncoding = errors.New("the value is not valid UTF-8 (the list may use a legacy encoding such as " +
		"Windows-1252); " + saveAsUTF8)
	errLabelEncoding = errors.New("the label name is not valid UTF-8; " + saveAsUTF8)
)

// isUndecoded reports whether a text from the list had a byte that is not UTF-8.
func (r *reader) isUndecoded(text string) bool {
	return r.hasInvalidBytes && strings.ContainsRune(text, utf8.RuneError)
}

// checkEncoding takes a cell that is to be stored.
func (r *reader) checkEncoding(c cell, col column) error {
	switch {
	case r.isUndecoded(c.value):
		return errValueEncoding
	case col.label != "" && !col.isMapped && r.isUndecoded(c.name):
		return errLabelEncoding // the name may also be a word for password
	}
	return nil
}
