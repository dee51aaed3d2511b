package pyyaml

import "strings"

// after says what stands before a value, which decides the forms that it may take.
type after int

const (
	afterKey       after = iota // no list or mapping begins on the key's line; a list may stand right below the key
	afterDash                   // a list or a mapping may begin on the same line
	afterLoneSign               // a ? or a : that begins a line allows both
	longestBareKey = 1024
)

// block reads a value that is laid out by indentation. outer is the column of the key or dash that owns it.
func (r *reader) block(outer int, before after) *Node {
	return r.labelledBlock(outer, before, label{})
}

// labelledBlock is block for a value whose anchor or tag may have stood on an earlier line.
func (r *reader) labelledBlock(outer int, before after, above label) *Node {
	defer r.enter()()
	empty := r.nothing()
	r.skip()
	if !r.belongsTo(outer, before) {
		return r.labelled(empty, above)
	}
	mayNest := !r.lineBegun || before != afterKey
	if r.atSign('-') && mayNest {
		return r.labelled(r.blockList(outer), above)
	}
	if r.atSign('?') && mayNest {
		return r.labelled(r.blockMapping(r.Position, nil), above)
	}
	start := r.Position
	own := r.label()
	if own.isSet() && !r.lineBegun {
		if before == afterLoneSign {
			before = afterKey
		}
		return r.labelledBlock(outer, before, r.joined(above, own))
	}
	if r.peek(0) == '|' || r.peek(0) == '>' {
		return r.labelled(r.blockText(outer), r.joined(above, own))
	}
	n := r.inline(outer, false, own)
	if mayNest && r.atColonOf(start, false) {
		return r.labelled(r.blockMapping(start, r.labelled(n, own)), above)
	}
	return r.labelled(n, r.joined(above, own))
}

// belongsTo reports whether what comes next is the value of a key or dash in the column outer.
func (r *reader) belongsTo(outer int, before after) bool {
	switch {
	case r.atDocumentEnd():
		return false
	case r.lineBegun || r.Column > outer:
		return true
	case r.Column < outer:
		return false
	}
	return r.peek(0) == '|' || r.peek(0) == '>' || (r.atSign('-') && before != afterDash)
}

// atColonOf reports whether what began at start is a key. It passes over the spaces before the colon.
func (r *reader) atColonOf(start Position, inBrackets bool) bool {
	r.spaces()
	isColon := r.atSign(':') || (inBrackets && r.peek(0) == ':')
	return isColon && r.Line == start.Line && r.Column-start.Column <= longestBareKey
}

// continues reports whether a list or mapping in a column has another line.
func (r *reader) continues(column int) bool {
	r.skip()
	if r.atDocumentEnd() {
		return false
	}
	if r.lineBegun || r.Column > column {
		r.failStray()
		return false
	}
	return r.Column == column
}

func (r *reader) blockList(outer int) *Node {
	list := &Node{At: r.Position, Kind: IsList}
	for {
		r.next()
		r.addItem(list, r.block(list.At.Column, afterDash))
		if !r.continues(list.At.Column) {
			return list
		}
		if !r.atSign('-') {
			if list.At.Column > outer {
				r.fail(r.Position, "expected a list item: start this line with a dash and a space, or change its indentation")
			}
			return list
		}
	}
}

// blockMapping reads a mapping whose first key may have been read already.
func (r *reader) blockMapping(start Position, key *Node) *Node {
	var pairs []pair
	for {
		if key == nil && r.atSign('?') {
			pairs = append(pairs, r.explicitPair(start.Column))
		} else {
			if key == nil {
				key = r.blockKey(start.Column)
			}
			r.next()
			pairs = append(pairs, pair{key, r.block(start.Column, afterKey)})
		}
		key = nil
		if !r.continues(start.Column) {
			return r.mapping(start, pairs)
		}
	}
}

func (r *reader) blockKey(column int) *Node {
	start := r.Position
	if r.atSign('-') {
		r.fail(start, "unexpected list item in a mapping: indent it under its key, or remove the dash")
	}
	own := r.label()
	key := r.labelled(r.inline(column, false, own), own)
	if !r.atColonOf(start, false) {
		r.fail(start, "expected a key: use key: value, with a space after the colon, or indent this line if it continues the line above")
	}
	return key
}

// explicitPair reads "? key" and the ": value" that may follow on a line of its own.
func (r *reader) explicitPair(column int) pair {
	r.next()
	p := pair{r.block(column, afterLoneSign), r.nothing()}
	if r.continues(column) && r.atSign(':') {
		r.next()
		p.value = r.block(column, afterLoneSign)
	}
	return p
}

// inline reads a value that does not depend on indentation for its structure. Its label has been read.
func (r *reader) inline(outer int, inBrackets bool, own label) *Node {
	c := r.peek(0)
	switch {
	case c == '*' && !own.isSet():
		return r.alias()
	case c == '[' || c == '{':
		return r.brackets()
	case c == '"' || c == '\'':
		return r.quotedText()
	case r.atBareText(inBrackets):
		return r.bareText(outer, inBrackets)
	case own.isSet() && (c == end || strings.ContainsRune(":,]}", c)):
	case r.atSign('-'):
		r.fail(r.Position, "a list cannot start here: put each item and its dash on a separate line, or use [a, b]")
	default:
		r.fail(r.Position, "a value cannot begin with %q: %s", c, quoteIt)
	}
	return r.nothing()
}

