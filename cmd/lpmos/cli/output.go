package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/view"
)

// Done reports an action that has no result. what is also the JSON key.
func (n *Node) Done(w io.Writer, what, name string) error {
	return n.Print(w, map[string]string{what: name}, func(w io.Writer) { _, _ = fmt.Fprintln(w, what, name) })
}

// Print writes v as JSON, or calls human.
func (n *Node) Print(w io.Writer, v any, human func(w io.Writer)) error {
	if n.JSON {
		return PrintJSON(w, v)
	}
	if n.List != nil {
		return n.List.write(w, human)
	}
	return Table(w, human)
}

// ShowsTable reports whether Print would write a table to a terminal, rather than output for a script.
func (n *Node) ShowsTable(w io.Writer) bool {
	isQuiet := n.List != nil && n.List.Quiet
	return !n.JSON && !isQuiet && IsTerminal(w)
}

func PrintJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// Table aligns the rows that human writes. At a terminal, they are wrapped to its width.
func Table(w io.Writer, human func(w io.Writer)) error {
	width := tableWidth(w)
	if width == 0 {
		return aligned(w, human)
	}
	s := sheet{atTerminal: true}
	human(&s)
	return s.writeTo(w, width)
}

// aligned writes a table in padded columns without wrapping. Scripts parse this format, so it must not change.
func aligned(w io.Writer, human func(w io.Writer)) error {
	tw := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	human(tw)
	return tw.Flush()
}

// Row writes one line of a table.
func Row(w io.Writer, cells ...any) {
	texts := CellTexts(cells)
	s, arranged := w.(*sheet)
	if arranged {
		s.addRow(texts)
		return
	}
	_, _ = fmt.Fprintln(Folded(w), strings.Join(texts, "\t"))
}

// CellTexts makes cells harmless: they hold text from files and machines, which must not control the terminal.
func CellTexts(cells []any) []string {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = cmp.Or(strings.Map(Harmless, fmt.Sprint(cell)), "-")
	}
	return texts
}

func Harmless(r rune) rune { return view.Harmless(r) }

// OptionalRows writes a row for each line of text, and none if it is empty.
func OptionalRows(w io.Writer, name, text string) {
	for line := range strings.Lines(text) {
		Row(w, name, cmp.Or(strings.TrimRight(line, "\r\n"), " "))
		name = " "
	}
}

// VerbatimRows is OptionalRows for what people copy, such as keys and user data. Its lines are never folded.
func VerbatimRows(w io.Writer, name, text string) {
	var rows strings.Builder
	OptionalRows(&rows, name, text)
	_, _ = io.WriteString(w, rows.String())
}

func When(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04:05")
}

func Size(n uint64) string { return plain.Bytes(n) }

func JoinWords(parts ...string) string { return strings.TrimSpace(strings.Join(parts, " ")) }

func YesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
