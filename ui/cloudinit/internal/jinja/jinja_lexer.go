package jinja

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

type tokenKind int

const (
	tokenEOF   tokenKind = iota
	tokenText            // outside of tags, after whitespace control
	tokenOpen            // {{ or {%
	tokenClose           // }} or %}
	tokenName
	tokenString
	tokenNumber
	tokenOperator
	tokenError // its text is the message; always the last token
)

type token struct {
	kind   tokenKind
	text   string
	line   int
	offset int
}

var (
	TagStart = lazyregexp.New(`\{[{%#][-+]?`)
	rawStart = lazyregexp.New(`^\s*raw\s*(-%\}\s*|%\})`)
	rawEnd   = lazyregexp.New(`\{%[-+]?\s*endraw\s*(\+%\}|-%\}\s*|%\}\n?)`)
	// tagEnds include the whitespace that they remove. cloud-init sets trim_blocks, which removes one newline.
	tagEnds = map[string]*lazyregexp.Regexp{
		"{{": lazyregexp.New(`^(-\}\}\s*|\}\})`),
		"{%": lazyregexp.New(`^(\+%\}|-%\}\s*|%\}\n?)`),
		"{#": lazyregexp.New(`\+#\}|-#\}\s*|#\}\n?`),
	}
	tokenPatterns = []struct {
		kind    tokenKind
		pattern *lazyregexp.Regexp
	}{
		{tokenName, lazyregexp.New(`^[\pL_][\pL\pN\pM_]*`)},
		{tokenOperator, lazyregexp.New(`^(//|\*\*|[=!<>]=|[-+/*%~\[\](){}<>=.:|,;])`)},
		{tokenString, lazyregexp.New(`(?s)^('([^'\\]|\\.)*'|"([^"\\]|\\.)*")`)},
		{tokenNumber, lazyregexp.New(`(?i)^(0[box](_?[\da-f])+|\d(_?\d)*(\.\d(_?\d)*(e[-+]?\d+)?|e[-+]?\d+)|[1-9](_?\d)*|0(_?0)*)`)},
	}
)

// lexer splits a Jinja template into tokens.
type lexer struct {
	source string
	offset int
	line   int
	tokens []token
}

func lexTemplate(source string, firstLine int) []token {
	l := &lexer{source: source, line: firstLine}
	for {
		found := TagStart.FindStringIndex(l.rest())
		if found == nil {
			l.emit(tokenText, l.rest(), len(l.rest()))
			l.emit(tokenEOF, "", 0)
			return l.tokens
		}
		start := l.rest()[found[0]:found[1]]
		l.textBeforeTag(found[0])
		l.skip(len(start))
		if problem := l.tag(start[:2]); problem != "" {
			l.emit(tokenError, problem, 0)
			return l.tokens
		}
	}
}

func (l *lexer) rest() string { return l.source[l.offset:] }

func (l *lexer) skip(size int) {
	l.line += strings.Count(l.rest()[:size], "\n")
	l.offset += size
}

func (l *lexer) emit(kind tokenKind, text string, size int) {
	l.tokens = append(l.tokens, token{kind, text, l.line, l.offset})
	l.skip(size)
}

func (l *lexer) textBeforeTag(size int) {
	text := l.rest()[:size]
	if strings.HasPrefix(l.rest()[size+len("{%"):], "-") {
		text = strings.TrimRightFunc(text, unicode.IsSpace)
	}
	l.emit(tokenText, text, size)
}

// tag reads what follows an opening delimiter.
func (l *lexer) tag(opener string) (problem string) {
	switch {
	case opener == "{#":
		end := tagEnds[opener].FindStringIndex(l.rest())
		if end == nil {
			return "{# starts a comment that is never closed"
		}
		l.skip(end[1])
	case opener == "{%" && rawStart.MatchString(l.rest()):
		l.skip(len(rawStart.FindString(l.rest())))
		end := rawEnd.FindStringIndex(l.rest())
		if end == nil {
			return "{% raw %} has no {% endraw %}"
		}
		l.textBeforeTag(end[0])
		l.skip(end[1] - end[0])
	default:
		l.emit(tokenOpen, opener, 0)
		return l.code(opener)
	}
	return ""
}

func (l *lexer) code(opener string) (problem string) {
	braces := 0 // inside a dict, }} does not end the tag
	for {
		l.skip(len(l.rest()) - len(strings.TrimLeftFunc(l.rest(), unicode.IsSpace)))
		if l.rest() == "" {
			return opener + " is never closed"
		}
		end := tagEnds[opener].FindString(l.rest())
		if end != "" && braces == 0 {
			l.emit(tokenClose, strings.TrimSpace(end), len(end))
			return ""
		}
		kind, text := firstToken(l.rest())
		switch text {
		case "":
			return fmt.Sprintf("unexpected %.1q", l.rest())
		case "{":
			braces++
		case "}":
			braces--
		}
		l.emit(kind, text, len(text))
	}
}

func firstToken(code string) (tokenKind, string) {
	for _, candidate := range tokenPatterns {
		if text := candidate.pattern.FindString(code); text != "" {
			return candidate.kind, text
		}
	}
	return tokenError, ""
}
