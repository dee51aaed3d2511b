package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

// helpPage lays out text for a width. Only a word that is longer than a line sticks out.
type helpPage struct {
	text  strings.Builder
	width int
	bold  bool
	brief bool // see briefPages
}

func (p *helpPage) line(text string) { p.text.WriteString(text + "\n") }

func (p *helpPage) strong(text string) string {
	if !p.bold {
		return text
	}
	return "\x1b[1m" + text + "\x1b[0m"
}

func (p *helpPage) section(title string) {
	p.line("")
	p.line(p.strong(title + ":"))
}

// flow fills lines with the words of text. The first line begins with first, the others with indent.
func (p *helpPage) flow(first, indent, text string) {
	for i, line := range cli.FillLines(strings.Fields(text), p.width-cli.TextWidth(first), p.width-cli.TextWidth(indent)) {
		start := indent
		if i == 0 {
			start = first
		}
		if strings.TrimSpace(start) == "" { // a long word moves to the left
			start = start[:min(len(start), max(0, p.width-cli.TextWidth(line)))]
		}
		p.line(start + line)
	}
}

// narrowestColumn is the least room in which text beside a name is still easy to read.
const narrowestColumn = 34

// entry writes a name and, from the given column on, its text. Without room the text goes below the name.
func (p *helpPage) entry(name string, column int, text string) {
	if p.width-column < narrowestColumn {
		column = 8
	}
	indent := strings.Repeat(" ", column)
	first := indent
	if cli.TextWidth(name)+2 <= column && text != "" {
		first = name + indent[cli.TextWidth(name):]
	} else {
		p.line(name)
	}
	for line := range strings.Lines(text) {
		p.flow(first, indent, line)
		first = indent
	}
}

// helpTableRow is an indented name and its text, with two spaces or more between them.
var helpTableRow = regexp.MustCompile(`^( +\S.*?)( {2,})([^\s#].*)$`)

// prose lets paragraphs flow. An indented line is a row of a table, or else a command.
func (p *helpPage) prose(text string) {
	paragraph := ""
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		if line != "" && line[0] != ' ' && line[0] != '\t' {
			paragraph += " " + line
			continue
		}
		p.flow("", "", paragraph)
		paragraph = ""
		if cells := helpTableRow.FindStringSubmatch(line); cells != nil {
			p.entry(cells[1], cli.TextWidth(cells[1]+cells[2]), cells[3])
		} else {
			p.examples(line)
		}
	}
	p.flow("", "", paragraph)
}

// examples writes comments and commands so that they can still be pasted into a shell.
func (p *helpPage) examples(text string) {
	for _, line := range exampleLines(text) {
		if line == "" {
			p.line("")
			continue
		}
		words, comment := splitExample(line)
		if len(words) == 0 && cli.TextWidth(line)+2 <= p.width {
			p.line("  " + line)
			continue
		}
		p.flow("  # ", "  # ", comment)
		if len(words) > 0 {
			p.line(cli.FoldCommand(words, p.width))
		}
	}
}

// exampleWord is a word of a shell, with its quotes. A quote that is never closed counts as a letter.
var exampleWord = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`)

// splitExample returns the words of a line for the shell, and the comment at its end.
func splitExample(line string) (words []string, comment string) {
	words = exampleWord.FindAllString(line, -1)
	start := slices.IndexFunc(words, func(word string) bool { return word[0] == '#' })
	if start < 0 {
		return words, ""
	}
	return words[:start], strings.Join(words[start:], " ")[1:]
}
