// Package jinja finds errors that would stop cloud-init from rendering a Jinja template, and predicts what the output
// may look like.
package jinja

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// Template is the outline of a Jinja template. Its expressions are parsed but never evaluated.
type Template struct {
	pieces     []*piece
	references []reference
	assigned   map[string]int  // how often the template sets each name, in any scope
	testedKeys map[string]bool // strings in conditions, as in 'zone' in ds.meta_data
	// unavailable lists the filters, tests and tags that cloud-init's Jinja cannot run.
	unavailable []Problem
	// handlesMissing says that the template looks for MissingMarker itself, or adds keys to a mapping.
	handlesMissing bool
}

// piece is literal text, an expression, or a choice between branches.
type piece struct {
	line       int
	text       string
	expression string // with its braces
	branches   [][]*piece
	condition  string // of the first branch
}

// Problem is a mistake in a template.
type Problem struct {
	Line  int
	Text  string
	Fatal bool // rendering fails on every machine
	// Garbles says that the output has MissingMarker instead of a value on every machine.
	Garbles bool
}

// parser follows the grammar of Jinja 3 with the "do" extension. After the first error it sees only tokenEOF.
type parser struct {
	Template
	source      string
	tokens      []token
	at          int
	tagLine     int
	depth       int
	conditional int // how many enclosing blocks may not run
	indirect    int // how many enclosing constructs may keep a value out of the output
	err         error
}

func Parse(source string, firstLine int) (*Template, error) {
	p := &parser{source: source, tokens: lexTemplate(source, firstLine)}
	p.assigned, p.testedKeys = map[string]int{}, map[string]bool{}
	p.pieces, _ = p.body()
	p.handlesMissing = strings.Contains(source, "CI_MISSING") || slices.ContainsFunc(p.references, reference.addsKeys)
	return &p.Template, p.err
}

func (p *parser) peek(ahead int) token {
	if p.err != nil || p.at+ahead >= len(p.tokens) {
		return token{}
	}
	return p.tokens[p.at+ahead]
}

func (p *parser) sees(words ...string) bool {
	t := p.peek(0)
	return (t.kind == tokenName || t.kind == tokenOperator) && slices.Contains(words, t.text)
}

func (p *parser) accept(words ...string) bool {
	found := p.sees(words...)
	if found {
		p.at++
	}
	return found
}

func (p *parser) expect(word string) {
	if !p.accept(word) {
		p.unexpected()
	}
}

func (p *parser) take(kind tokenKind) token {
	t := p.peek(0)
	if t.kind != kind || p.err != nil {
		p.unexpected()
		return token{}
	}
	p.at++
	return t
}

func (p *parser) fail(line int, text string) {
	if p.err == nil {
		p.err = &pyyaml.Error{Line: line, Column: 1, Text: text}
	}
}

func (p *parser) unexpected() {
	t := p.peek(0)
	if t.kind == tokenError {
		p.fail(p.tagLine, t.text)
		return
	}
	p.fail(p.tagLine, fmt.Sprintf("unexpected %.30q", t.text))
}

// descend bounds the recursion. The caller defers its result.
func (p *parser) descend() func() {
	p.depth++
	if p.depth > pyyaml.MostLevels && p.err == nil {
		p.err = pyyaml.ErrTooMany
	}
	return func() { p.depth-- }
}

// body reads up to and including the name of one of the tags in ends, and returns that name.
func (p *parser) body(ends ...string) (pieces []*piece, end string) {
	defer p.descend()()
	openedAt := p.tagLine
	for p.peek(0).kind != tokenEOF {
		t := p.peek(0)
		p.at++
		p.tagLine = t.line
		switch {
		case t.kind == tokenError:
			p.fail(t.line, t.text)
		case t.kind == tokenText:
			pieces = append(pieces, &piece{line: t.line, text: t.text})
		case t.text == "{{":
			pieces = append(pieces, p.output(t))
		case p.sees(ends...):
			return pieces, p.take(tokenName).text
		default:
			pieces = append(pieces, p.statement()...)
		}
	}
	if len(ends) > 0 {
		p.fail(openedAt, "{% "+ends[0]+" %} is missing")
	}
	return pieces, ""
}

// block reads the end of an opening tag, and then its body.
func (p *parser) block(ends ...string) (pieces []*piece, end string) {
	p.accept(":")
	p.take(tokenClose)
	return p.body(ends...)
}

