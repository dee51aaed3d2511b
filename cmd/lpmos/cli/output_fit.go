package cli

import (
	"bufio"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/mattn/go-runewidth"
)

// A table is fitted to a terminal by leaving out whole columns and by wrapping the others. No cell is ever
// cut short, so whatever a table shows can be given back to a command.

const (
	columnGap = 2
	// narrowProse is the width below which sentences are hard to read. Dates with their times are narrower.
	narrowProse = 20
	// longestWord is the width above which a word, such as a URL, is split before its neighbours suffer.
	longestWord = 40
	// NarrowestCell is where fitting gives up.
	NarrowestCell = 4
)

// tableWidth returns the number of columns of a terminal, and 0 for anything else.
func tableWidth(w io.Writer) int {
	file, isFile := w.(*os.File)
	if !isFile || !IsTerminal(file) {
		return 0
	}
	columns := TerminalColumns(file)
	if columns > 0 {
		return columns
	}
	columns, err := strconv.Atoi(os.Getenv("COLUMNS")) // a serial line does not know its size
	if err == nil && columns > 0 {
		return columns
	}
	return 80
}

// measure is the room that a column needs, in cells of a terminal.
type measure struct {
	whole int // without wrapping
	word  int // without splitting a word
}

func (g *Grid) measures() []measure {
	all := make([]measure, len(g.Names))
	for i, name := range g.Names {
		m := measure{whole: runewidth.StringWidth(name), word: runewidth.StringWidth(name)}
		for _, row := range g.Rows {
			m.whole = max(m.whole, runewidth.StringWidth(row[i]))
			for _, word := range cellWords(row[i]) {
				m.word = max(m.word, runewidth.StringWidth(strings.TrimRight(word, " ")))
			}
		}
		if m.word < m.whole {
			m.word = min(m.word, longestWord)
		}
		all[i] = m
	}
	return all
}

// wrappedTo is the width of a column whose sentences may be wrapped to the given width.
func (m measure) wrappedTo(width int) int { return min(m.whole, max(m.word, width)) }

// DropSpare leaves out columns, empty ones first and then in the order given, until the sentences in the others
// have a quarter of the width. The key column stays if the first column does not tell the rows apart.
func (g *Grid) DropSpare(width int, spare []string, key string) {
	needed := -columnGap
	var needs, kept []int
	for i, m := range g.measures() {
		needs = append(needs, m.wrappedTo(max(narrowProse, width/4)))
		kept = append(kept, i)
		needed += needs[i] + columnGap
	}
	names := g.column(0)
	slices.Sort(names)
	hasNamesakes := len(slices.Compact(names)) < len(g.Rows)
	empty := slices.DeleteFunc(slices.Clone(spare), g.hasValues)
	for _, name := range slices.Concat(empty, spare) {
		i := g.index(name)
		if needed <= width {
			break
		}
		if !slices.Contains(kept, i) || (name == key && hasNamesakes) {
			continue
		}
		kept = slices.DeleteFunc(kept, func(k int) bool { return k == i })
		needed -= needs[i] + columnGap
	}
	g.keep(kept)
}

func (g *Grid) hasValues(name string) bool {
	i := g.index(name)
	return i >= 0 && slices.ContainsFunc(g.column(i), func(cell string) bool { return cell != "-" })
}

// widths narrows sentences first, then whatever else has several words, and last the words themselves.
func (g *Grid) widths(width int) []int {
	var widths, readable, wordWide, narrowest []int
	for _, m := range g.measures() {
		widths = append(widths, m.whole)
		readable = append(readable, m.wrappedTo(narrowProse))
		wordWide = append(wordWide, m.word)
		narrowest = append(narrowest, NarrowestCell)
	}
	if width == 0 {
		return widths
	}
	narrow(widths, readable, width)
	narrow(widths, wordWide, width)
	if g.mustFit {
		narrow(widths, narrowest, width)
	}
	return widths
}

// narrow takes from the widest column until all fit into the width, or are at their floors.
func narrow(widths, floors []int, width int) {
	excess := columnGap*(len(widths)-1) - width
	for _, w := range widths {
		excess += w
	}
	for ; excess > 0; excess-- {
		widest := -1
		for i, w := range widths {
			if w > floors[i] && (widest < 0 || w >= widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			return
		}
		widths[widest]--
	}
}

func (g *Grid) writeTo(w io.Writer, width int) error {
	widths := g.widths(width)
	out := bufio.NewWriter(w)
	for _, cells := range slices.Concat([][]string{g.Names}, g.Rows) {
		for _, line := range rowLines(cells, widths) {
			_, _ = out.WriteString(line + "\n") // an error comes again at the flush
		}
	}
	return out.Flush()
}

// rowLines returns as many lines as the tallest cell needs.
func rowLines(cells []string, widths []int) []string {
	wrapped := make([][]string, len(cells))
	height := 0
	for i, cell := range cells {
		wrapped[i] = WrapCell(cell, widths[i])
		height = max(height, len(wrapped[i]))
	}
	lines := make([]string, height)
	for n := range lines {
		var line strings.Builder
		for i, cell := range wrapped {
			text := ""
			if n < len(cell) {
				text = cell[n]
			}
			line.WriteString(runewidth.FillRight(text, widths[i]+columnGap))
		}
		lines[n] = strings.TrimRight(line.String(), " ")
	}
	return lines
}

// cellWords splits after spaces, and after the commas between labels.
func cellWords(cell string) (words []string) {
	for word := range strings.SplitAfterSeq(cell, " ") {
		words = append(words, strings.SplitAfter(word, ",")...)
	}
	return words
}

func WrapCell(cell string, width int) (lines []string) {
	fits := func(text string) bool { return runewidth.StringWidth(strings.TrimRight(text, " ")) <= width }
	if fits(cell) {
		return []string{strings.TrimRight(cell, " ")}
	}
	line := ""
	for _, word := range cellWords(cell) {
		if line != "" && !fits(line+word) {
			lines = append(lines, strings.TrimRight(line, " "))
			line = ""
		}
		line += word
		for !fits(line) {
			head := runewidth.Truncate(line, width, "")
			if head == "" { // one character is wider than the column
				break
			}
			lines = append(lines, head)
			line = line[len(head):]
		}
	}
	return append(lines, strings.TrimRight(line, " "))
}
