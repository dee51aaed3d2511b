package hostlist

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// encoding/csv is not used for reading: after an unclosed quote, it swallows the rows that follow.

// separators, in order of preference. Two spaces stand for aligned columns whose names contain one.
var separators = []string{",", ";", "\t", "|", "  ", " "}

var sepLine = lazyregexp.New(`(?i)^"?sep=([^"\n])"?[,;\t ]*\n`) // Excel's

func (r *reader) readCSV(text string) error {
	candidates := separators
	if m := sepLine.FindStringSubmatch(text); m != nil {
		candidates, text = append([]string{m[1]}, separators...), text[len(m[0])-1:]
	}
	var best layout
	var sep string
	for _, s := range candidates {
		if s[0] == ' ' && r.asHeader(best.header) > 1 || s == "  " && len(best.sample) > 0 {
			break // spaces are the last resort
		}
		if l := r.layoutOf(csvRecords(text, s)); l.score > best.score {
			best, sep = l, s
		}
	}
	if best.score == 0 {
		if iniSection.MatchString(text) {
			return errINI
		}
		var tables []iter.Seq[record]
		for _, s := range candidates {
			tables = append(tables, csvRecords(text, s))
		}
		at, l := widestHeader(tables)
		best, sep = l, candidates[at]
	}
	if best.score == 0 && best.header.line == 0 {
		return errNoTable
	}
	return r.readTable(csvRecords(text, sep), best, sep[0] == ' ')
}

func (r *reader) isHeaderLine(line string) bool {
	return !strings.Contains(line, ": ") && slices.ContainsFunc(separators[:4], func(sep string) bool {
		return r.asHeader(record{cells: strings.Split(line, sep)}) > 1
	})
}

func csvRecords(text, sep string) iter.Seq[record] {
	return func(yield func(record) bool) {
		for line, rest := 1, text; rest != ""; {
			first, next, _ := strings.Cut(rest, "\n")
			// A line of nothing but separators is empty, and one with dashes is a rule.
			if strings.Trim(first, " \t,;|-+=:") != "" {
				rec, after := splitRecord(rest, sep)
				start, _, _ := strings.Cut(first, sep)
				rec.line, rec.comment = line, isComment(trim(start))
				if trim(start) == "#" && sep[0] != ' ' && !slices.ContainsFunc(rec.cells, isMACs) {
					rec.comment = false // the header of a column that counts the rows
				}
				if rec.problem == "" && !rec.comment {
					next = after
				}
				if (rec.filled() > 0 || rec.problem != "") && !yield(rec) {
					return
				}
			}
			line += strings.Count(rest[:len(rest)-len(next)], "\n")
			rest = next
		}
	}
}

// splitRecord reads the record at the start of s.
func splitRecord(s, sep string) (rec record, rest string) {
	padding := " \t\u00a0"
	if sep == "\t" {
		padding = " \u00a0"
	}
	rec.separator = sep
	for len(rec.cells) < maxColumns {
		start := s
		s = strings.TrimLeft(s, padding)
		if sep[0] == ' ' && (s == "" || s[0] == '\n') {
			return rec, strings.TrimPrefix(s, "\n")
		}
		quoted, closed := "", true
		isQuoted := strings.HasPrefix(s, `"`)
		if isQuoted {
			quoted, s, closed = cutQuoted(s[1:])
		}
		end := 0
		for end < len(s) && s[end] != '\n' && !strings.HasPrefix(s[end:], sep) {
			end++
		}
		if !closed || isQuoted && trim(s[:end]) != "" {
			rec.problem = `missing closing quote at the end of the cell; add it, and use "" for a literal quote`
			return rec, ""
		}
		text, typed := trim(quoted+s[:end]), original{text: quoted}
		if !isQuoted {
			typed = original{text: start[:len(start)-len(s)+end], isPadded: true}
		}
		isAligned := sep[0] == ' ' && !isQuoted
		if typed.text != text && !isAligned {
			rec.keepOriginal(len(rec.cells), typed)
		}
		rec.cells, s = append(rec.cells, text), s[end:]
		if s == "" || s[0] == '\n' {
			return rec, strings.TrimPrefix(s, "\n")
		}
		s = s[len(sep):]
	}
	beyond, rest, _ := strings.Cut(s, "\n")
	if strings.Trim(beyond, sep) != "" {
		rec.problem = fmt.Sprintf("the row exceeds the limit of %d columns; remove unneeded columns", maxColumns)
	}
	return rec, rest
}

// cutQuoted reads up to the closing quotation mark.
func cutQuoted(s string) (text, rest string, closed bool) {
	for i := 0; i < len(s); i++ {
		if strings.HasPrefix(s[i:], `""`) {
			i++
		} else if s[i] == '"' {
			return strings.ReplaceAll(s[:i], `""`, `"`), s[i+1:], true
		}
	}
	return "", "", false
}
