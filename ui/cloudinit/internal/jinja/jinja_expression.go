package jinja

import (
	"fmt"
	"slices"
)

// The filters and tests of Jinja 3.1. cloud-init adds none, unlike Ansible and Salt.
var (
	isJinjaFilter = among(`abs attr batch capitalize center count d default dictsort e escape filesizeformat first float
		forceescape format groupby indent int items join last length list lower map max min pprint random reject rejectattr
		replace reverse round safe select selectattr slice sort string striptags sum title tojson trim truncate unique upper
		urlencode urlize wordcount wordwrap xmlattr`)
	isJinjaTest = among(`boolean callable defined divisibleby eq equalto escaped even false filter float ge greaterthan gt
		in integer iterable le lessthan lower lt mapping ne none number odd sameas sequence string test true undefined upper`)
	// isTextFilter lists the filters that turn an undefined value into MissingMarker.
	isTextFilter = among("capitalize center e escape forceescape lower replace safe string title trim upper")
)

// usage is what a tag does with the value of its expression.
type usage int

const (
	useTested usage = iota // an undefined value does no harm
	usePrinted
	useStored
)

// reference is one use of a variable, such as ds.meta_data.hostname.
type reference struct {
	line        int
	path        []string
	use         usage
	storedIn    string // the name that {% set %} gives it
	conditional bool   // it may never be evaluated
	needsValue  bool   // it is called, serialized or used in arithmetic, which fails if it is undefined
	isAlone     bool   // it is the whole expression
	becomesText bool   // it is alone, concatenated or given to a text filter, and nothing around it can drop the text
}

// printsMarker reports whether the output always has MissingMarker if the variable is undefined.
func (r reference) printsMarker() bool { return r.use == usePrinted && r.becomesText && !r.conditional }

func (r reference) addsKeys() bool {
	last := r.path[len(r.path)-1]
	return last == "update" || last == "setdefault"
}

// value reads the whole expression of a tag, which may be a tuple, and notes how its variables are used.
func (p *parser) value(use usage, item func()) {
	start, references, unavailable := p.at, len(p.references), len(p.unavailable)
	item()
	for p.accept(",") && p.peek(0).kind != tokenClose {
		item()
	}
	uses := func(words ...string) bool {
		return slices.ContainsFunc(p.tokens[start:p.at], func(t token) bool { return slices.Contains(words, t.text) })
	}
	shortCircuits := uses("if", "and", "or")
	compares := uses("is", "not", "in", "==", "!=")
	isPrinted := use == usePrinted
	if shortCircuits || compares || uses("default", "d") {
		use = useTested
	}
	for _, t := range p.tokens[start:p.at] {
		if use == useTested && t.kind == tokenString {
			p.testedKeys[unquoted(t)] = true
		}
	}
	for i := references; i < len(p.references); i++ {
		r := &p.references[i]
		r.use, r.conditional = use, shortCircuits || p.conditional > 0
		if isPrinted && r.becomesText && !shortCircuits && !compares { // the default is for another variable, or too late
			r.use = usePrinted
		}
		if use == useStored {
			r.storedIn = p.tokens[start-2].text
		}
	}
	if shortCircuits {
		for i := unavailable; i < len(p.unavailable); i++ {
			p.unavailable[i].Fatal = false
		}
	}
}

func (p *parser) expression() {
	p.operation()
	for p.accept("if") {
		p.operation()
		if p.accept("else") {
			p.operation()
		}
	}
}

// operation reads operands and binary operators. Precedence does not affect whether they are valid.
func (p *parser) operation() {
	for {
		if p.accept("not") {
			continue
		}
		p.operand()
		for p.binaryOperator() {
			p.operand()
		}
		if !p.accept("and", "or") {
			return
		}
	}
}

var arithmetic = []string{"+", "-", "*", "/", "//", "%", "**", "<", "<=", ">", ">="}

func (p *parser) binaryOperator() bool {
	if p.peek(1).text == "in" {
		p.accept("not")
	}
	return p.accept(arithmetic...) || p.accept("~", "==", "!=", "in")
}

func (p *parser) operand() {
	for p.sees("-", "+") {
		p.at++
	}
	p.primary()
	for {
		switch {
		case p.accept("|"):
			p.filterChain()
		case p.accept("is"):
			p.test()
		case p.accept("("):
			p.arguments()
		default:
			return
		}
	}
}