func (p *parser) output(open token) *piece {
	first, second := p.peek(0), p.peek(1)
	if InComment(p.source, open.offset) {
		defer p.indirectly()()
	}
	p.value(usePrinted, p.expression)
	end := p.take(tokenClose)
	if p.err != nil {
		return &piece{}
	}
	isLiteral := first.kind == tokenString && second.kind == tokenClose
	if isLiteral && !strings.Contains(first.text, `\`) {
		return &piece{line: open.line, text: unquoted(first)}
	}
	isSeparator := first.kind == tokenString && strings.TrimSpace(unquoted(first)) == "," && second.text == "if"
	if isSeparator { // {{ "," if not loop.last }}, in a loop that is outlined as one pass
		return &piece{}
	}
	return &piece{line: open.line, expression: "{{" + p.source[open.offset:end.offset] + "}}"}
}

// InComment reports whether an offset may be in a comment of YAML or a shell script.
func InComment(text string, offset int) bool {
	const longestLine = 1000 // bounds the time for a line with thousands of tags
	before := text[max(0, offset-longestLine):offset]
	before = before[strings.LastIndex(before, "\n")+1:]
	return strings.HasPrefix(before, "#") || strings.Contains(before, " #") || strings.Contains(before, "\t#")
}

// indirectly begins a construct whose values may not reach the output. The caller defers its result.
func (p *parser) indirectly() func() {
	p.indirect++
	return func() { p.indirect-- }
}

func unquoted(t token) string { return t.text[1 : len(t.text)-1] }

// statement reads a tag, with its body and its end tag if it has them.
func (p *parser) statement() (pieces []*piece) {
	name := p.take(tokenName)
	computed := []*piece{{line: name.line, expression: "{% " + name.text + " %}"}, {line: name.line, text: "\n"}}
	switch name.text {
	case "if":
		pieces = p.ifStatement()
	case "for":
		pieces = p.forStatement()
	case "set":
		p.setStatement()
	case "do":
		p.value(useTested, p.expression)
	case "print":
		p.value(usePrinted, p.expression)
		pieces = computed
	case "with":
		for more := p.peek(0).kind != tokenClose; more; more = p.accept(",") {
			p.targets()
			p.expect("=")
			p.expression()
		}
		pieces, _ = p.block("endwith")
	case "autoescape":
		p.expression()
		pieces, _ = p.block("endautoescape")
	case "block":
		blockName := p.take(tokenName)
		p.accept("scoped")
		p.accept("required")
		pieces, _ = p.block("endblock")
		p.accept(blockName.text)
	case "filter":
		p.filterChain()
		p.block("endfilter")
		pieces = computed
	case "macro":
		p.assigned[p.take(tokenName).text]++
		p.parameters()
		p.conditional++
		p.block("endmacro")
		p.conditional--
	case "call":
		if p.sees("(") {
			p.parameters()
		}
		p.primary()
		defer p.indirectly()()
		p.block("endcall")
		pieces = computed
	case "include", "import", "from", "extends":
		p.lacks("{% " + name.text + " %} cannot load other files in user data")
		for !slices.Contains([]tokenKind{tokenClose, tokenError, tokenEOF}, p.peek(0).kind) {
			p.assigned[p.peek(0).text]++
			p.at++
		}
	default:
		p.fail(p.tagLine, fmt.Sprintf("unexpected tag %.30q", name.text))
	}
	p.take(tokenClose)
	return pieces
}

func (p *parser) lacks(text string) {
	p.unavailable = append(p.unavailable, Problem{Line: p.tagLine, Text: text, Fatal: p.conditional == 0})
}

func (p *parser) ifStatement() []*piece {
	start := p.peek(0).offset
	p.value(useTested, p.operation)
	if p.err != nil {
		return nil
	}
	choice := &piece{condition: strings.TrimSpace(p.source[start:p.peek(0).offset])}
	p.conditional++
	branch, end := p.block("endif", "elif", "else")
	for end == "elif" {
		choice.branches = append(choice.branches, branch)
		p.value(useTested, p.operation)
		branch, end = p.block("endif", "elif", "else")
	}
	var otherwise []*piece
	if end == "else" {
		otherwise, _ = p.block("endif")
	}
	p.conditional--
	choice.branches = append(choice.branches, branch, otherwise)
	return []*piece{choice}
}

// forStatement outlines a loop as one pass through its body.
func (p *parser) forStatement() []*piece {
	p.targets()
	p.expect("in")
	p.value(useTested, p.operation)
	p.conditional++
	if p.accept("if") {
		p.value(useTested, p.expression)
	}
	p.accept("recursive")
	pieces, end := p.block("endfor", "else")
	if end == "else" {
		otherwise, _ := p.block("endfor")
		pieces = []*piece{{branches: [][]*piece{pieces, otherwise}}}
	}
	p.conditional--
	return pieces
}

func (p *parser) setStatement() {
	if p.peek(1).text == "." { // an attribute of a namespace
		p.take(tokenName)
		p.expect(".")
		p.take(tokenName)
	} else {
		p.targets()
	}
	if p.accept("=") {
		p.value(useStored, p.expression)
		return
	}
	if p.accept("|") {
		p.filterChain()
	}
	defer p.indirectly()()
	p.block("endset")
}

// targets reads the left side of an assignment.
func (p *parser) targets() {
	defer p.descend()()
	for {
		if p.accept("(") {
			p.targets()
			p.expect(")")
		} else {
			p.assigned[p.take(tokenName).text]++
		}
		if !p.accept(",") || p.sees(")") {
			return
		}
	}
}

func (p *parser) parameters() {
	p.expect("(")
	p.list(")", func() {
		p.assigned[p.take(tokenName).text]++
		if p.accept("=") {
			p.expression()
		}
	})
}