// brackets reads [a, b] or {a: b}.
func (r *reader) brackets() *Node {
	defer r.enter()()
	start := r.Position
	opening, closing := r.next(), ']'
	if opening == '{' {
		closing = '}'
	}
	goesOn := func() bool {
		r.skip()
		if r.atDocumentEnd() {
			r.fail(start, "this %c is never closed: add %c, or %s", opening, closing, quoteIt)
		}
		return r.err == nil && r.peek(0) != closing
	}
	list := &Node{At: start, Kind: IsList}
	var pairs []pair
	for goesOn() {
		p, isPair := r.bracketEntry()
		switch {
		case opening == '{':
			pairs = append(pairs, p)
		case isPair:
			r.addItem(list, r.mapping(p.key.At, []pair{p}))
		default:
			r.addItem(list, p.key)
		}
		if !goesOn() {
			break
		}
		if r.peek(0) == '?' || (r.Line == start.Line && r.peek(0) != ',') {
			r.fail(r.Position, "unexpected %q between %c and %c: quote the item, or add the missing comma or %[3]c", r.peek(0), opening, closing)
		} else if r.peek(0) != ',' {
			r.fail(r.Position, "expected a comma, or a %c to close the %c on line %d", closing, opening, start.Line)
		}
		r.next()
	}
	r.next()
	if opening == '{' {
		return r.mapping(start, pairs)
	}
	return list
}

// bracketEntry reads what stands between two commas. A value without a colon is returned as the key.
func (r *reader) bracketEntry() (p pair, isPair bool) {
	start := r.Position
	explicit := r.peek(0) == '?'
	if explicit {
		r.next()
		p.key = r.bracketValue(":,]}")
		r.skip()
	} else {
		p.key = r.bracketValue("")
	}
	p.value = r.nothing()
	if r.atColonOf(start, true) || (explicit && r.peek(0) == ':') {
		r.next()
		p.value = r.bracketValue(",]}")
		return p, true
	}
	return p, explicit
}

// bracketValue reads a value, which may be left out before one of the given characters.
func (r *reader) bracketValue(emptyBefore string) *Node {
	r.skip()
	if r.atDocumentEnd() || strings.ContainsRune(emptyBefore, r.peek(0)) {
		return r.nothing()
	}
	if r.peek(0) == ',' {
		r.fail(r.Position, "unexpected comma: remove it")
	}
	own := r.label()
	return r.labelled(r.inline(0, true, own), own)
}

type pair struct{ key, value *Node }

func (r *reader) addItem(list, item *Node) {
	list.Items = append(list.Items, r.value(item))
	r.count(list, item)
}

func (r *reader) count(outer, inner *Node) {
	outer.size += inner.size + 1
	outer.HasAnchor = outer.HasAnchor || inner.HasAnchor
	if outer.size > mostNodes {
		r.stop(ErrTooMany)
	}
}

// mapping resolves merges (<<) and repeated keys.
func (r *reader) mapping(at Position, pairs []pair) *Node {
	m := &Node{At: at, Kind: IsMapping}
	var inherited, own []Entry
	for _, p := range pairs {
		r.count(m, p.value)
		r.checkType(p.key)
		switch {
		case r.err != nil:
			return m
		case p.key.Kind == IsMapping && p.key.At == Position{at.Line, at.Column + 1}:
			r.fail(at, `{{ … }} is substituted only in user data whose first line is "## template: jinja"; for literal text, %s`, quoteIt)
		case p.key.Kind == IsMapping || p.key.Kind == IsList:
			r.fail(p.key.At, "a %s cannot be a key: %s", p.key.Kind, quoteIt)
		case p.key.Tag == "merge":
			inherited = append(inherited, r.inheritedFrom(p.value)...)
		default:
			own = append(own, Entry{p.key.Read, p.key.At, r.value(p.value)})
		}
	}
	index := map[string]int{}
	isOwn := map[string]bool{}
	for n, e := range append(inherited, own...) {
		if isOwn[e.Key] {
			m.Repeats = append(m.Repeats, Repeat{m.Entries[index[e.Key]], e})
		}
		isOwn[e.Key] = n >= len(inherited)
		if i, repeated := index[e.Key]; repeated {
			m.Entries[i] = e
			continue
		}
		index[e.Key] = len(m.Entries)
		m.Entries = append(m.Entries, e)
	}
	return m
}

// inheritedFrom lists the entries of a merge, with those that win last.
func (r *reader) inheritedFrom(value *Node) (all []Entry) {
	sources := []*Node{value}
	if value.Kind == IsList {
		sources = value.Items
	}
	for i := len(sources) - 1; i >= 0; i-- {
		if sources[i].Kind != IsMapping {
			r.fail(sources[i].At, "<< requires a mapping, as in <<: *name, but this is %s", Describe(sources[i]))
		}
		all = append(all, sources[i].Entries...)
	}
	return all
}
