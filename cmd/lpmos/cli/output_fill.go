package cli

import "unicode/utf8"

func TextWidth(text string) int { return utf8.RuneCountInString(text) }

// FillLines joins words into a first line of one width, and further lines of another.
func FillLines(words []string, width, furtherWidth int) []string {
	var lines []string
	for len(words) > 0 {
		line := words[0]
		words = words[1:]
		for len(words) > 0 && TextWidth(line)+1+TextWidth(words[0]) <= width {
			line += " " + words[0]
			words = words[1:]
		}
		lines = append(lines, line)
		width = furtherWidth
	}
	return lines
}
