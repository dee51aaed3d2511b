package cli

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
)

// sheet collects what a command prints, so that its tables can be arranged before they are written. It is
// only used at a terminal, or with --columns or --quiet: other output is what scripts have always got.
type sheet struct {
	parts      []*sheetPart
	atTerminal bool
}

// sheetPart is either a table with a header, or the text between such tables.
type sheetPart struct {
	grid *Grid
	text bytes.Buffer
	// rows are the indexes of the lines that may be folded. Other text is for copying, such as keys and scripts.
	rows map[int]bool
}

// IsArranged reports whether what is written to w is arranged afterwards. A list may then offer more
// columns than it has in a pipe.
func IsArranged(w io.Writer) bool {
	_, arranged := w.(*sheet)
	return arranged
}

// ForPerson reports whether what is written to w goes to a terminal. It may choose a layout, but never other words.
func ForPerson(w io.Writer) bool {
	s, arranged := w.(*sheet)
	return arranged && s.atTerminal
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
		s.parts = append(s.parts, &sheetPart{rows: map[int]bool{}})
	}
	return s.last().text.Write(b)
}

func (s *sheet) last() *sheetPart { return s.parts[len(s.parts)-1] }

// addRow continues a table if the cells fit it, and else adds a line of text.
func (s *sheet) addRow(cells []string) {
	if len(s.parts) > 0 {
		g := s.last().grid
		if g != nil && len(g.Names) == len(cells) {
			g.Rows = append(g.Rows, cells)
			return
		}
	}
	_, _ = fmt.Fprintln(foldedText{s}, strings.Join(cells, "\t"))
}

// foldedText adds lines to a sheet that are folded once they have been aligned.
type foldedText struct{ *sheet }

func (f foldedText) Write(b []byte) (int, error) {
	n, err := f.sheet.Write(b)
	part := f.last()
	end := bytes.Count(part.text.Bytes(), []byte("\n"))
	for i := end - bytes.Count(b, []byte("\n")); i < end; i++ {
		part.rows[i] = true
	}
	return n, err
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

// writeText aligns the text, and folds its rows.
func (p *sheetPart) writeText(w io.Writer, width int) error {
	var text strings.Builder
	_ = aligned(&text, func(w io.Writer) { _, _ = p.text.WriteTo(w) }) // writing to memory does not fail
	lines := strings.Split(text.String(), "\n")
	for i, line := range lines {
		if p.rows[i] && width > 0 {
			lines[i] = fold(line, width)
		}
	}
	_, err := io.WriteString(w, strings.Join(lines, "\n"))
	return err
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
	return &Hinted{&UsageError{fmt.Errorf("--columns: unknown column %.60q", name)}, "available columns: " + strings.Join(valid, ", ")}
}
