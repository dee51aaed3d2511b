package pyyaml

import (
	"cmp"
	"strings"
)

// label is the anchor (&name) and the tag (!!type) that may stand before a value.
type label struct {
	at          Position
	anchor, tag string
}

func (l label) isSet() bool { return l.anchor != "" || l.tag != "" }

// label reads what there is of a label on one line, and the white space after it.
func (r *reader) label() (l label) {
	for line := r.Line; r.Line == line; r.skip() {
		at := r.Position
		switch r.peek(0) {
		case '&':
			name := r.name()
			if _, taken := r.anchors[name]; taken {
				r.fail(at, "duplicate anchor &%.40s: rename one of them", name)
			}
			r.anchors[name] = nil
			l = r.joined(l, label{at: at, anchor: name})
		case '!':
			l = r.joined(l, label{at: at, tag: r.tag()})
		default:
			return l
		}
	}
	return l
}

func (r *reader) joined(a, b label) label {
	if (a.anchor != "" && b.anchor != "") || (a.tag != "" && b.tag != "") {
		r.fail(b.at, "a value can have at most one anchor (&) and one tag (!): %s", quoteIt)
	}
	return label{cmp.Or(a.at, b.at), cmp.Or(a.anchor, b.anchor), cmp.Or(a.tag, b.tag)}
}

// name reads &name or *name.
func (r *reader) name() string {
	at := r.Position
	sign := r.next()
	name := r.until(func(c rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_", c)
	})
	isEnded := isBlank(r.peek(0)) || strings.ContainsRune("?:,]}%@`", r.peek(0))
	if name == "" || !isEnded {
		r.fail(at, "a value cannot begin with %q: %s", sign, quoteIt)
	}
	return name
}

func (r *reader) alias() *Node {
	at := r.Position
	name := r.name()
	n := r.anchors[name]
	if n == nil {
		r.fail(at, "a value that starts with * is a YAML alias, but no matching anchor is defined: %s", quoteIt)
		return r.nothing()
	}
	return n
}

// kindsOfTags are the tags that cloud-init's parser knows, and what each may stand before.
var kindsOfTags = map[string]Kind{
	"str": IsText, "int": IsText, "float": IsText, "bool": IsText, "null": IsText, "binary": IsText, "timestamp": IsText,
	"python/unicode": IsText, "merge": IsText, "seq": IsList, "omap": IsList, "pairs": IsList, "map": IsMapping, "set": IsMapping,
}

// anyTag is the tag that leaves the type to the value.
const anyTag = "!"

func (r *reader) tag() string {
	at := r.Position
	written := r.until(isBlank)
	name, isStandard := strings.CutPrefix(written, "!!")
	if long, ok := strings.CutPrefix(written, "!<tag:yaml.org,2002:"); ok {
		name, isStandard = strings.CutSuffix(long, ">")
	}
	if isStandard && kindsOfTags[name] != "" {
		return name
	}
	if written != anyTag && !r.hasTagHandles {
		// The value is not repeated, since it is often a password.
		r.fail(at, "YAML treats a value that starts with ! as a tag: %s", quoteIt)
	}
	return anyTag
}

// labelled gives a value its type and its anchor.
func (r *reader) labelled(n *Node, l label) *Node {
	if r.err != nil {
		return n
	}
	isPlain := n.Kind == IsText || n.Kind == IsNothing
	switch want := kindsOfTags[l.tag]; {
	case want == IsText && isPlain:
		typed := *n
		n = &typed
		n.setType(l.tag)
	case want != "" && want != n.Kind:
		r.fail(l.at, "!!%s requires a %s, but this is %s: remove the tag", l.tag, want, Describe(n))
	}
	if l.anchor != "" {
		n.HasAnchor = true
		r.anchors[l.anchor] = n
	}
	return n
}
