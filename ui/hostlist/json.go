package hostlist

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// jsonParser reads JSON with line numbers and with what Kea adds to it: comments, includes and
// trailing commas.
type jsonParser struct {
	*reader
	text     string
	at, line int
}

// looseNumber is a number as Kea takes it, such as .5, or digits with leading zeros.
var looseNumber = lazyregexp.New(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$`)

// readJSON reads one document, or several in a row as jq prints them.
func (r *reader) readJSON(text string) error {
	p := &jsonParser{reader: r, text: text, line: 1}
	var docs []node
	for p.peek() != 0 {
		doc, err := p.value(0)
		if err == nil && p.take(':') { // one key, cut out of a larger file
			var inner node
			inner, err = p.value(0)
			inner.key = doc.text
			doc = node{isMap: true, children: []node{inner}}
		}
		switch {
		case err != nil:
			return err
		case doc.get("arguments").get("Dhcp4").isMap: // the answer to config-get
			r.readKea(doc.get("arguments").get("Dhcp4"))
		case doc.get("Dhcp4").isMap:
			r.readKea(doc.get("Dhcp4"))
		case doc.get("subnet4").isList:
			r.readKea(doc)
		default:
			docs = append(docs, doc)
		}
		p.take(',')
	}
	return r.readDocuments(docs)
}

// peek skips space and comments and returns the next byte, or 0 at the end.
func (p *jsonParser) peek() byte {
	for p.at < len(p.text) {
		rest := p.text[p.at:]
		after := rest[1:]
		switch {
		case strings.IndexByte(" \t\r\n", rest[0]) >= 0:
		case rest[0] == '#', strings.HasPrefix(rest, "//"):
			_, after, _ = strings.Cut(rest, "\n")
		case strings.HasPrefix(rest, "/*"):
			_, after, _ = strings.Cut(rest[2:], "*/")
		case strings.HasPrefix(rest, "<?"):
			p.gaps.addInclude(p.line)
			_, after, _ = strings.Cut(rest, "?>")
		default:
			return rest[0]
		}
		p.line += strings.Count(rest[:len(rest)-len(after)], "\n")
		p.at = len(p.text) - len(after)
	}
	return 0
}

func (p *jsonParser) take(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.at++
	return true
}

func (p *jsonParser) expected(what string) error {
	column := utf8.RuneCountInString(p.text[strings.LastIndex(p.text[:p.at], "\n")+1:p.at]) + 1
	if p.at == len(p.text) {
		return fmt.Errorf("line %d, column %d: unexpected end of JSON; check that the file is complete", p.line, column)
	}
	return fmt.Errorf("line %d, column %d: invalid JSON: expected %s", p.line, column, what)
}

func (p *jsonParser) value(depth int) (n node, err error) {
	before := p.at
	c := p.peek()
	n.line = p.line
	switch {
	case !p.spend(2 * cellOverhead):
		return n, p.overLimit
	case depth > maxDepth:
		return n, p.expected("fewer levels of nesting")
	case c == '{' || c == '[':
		p.at++
		n.isMap, n.isList = c == '{', c == '['
		n.children, err = p.children(n.isMap, depth+1)
	case c == '"':
		n.text, err = p.string()
	default:
		rest := p.text[p.at:]
		word := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789+-.Eaeflnrstu"))]
		included := depth > 0 && strings.Contains(p.text[before:p.at], "<?")
		if !json.Valid([]byte(word)) && !looseNumber.MatchString(word) && !included {
			return n, p.expected(`a value, such as "text"`)
		}
		if p.at += len(word); word != "null" {
			n.text = word
		}
	}
	return n, err
}

func (p *jsonParser) children(isMap bool, depth int) (all []node, err error) {
	end := byte(']')
	if isMap {
		end = '}'
	}
	for !p.take(end) {
		if p.take(',') {
			continue
		}
		var key string
		if isMap {
			if key, err = p.string(); err != nil {
				return nil, err
			}
			if !p.take(':') {
				return nil, p.expected("a colon")
			}
		}
		child, err := p.value(depth)
		if err != nil {
			return nil, err
		}
		child.key = key
		if all = append(all, child); p.peek() != ',' && p.peek() != end {
			return nil, p.expected("a comma or " + string(end))
		}
	}
	return all, nil
}

func (p *jsonParser) string() (s string, err error) {
	end := p.at + 1
	for ; end < len(p.text) && p.text[end] != '"'; end++ {
		if p.text[end] == '\\' {
			end++
		}
	}
	if end < len(p.text) && p.text[p.at] == '"' && !strings.ContainsFunc(p.text[p.at:end], needsDecoding) {
		s, p.at = strings.Clone(p.text[p.at+1:end]), end+1 // json.Unmarshal would take most of the parser's time
		return s, nil
	}
	if end >= len(p.text) || json.Unmarshal([]byte(p.text[p.at:end+1]), &s) != nil {
		return "", p.expected("a string in straight double quotes, on one line")
	}
	p.at = end + 1
	return s, nil
}

func needsDecoding(r rune) bool { return r == '\\' || r < ' ' || r == utf8.RuneError }
