package planner

import "strings"

// outline is a key of a YAML text with what stands below it, an item of a list, or a value. The planner links
// no parser, and needs only a few values of a file that the API has already checked.
type outline struct {
	text  string
	below []*outline
}

const listItem = "-"

// get returns an empty outline if there is no such key.
func (o *outline) get(key string) *outline {
	for _, child := range o.below {
		if child.text == key {
			return child
		}
	}
	return &outline{}
}

// value is the first value or key below o, or "".
func (o *outline) value() string {
	if len(o.below) == 0 {
		return ""
	}
	return o.below[0].text
}

// values are the items of a list. A mapping among them gives its first key.
func (o *outline) values() (all []string) {
	for _, item := range o.below {
		if item.text == listItem {
			all = append(all, item.value())
		} else {
			all = append(all, item.text)
		}
	}
	return all
}

// outliner has what is open at the place that is being read.
type outliner struct {
	open     []openOutline
	brackets []int // the places in open at which they began
}

type openOutline struct {
	*outline
	column int
	isList bool // in square brackets
}

// readOutline understands indentation, brackets, quotes and comments. For a text with anything else, such as an
// alias, it returns an empty outline rather than a wrong one.
func readOutline(text string) *outline {
	root := &outline{}
	r := outliner{open: []openOutline{{outline: root, column: -1}}}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n") + " "
		rest := strings.TrimLeft(line, " \t")
		for rest != "" && rest[0] != '#' {
			size := r.read(rest, len(line)-len(rest))
			if size == 0 {
				return &outline{}
			}
			rest = strings.TrimLeft(rest[size:], " \t")
		}
	}
	return root
}

// read takes the sign or word with which text begins, and returns its size, or 0 if it is not understood.
func (r *outliner) read(text string, column int) (size int) {
	inBrackets, isItem := len(r.brackets) > 0, strings.HasPrefix(text, "- ")
	if isItem {
		column++ // a list need not be indented below its key
	}
	for !inBrackets && r.top().column >= column {
		r.open = r.open[:len(r.open)-1]
	}
	switch sign := text[0]; {
	case isItem:
		r.open = append(r.open, openOutline{outline: r.add(listItem), column: column})
	case sign == '[' || sign == '{':
		owner := r.top().outline
		if r.top().isList {
			owner = r.add(listItem)
		}
		r.brackets = append(r.brackets, len(r.open))
		r.open = append(r.open, openOutline{outline: owner, isList: sign == '['})
	case inBrackets && sign == ',':
		r.open = r.open[:r.brackets[len(r.brackets)-1]+1]
	case inBrackets && (sign == ']' || sign == '}'):
		last := len(r.brackets) - 1
		r.open, r.brackets = r.open[:r.brackets[last]], r.brackets[:last]
	case strings.ContainsAny(text[:1], "&*!|>?"):
		return 0
	default:
		word, size := firstWord(text, inBrackets)
		added := r.add(word)
		if !strings.HasPrefix(text[size:], ":") {
			return size
		}
		r.open = append(r.open, openOutline{outline: added, column: column})
		return size + 1
	}
	return 1
}

func (r *outliner) top() openOutline { return r.open[len(r.open)-1] }

func (r *outliner) add(text string) *outline {
	parent, child := r.top(), &outline{text: text}
	parent.below = append(parent.below, child)
	return child
}

// firstWord returns a key or value without its quotes. size is 0 if it has escapes, or its quotes do not end.
func firstWord(text string, inBrackets bool) (word string, size int) {
	if text[0] == '"' || text[0] == '\'' {
		word, _, ends := strings.Cut(text[1:], text[:1])
		if !ends || strings.Contains(word, `\`) {
			return "", 0
		}
		return word, len(word) + 2
	}
	for ; size < len(text); size++ {
		rest := text[size:]
		if strings.HasPrefix(rest, ": ") || strings.HasPrefix(rest, " #") || inBrackets && strings.ContainsAny(rest[:1], ",]}") {
			break
		}
	}
	return strings.TrimSpace(text[:size]), size
}
