package cloudinit

import (
	"errors"
	"regexp"
	"strings"
)

// markup matches Jinja's expressions, statements and comments.
var markup = regexp.MustCompile(jinjaExpression.String() + "|" + jinjaStatement.String())

// checkTemplate judges what can be judged of a Jinja template, whose output is only known on the machine.
func checkTemplate(text string) (warnings []Warning, err error) {
	_, body, _ := strings.Cut(strings.TrimSpace(text), "\n")
	if known(body) == "" && !strings.HasPrefix(strings.TrimSpace(body), "{") { // {% set … %} leaves nothing before the header
		return nil, &Error{2, 1, `the second line of a template must start with #cloud-config or #!`}
	}
	if known(markup.ReplaceAllStringFunc(body, standIn)) != "#cloud-config" {
		return nil, nil
	}
	found, err := checkConfig(markup.ReplaceAllStringFunc(text, standIn))
	for _, w := range found {
		if !strings.Contains(w.Text, standInLetter) {
			warnings = append(warnings, w)
		}
	}
	var fault *Error
	if !errors.As(err, &fault) {
		return warnings, err
	}
	lines := strings.Split(text, "\n")
	line := min(fault.Line, len(lines))
	switch {
	case !hasMarkup(strings.Join(lines[:line], "\n")):
		return nil, err
	case hasMarkup(lines[line-1]):
		return nil, nil
	}
	return []Warning{{Line: fault.Line, Text: err.Error() + " (unless what the template fills in mends it)"}}, nil
}

func hasMarkup(text string) bool {
	return strings.Contains(text, "{{") || strings.Contains(text, "{%") || strings.Contains(text, "{#")
}

// standInLetter is one that no key has.
const standInLetter = "ǂ"

// standIn replaces an expression by a word and other markup by spaces, and keeps lines and columns.
func standIn(found string) string {
	filler := " "
	if strings.HasPrefix(found, "{{") {
		filler = standInLetter
	}
	var out strings.Builder
	for _, c := range found {
		if c == '\n' {
			out.WriteRune(c)
			filler = " "
		} else {
			out.WriteString(filler)
		}
	}
	return out.String()
}
