package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// done reports an action that has no result. what is also the JSON key.
func (n *nodeFlags) done(w io.Writer, what, name string) error {
	return n.print(w, map[string]string{what: name}, func(w io.Writer) { fmt.Fprintln(w, what, name) })
}

// print writes v as JSON, or calls human.
func (n *nodeFlags) print(w io.Writer, v any, human func(w io.Writer)) error {
	if n.json {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		return enc.Encode(v)
	}
	return table(w, human)
}

// table aligns the rows that human writes.
func table(w io.Writer, human func(w io.Writer)) error {
	tw := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	human(tw)
	return tw.Flush()
}

// row writes one line of a table.
func row(w io.Writer, cells ...any) {
	for i, c := range cells {
		if i > 0 {
			fmt.Fprint(w, "\t")
		}
		fmt.Fprint(w, cmp.Or(fmt.Sprint(c), "-"))
	}
	fmt.Fprintln(w)
}

func when(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04:05")
}

func size(n uint64) string { return fleet.Bytes(n) }

func joinWords(parts ...string) string { return strings.TrimSpace(strings.Join(parts, " ")) }
