package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain"
)

// done reports an action that has no result. what is also the JSON key.
func (n *nodeFlags) done(w io.Writer, what, name string) error {
	return n.print(w, map[string]string{what: name}, func(w io.Writer) { fmt.Fprintln(w, what, name) })
}

// print writes v as JSON, or calls human.
func (n *nodeFlags) print(w io.Writer, v any, human func(w io.Writer)) error {
	if n.json {
		return printJSON(w, v)
	}
	if n.list != nil {
		return n.list.write(w, human)
	}
	return table(w, human)
}

func printJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// table aligns the rows that human writes. At a terminal, those below a header are wrapped to its width.
func table(w io.Writer, human func(w io.Writer)) error {
	width := tableWidth(w)
	if width == 0 {
		return aligned(w, human)
	}
	var s sheet
	human(&s)
	return s.writeTo(w, width)
}

// aligned is the form of tables that scripts rely on.
func aligned(w io.Writer, human func(w io.Writer)) error {
	tw := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	human(tw)
	return tw.Flush()
}

// row writes one line of a table.
func row(w io.Writer, cells ...any) {
	texts := cellTexts(cells)
	if s, arranged := w.(*sheet); arranged && s.addRow(texts) {
		return
	}
	_, _ = fmt.Fprintln(w, strings.Join(texts, "\t"))
}

// cellTexts makes cells harmless: they hold text from files and machines, which must not control the terminal.
func cellTexts(cells []any) []string {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = cmp.Or(strings.Map(harmless, fmt.Sprint(cell)), "-")
	}
	return texts
}

func harmless(r rune) rune {
	switch {
	case unicode.IsSpace(r):
		return ' '
	case unicode.In(r, unicode.Cc, unicode.Bidi_Control):
		return '?'
	}
	return r
}

// optionalRows writes a row for each line of text, and none if it is empty.
func optionalRows(w io.Writer, name, text string) {
	for line := range strings.Lines(text) {
		row(w, name, cmp.Or(strings.TrimRight(line, "\r\n"), " "))
		name = " "
	}
}

func when(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04:05")
}

func size(n uint64) string { return plain.Bytes(n) }

func joinWords(parts ...string) string { return strings.TrimSpace(strings.Join(parts, " ")) }
