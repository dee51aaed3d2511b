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

	"github.com/lpmos/lpmos/consensus/fleet"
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
	return table(w, human)
}

func printJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// table aligns the rows that human writes.
func table(w io.Writer, human func(w io.Writer)) error {
	tw := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	human(tw)
	return tw.Flush()
}

// row writes one line of a table. Cells hold text from files and machines, which must not control
// the terminal.
func row(w io.Writer, cells ...any) {
	for i, c := range cells {
		if i > 0 {
			fmt.Fprint(w, "\t")
		}
		fmt.Fprint(w, cmp.Or(strings.Map(harmless, fmt.Sprint(c)), "-"))
	}
	fmt.Fprintln(w)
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

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func when(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04:05")
}

func size(n uint64) string { return fleet.Bytes(n) }

func joinWords(parts ...string) string { return strings.TrimSpace(strings.Join(parts, " ")) }
