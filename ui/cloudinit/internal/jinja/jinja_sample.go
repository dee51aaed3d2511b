package jinja

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// maxSamples bounds the combinations of branches that are tried.
const maxSamples = 8

// Sample is one possible output of a template, with a placeholder for each expression.
type Sample struct {
	Text  string
	lines []Origin
}

// Origin says where a line of a sample comes from.
type Origin struct {
	Line     int  // in the template; 0 for a blank line
	InBranch bool // its first character is conditional
	Mixed    bool // a branch begins or ends within it
	Computed bool // it has an expression that may produce YAML syntax
}

func (s Sample) Origin(line int) Origin { return s.lines[max(0, min(line, len(s.lines))-1)] }

var plainVariable = lazyregexp.New(`^\{\{\s*(ds|v1)\.[\w.]+\s*\}\}$`)

// sampler takes the next branch each time that it comes to a choice.
type sampler struct {
	expressions  *[]string
	visits       map[*piece]int
	placeholders map[*piece]string

	taken map[string]int // by condition, so that equal conditions agree within a sample
	out   strings.Builder
	lines []Origin
}

// Samples returns possible outputs. It appends to expressions, into which their placeholders are indexes.
func (t *Template) Samples(expressions *[]string) (all []Sample) {
	visits, placeholders := map[*piece]int{}, map[*piece]string{}
	for range maxSamples {
		s := &sampler{expressions: expressions, visits: visits, placeholders: placeholders, taken: map[string]int{}, lines: []Origin{{}}}
		s.render(t.pieces, false)
		text := s.out.String()
		if !slices.ContainsFunc(all, func(other Sample) bool { return other.Text == text }) {
			all = append(all, Sample{text, s.lines})
		}
		if len(visits) == 0 { // it has no branches
			break
		}
	}
	return all
}

func (s *sampler) current() *Origin { return &s.lines[len(s.lines)-1] }

func (s *sampler) render(pieces []*piece, inBranch bool) {
	for _, p := range pieces {
		switch {
		case p.branches != nil:
			s.current().Mixed = s.current().Line != 0
			s.render(s.choose(p), true)
			s.current().Mixed = s.current().Line != 0
		case p.expression != "":
			s.write(s.placeholder(p), p.line, inBranch)
			if !plainVariable.MatchString(p.expression) {
				s.current().Computed = true
			}
		default:
			s.write(p.text, p.line, inBranch)
		}
	}
}

func (s *sampler) choose(p *piece) []*piece {
	branch, decided := s.taken[p.condition]
	if !decided {
		branch = s.visits[p] % len(p.branches)
		s.visits[p]++
		s.taken[p.condition] = branch
	}
	return p.branches[min(branch, len(p.branches)-1)]
}

func (s *sampler) placeholder(p *piece) string {
	if s.placeholders[p] == "" {
		s.placeholders[p] = fmt.Sprintf("JINJA%dEXPRESSION", len(*s.expressions))
		*s.expressions = append(*s.expressions, p.expression)
	}
	return s.placeholders[p]
}

func (s *sampler) write(text string, line int, inBranch bool) {
	s.out.WriteString(text)
	for part := range strings.Lines(text) {
		if s.current().Line == 0 && strings.TrimSpace(part) != "" {
			s.current().Line, s.current().InBranch = line, inBranch
		}
		if strings.HasSuffix(part, "\n") {
			s.lines = append(s.lines, Origin{})
			line++
		}
	}
}
