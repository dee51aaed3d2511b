package cli

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// sheet collects what a command prints, so that its tables can be arranged before they are written. It is
// only used at a terminal, or with --columns or --quiet: other output is what scripts have always got.
type sheet struct {
	parts []*sheetPart
}

// sheetPart is either a table with a header, or the text between such tables.
type sheetPart struct {
	grid *Grid
	text bytes.Buffer
	// prose has the sentences that end lines of text and may be wrapped, by the index of the line.
	prose map[int]string
}

// IsArranged reports whether what is written to w is arranged afterwards. A list may then offer more
// columns than it has in a pipe.
func IsArranged(w io.Writer) bool {
	_, arranged := w.(*sheet)
	return arranged
}

// Header begins a table. The rows that follow belong to it as long as they have as many cells.
func Header(w io.Writer, names ...any) {
	s, arranged := w.(*sheet)
	if !arranged {
		Row(w, names...)
		return
	}
	s.parts = append(s.parts, &sheetPart{grid: &Grid{Names: CellTexts(names)}})
}

// Write adds text, which ends the table before it.
func (s *sheet) Write(b []byte) (int, error) {
	if len(s.parts) == 0 || s.last().grid != nil {
		s.parts = append(s.parts, &sheetPart{})
	}
	return s.last().text.Write(b)
}

func (s *sheet) last() *sheetPart { return s.parts[len(s.parts)-1] }

// addRow reports whether the cells continue a table.
func (s *sheet) addRow(cells []string) bool {
	if len(s.parts) == 0 {
		return false
	}
	g := s.last().grid
	if g == nil || len(g.Names) != len(cells) {
		return false
	}
	g.Rows = append(g.Rows, cells)
	return true
}

// firstGrid returns nil if there is no table.
func (s *sheet) firstGrid() *Grid {
	for _, part := range s.parts {
		if part.grid != nil {
			return part.grid
		}
	}
	return nil
}

// writeTo wraps the tables to the width, unless that is 0.
func (s *sheet) writeTo(w io.Writer, width int) error {
	for _, part := range s.parts {
		var err error
		if part.grid != nil {
			err = part.grid.writeTo(w, width)
		} else {
			err = part.writeText(w, width)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeText aligns the text, and continues each long sentence below its own beginning.
func (p *sheetPart) writeText(w io.Writer, width int) error {
	var text, out strings.Builder
	_ = aligned(&text, func(w io.Writer) { _, _ = p.text.WriteTo(w) }) // writing to memory does not fail
	for i, line := range strings.SplitAfter(text.String(), "\n") {
		sentence, isProse := p.prose[i]
		label := strings.TrimSuffix(line, sentence+"\n")
		indent := runewidth.StringWidth(label)
		if !isProse || width-indent < narrowProse {
			out.WriteString(line)
			continue
		}
		lines := FillLines(strings.Fields(sentence), width-indent, width-indent)
		out.WriteString(label + strings.Join(lines, "\n"+strings.Repeat(" ", indent)) + "\n")
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// ProseRow is a row with a sentence, which a terminal gets wrapped. Other rows are never wrapped, because
// people copy keys and user data from them.
func ProseRow(w io.Writer, label, sentence string) {
	cells := CellTexts([]any{label, sentence})
	_, _ = fmt.Fprintln(w, strings.Join(cells, "\t"))
	s, arranged := w.(*sheet)
	if !arranged {
		return
	}
	part := s.last()
	if part.prose == nil {
		part.prose = map[int]string{}
	}
	line := bytes.Count(part.text.Bytes(), []byte("\n")) - 1
	part.prose[line] = cells[1]
}

// Grid is a table with a header.
type Grid struct {
	Names []string
	Rows  [][]string

	mustFit bool // even if words have to be split
}

// columnName is how --columns spells a header.
func columnName(header string) string {
	return strings.NewReplacer(" ", "-", "_", "-").Replace(strings.ToLower(strings.TrimSpace(header)))
}

// index returns -1 if there is no such column.
func (g *Grid) index(name string) int {
	exact := slices.Index(g.Names, strings.ToUpper(name)) // two labels may differ only in - and _
	if exact >= 0 {
		return exact
	}
	return slices.IndexFunc(g.Names, func(header string) bool { return columnName(header) == columnName(name) })
}

// column returns the cells below a header.
func (g *Grid) column(i int) []string {
	cells := make([]string, len(g.Rows))
	for r, row := range g.Rows {
		cells[r] = row[i]
	}
	return cells
}

// keep leaves the columns at these indexes, in this order.
func (g *Grid) keep(indexes []int) {
	pick := func(cells []string) (picked []string) {
		for _, i := range indexes {
			picked = append(picked, cells[i])
		}
		return picked
	}
	g.Names = pick(g.Names)
	for r := range g.Rows {
		g.Rows[r] = pick(g.Rows[r])
	}
}

// choose leaves the columns that --columns names.
func (g *Grid) choose(names []string) error {
	var indexes []int
	for _, name := range names {
		i := g.index(name)
		if i < 0 {
			return UnknownColumn(name, g.columnNames())
		}
		indexes = append(indexes, i)
	}
	g.keep(indexes)
	return nil
}

func (g *Grid) columnNames() (names []string) {
	for _, header := range g.Names {
		names = append(names, columnName(header))
	}
	return names
}

func UnknownColumn(name string, valid []string) error {
	return &Hinted{&UsageError{fmt.Errorf("--columns: there is no column %.60q", name)}, "the columns are " + strings.Join(valid, ", ")}
}
