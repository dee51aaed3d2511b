package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
	"github.com/spf13/cobra"
)

// Folded breaks long lines between words if w is a terminal, which would break them anywhere. Each write has to
// begin a line. Programs get their lines whole.
func Folded(w io.Writer) io.Writer {
	s, arranged := w.(*sheet)
	if arranged {
		return foldedText{s}
	}
	width := tableWidth(w)
	if width == 0 {
		return w
	}
	return folder{w, width}
}

// Notes is where a command writes hints, warnings and questions.
func Notes(cmd *cobra.Command) io.Writer { return Folded(cmd.ErrOrStderr()) }

type folder struct {
	out   io.Writer
	width int
}

func (f folder) Write(b []byte) (int, error) {
	lines := strings.Split(strings.ReplaceAll(string(b), "\t", "  "), "\n")
	for i, line := range lines {
		lines[i] = fold(line, f.width)
	}
	_, err := io.WriteString(f.out, strings.Join(lines, "\n"))
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

var (
	gapBeforeCell = regexp.MustCompile(` {2,}`)
	// unbreakable is a word, or else a command up to the end of its clause, with the spaces that follow.
	unbreakable = regexp.MustCompile(`(?:\(?(?:sudo )?(?:lpmos|lpmos-disks|systemctl|journalctl)(?: (?:'[^']*'|[^ ]+?))+?(?:[,;:.)] |$)|[^ ]+) *`)
	quotedWord  = regexp.MustCompile(`(?:'[^']*'|[^ ])+`)
)

// fold continues a long line below the beginning of its last cell. What is too wide for that, such as a hash,
// moves to the left. Only a word that is wider than the terminal is left for the terminal to break.
func fold(line string, width int) string {
	if runewidth.StringWidth(line) <= width {
		return line
	}
	current := ""
	for _, gap := range gapBeforeCell.FindAllStringIndex(line, -1) {
		if gap[0] == 0 || runewidth.StringWidth(line[:gap[1]]) <= width/2 {
			current = line[:gap[1]]
		}
	}
	indent := max(columnGap, runewidth.StringWidth(current))
	var lines []string
	for _, piece := range piecesOf(line[len(current):], width-columnGap) {
		needs := runewidth.StringWidth(strings.TrimRight(piece, " "))
		if runewidth.StringWidth(current)+needs > width {
			if strings.TrimSpace(current) != "" {
				lines = append(lines, strings.TrimRight(current, " "))
			}
			current = strings.Repeat(" ", indent)
			if indent+needs > width {
				current = current[:columnGap]
			}
		}
		current += piece
	}
	return strings.Join(append(lines, current), "\n")
}

// piecesOf cuts a text where a line may end. A command stays in one piece, so that it can be pasted.
func piecesOf(text string, width int) (pieces []string) {
	isFlag := func(word string) bool { return strings.HasPrefix(word, "--") }
	for _, piece := range unbreakable.FindAllString(text, -1) {
		words := quotedWord.FindAllString(piece, -1)
		switch {
		case runewidth.StringWidth(strings.TrimRight(piece, " ")) <= width:
			pieces = append(pieces, piece)
		case len(words) > 2 && slices.ContainsFunc(words[len(words)-2:], isFlag):
			pieces = append(pieces, strings.TrimLeft(FoldCommand(words, width+columnGap), " "))
		default: // a list with commas, or a sentence that only begins with a command
			pieces = append(pieces, cellWords(piece)...)
		}
	}
	return pieces
}

// FoldCommand indents a command, continues it with backslashes, and keeps each flag with its value. A width of 0
// is no limit.
func FoldCommand(words []string, width int) string {
	whole := "  " + strings.Join(words, " ")
	if width == 0 || TextWidth(whole) <= width {
		return whole
	}
	const indent, more = "      ", " \\"
	room := width - len(indent) - len(more)
	var parts []string
	for len(words) > 0 {
		n := 1
		if len(words) > 1 && words[0][0] == '-' && words[1][0] != '-' && TextWidth(words[0]+" "+words[1]) <= room {
			n = 2
		}
		parts = append(parts, strings.Join(words[:n], " "))
		words = words[n:]
	}
	return "  " + strings.Join(FillLines(parts, width-2-len(more), room), more+"\n"+indent)
}
