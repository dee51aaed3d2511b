package bootmenu

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// The syntax is that of GRUB's manual, "Writing full configuration files directly".

// piece is a part of a word.
type piece struct {
	text     string // or the name of a variable
	variable bool
	quoted   bool
}

type word []piece

// bare returns the text of a word that has neither quotes nor variables, as a keyword must.
func (w word) bare() string {
	if len(w) != 1 || w[0].variable || w[0].quoted {
		return ""
	}
	return w[0].text
}

// statement is a command, or a construct if it has a keyword.
type statement struct {
	keyword   string // "if", "for", "while", "until" or "function"
	name      string // of a function, or of the variable of a for
	words     []word
	condition []statement
	body      []statement // also what a command has in braces
	otherwise []statement
}

// maxNesting limits constructs within each other, and calls of functions, files and menus.
const maxNesting = 64

// parser keeps its first error, and has no more text after it.
type parser struct {
	text  string
	at    int
	depth int
	err   error
}

func parse(text string) ([]statement, error) {
	p := &parser{text: strings.ReplaceAll(text, "\r", "")}
	if strings.Contains(text, "\x00") {
		p.fail()
	}
	list, _ := p.until("")
	return list, p.err
}

func (p *parser) fail() {
	if p.err == nil {
		p.err = fmt.Errorf("has unsupported syntax on line %d", 1+strings.Count(p.text[:p.at], "\n"))
	}
	p.at = len(p.text)
}

// peek returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	if p.at == len(p.text) {
		return 0
	}
	return p.text[p.at]
}

func (p *parser) take(prefix string) bool {
	found := strings.HasPrefix(p.text[p.at:], prefix)
	if found {
		p.at += len(prefix)
	}
	return found
}

// skip passes over comments and any of these bytes.
func (p *parser) skip(bytes string) {
	for {
		switch {
		case strings.IndexByte(bytes, p.peek()) >= 0:
			p.at++
		case p.peek() == '#':
			comment, _, _ := strings.Cut(p.text[p.at:], "\n")
			p.at += len(comment)
		case !p.take("\\\n"):
			return
		}
	}
}

const (
	blanks     = " \t"
	separators = " \t\n;"
	special    = separators + "{}|&<>\x00"
)

// until reads statements up to one of the ends, and returns which it was. The empty one is the end of the text.
func (p *parser) until(ends ...string) (list []statement, end string) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > maxNesting {
		p.fail()
	}
	for {
		p.skip(separators)
		switch {
		case p.peek() == 0:
			end = ""
		case p.take("}"):
			end = "}"
		default:
			first := p.word()
			end = first.bare()
			if !slices.Contains([]string{"then", "elif", "else", "fi", "do", "done"}, end) {
				list = append(list, p.statement(first))
				continue
			}
		}
		if !slices.Contains(ends, end) {
			p.fail()
		}
		return list, end
	}
}

func (p *parser) statement(first word) statement {
	s := statement{keyword: first.bare()}
	switch s.keyword {
	case "if":
		return p.conditional()
	case "while", "until":
		s.condition, _ = p.until("do")
		s.body, _ = p.until("done")
	case "for":
		words := p.words()
		before, _ := p.until("do")
		if len(words) < 2 || words[1].bare() != "in" || len(before) > 0 {
			p.fail()
			return s
		}
		s.name, s.words = words[0].bare(), words[2:]
		s.body, _ = p.until("done")
	case "function":
		p.skip(blanks)
		s.name = p.word().bare()
		p.skip(separators)
		if !p.take("{") {
			p.fail()
		}
		s.body, _ = p.until("}")
	default:
		s = statement{words: append([]word{first}, p.words()...)}
		if p.take("{") {
			s.body, _ = p.until("}")
		}
	}
	return s
}

// conditional reads what follows an if or an elif.
func (p *parser) conditional() statement {
	s := statement{keyword: "if"}
	s.condition, _ = p.until("then")
	var end string
	s.body, end = p.until("elif", "else", "fi")
	switch end {
	case "elif":
		p.depth++
		s.otherwise = []statement{p.conditional()}
		p.depth--
	case "else":
		s.otherwise, _ = p.until("fi")
	}
	return s
}

// words reads up to the end of a command.
func (p *parser) words() (list []word) {
	for {
		p.skip(blanks)
		if strings.IndexByte("\n;{}\x00", p.peek()) >= 0 {
			return list
		}
		list = append(list, p.word())
	}
}

func (p *parser) word() (w word) {
	for strings.IndexByte(special, p.peek()) < 0 {
		switch {
		case p.take("\\\n"):
		case p.take(`\`):
			w = append(w, piece{text: p.oneByte(), quoted: true})
		case p.take("'"):
			w = append(w, piece{text: p.upTo("'"), quoted: true})
			p.oneByte()
		case p.take(`"`), p.take(`$"`): // the second is translated if it is shown
			w = append(w, p.doubleQuoted()...)
		case p.peek() == '$':
			w = append(w, p.variable(false))
		default:
			w = append(w, piece{text: p.upTo(special + `\'"$`)})
		}
	}
	if len(w) == 0 {
		p.fail()
	}
	return w
}

func (p *parser) oneByte() string {
	if p.peek() == 0 {
		p.fail()
		return ""
	}
	p.at++
	return p.text[p.at-1 : p.at]
}

// upTo reads until one of these bytes, or the end.
func (p *parser) upTo(bytes string) string {
	from := p.at
	for p.peek() != 0 && strings.IndexByte(bytes, p.peek()) < 0 {
		p.at++
	}
	return p.text[from:p.at]
}

func (p *parser) doubleQuoted() word {
	w := word{{quoted: true}}
	for p.err == nil && !p.take(`"`) {
		switch {
		case p.take("\\\n"):
		case p.take(`\$`), p.take(`\"`), p.take(`\\`):
			w = append(w, piece{text: p.text[p.at-1 : p.at], quoted: true})
		case p.peek() == '$':
			w = append(w, p.variable(true))
		default:
			w = append(w, piece{text: p.oneByte() + p.upTo(`\"$`), quoted: true})
		}
	}
	return w
}

const variableName = `([A-Za-z_]\w*|\d+|[?#*@])`

var variableUse = lazyregexp.New(`^\$(?:` + variableName + `|\{` + variableName + `\})`)

func (p *parser) variable(quoted bool) piece {
	const longest = 256
	match := variableUse.FindStringSubmatch(p.text[p.at:min(p.at+longest, len(p.text))])
	if match == nil || len(match[0]) == longest {
		p.fail()
		return piece{}
	}
	p.at += len(match[0])
	return piece{text: match[1] + match[2], variable: true, quoted: quoted}
}