func (p *parser) primary() {
	defer p.descend()()
	switch kind := p.peek(0).kind; {
	case kind == tokenName:
		p.variable()
	case kind == tokenNumber:
		p.at++
	case kind == tokenString:
		for p.peek(0).kind == tokenString {
			p.at++
		}
	case p.accept("("):
		p.list(")", p.expression)
	case p.accept("["):
		defer p.indirectly()()
		p.list("]", p.expression)
	case p.accept("{"):
		defer p.indirectly()()
		p.list("}", func() {
			p.expression()
			p.expect(":")
			p.expression()
		})
	default:
		p.unexpected()
	}
	p.postfix()
}

// variable reads a name and the constant keys after it.
func (p *parser) variable() {
	before := p.tokens[p.at-1].text
	afterOperator := before == "+" || before == "-"
	name := p.take(tokenName)
	r := reference{line: name.line, path: []string{name.text}, conditional: true}
	for {
		key := p.peek(1)
		switch {
		case p.sees(".") && key.kind == tokenName:
			r.path = append(r.path, key.text)
			p.at += 2
		case p.sees("[") && key.kind == tokenString && p.peek(2).text == "]":
			r.path = append(r.path, unquoted(key))
			p.at += 3
		default:
			r.isAlone = slices.Contains([]string{"{{", "print", "="}, before) && p.peek(0).kind == tokenClose
			if p.sees("|") {
				r.needsValue = slices.Contains([]string{"tojson", "int", "float"}, key.text)
				r.becomesText = isTextFilter(key.text)
			} else {
				r.needsValue = afterOperator || p.sees(arithmetic...) || p.sees("(", "[", ".")
				r.becomesText = r.isAlone || before == "~" || p.sees("~")
			}
			r.becomesText = r.becomesText && p.indirect == 0
			p.references = append(p.references, r)
			return
		}
	}
}

func (p *parser) postfix() {
	for {
		switch {
		case p.sees(".") && p.peek(1).kind == tokenNumber:
			p.at += 2
		case p.accept("."):
			p.take(tokenName)
		case p.accept("["):
			p.list("]", p.subscript)
		case p.accept("("):
			p.arguments()
		default:
			return
		}
	}
}

// subscript reads an index, or a slice of up to three parts.
func (p *parser) subscript() {
	defer p.indirectly()()
	if !p.sees(":") {
		p.expression()
	}
	for range 2 {
		if p.accept(":") && !p.sees(":", "]", ",") {
			p.expression()
		}
	}
	if p.sees(",") && p.peek(1).text == "]" {
		p.unexpected()
	}
}

// list reads comma-separated items and the closing bracket.
func (p *parser) list(closer string, item func()) {
	defer p.descend()()
	for !p.sees(closer) {
		item()
		if !p.accept(",") {
			break
		}
	}
	p.expect(closer)
}

func (p *parser) arguments() {
	defer p.indirectly()()
	named := false
	p.list(")", func() {
		switch {
		case p.peek(0).kind == tokenName && p.peek(1).text == "=":
			p.at += 2
			named = true
		case p.accept("*", "**"):
			named = true
		case named:
			p.fail(p.tagLine, "a positional argument follows a keyword argument")
		}
		p.expression()
	})
}

func (p *parser) filterChain() {
	for {
		p.builtin("filter", isJinjaFilter)
		if p.accept("(") {
			p.arguments()
		}
		if !p.accept("|") {
			return
		}
	}
}

func (p *parser) test() {
	p.accept("not")
	p.builtin("test", isJinjaTest)
	hasArgument := p.sees("[", "{") || slices.Contains([]tokenKind{tokenName, tokenString, tokenNumber}, p.peek(0).kind)
	if hasArgument && !p.sees("else", "or", "and") {
		p.primary()
	}
}

func (p *parser) builtin(what string, exists func(string) bool) {
	name := p.take(tokenName).text
	if !exists(name) {
		p.lacks(fmt.Sprintf("cloud-init's Jinja has no %s %.60q", what, name))
	}
	for p.accept(".") { // ansible.utils.ipaddr
		p.take(tokenName)
	}
}
