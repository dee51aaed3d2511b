package cloudinit

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// maxSamples bounds the combinations of branches that are tried.
const maxSamples = 8

// sample is one possible output of a template, with a placeholder for each expression.
type sample struct {
	text  string
	lines []origin
}

// origin says where a line of a sample comes from.
type origin struct {
	line     int  // in the template; 0 for a blank line
	inBranch bool // its first character is conditional
	mixed    bool // a branch begins or ends within it
	computed bool // it has an expression that may produce YAML syntax
}

func (s sample) origin(line int) origin { return s.lines[max(0, min(line, len(s.lines))-1)] }

var plainVariable = regexp.MustCompile(`^\{\{\s*(ds|v1)\.[\w.]+\s*\}\}$`)

// sampler takes the next branch each time that it comes to a choice.
type sampler struct {
	data         *merged
	visits       map[*piece]int
	placeholders map[*piece]string

	taken map[string]int // by condition, so that equal conditions agree within a sample
	out   strings.Builder
	lines []origin
}

func (m *merged) samplesOf(t *template) (all []sample) {
	visits, placeholders := map[*piece]int{}, map[*piece]string{}
	for range maxSamples {
		s := &sampler{data: m, visits: visits, placeholders: placeholders, taken: map[string]int{}, lines: []origin{{}}}
		s.render(t.pieces, false)
		text := s.out.String()
		if !slices.ContainsFunc(all, func(other sample) bool { return other.text == text }) {
			all = append(all, sample{text, s.lines})
		}
		if len(visits) == 0 { // it has no branches
			break
		}
	}
	return all
}

func (s *sampler) current() *origin { return &s.lines[len(s.lines)-1] }

func (s *sampler) render(pieces []*piece, inBranch bool) {
	for _, p := range pieces {
		switch {
		case p.branches != nil:
			s.current().mixed = s.current().line != 0
			s.render(s.choose(p), true)
			s.current().mixed = s.current().line != 0
		case p.expression != "":
			s.write(s.placeholder(p), p.line, inBranch)
			if !plainVariable.MatchString(p.expression) {
				s.current().computed = true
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
		s.placeholders[p] = fmt.Sprintf("JINJA%dEXPRESSION", len(s.data.expressions))
		s.data.expressions = append(s.data.expressions, p.expression)
	}
	return s.placeholders[p]
}

func (s *sampler) write(text string, line int, inBranch bool) {
	s.out.WriteString(text)
	for part := range strings.Lines(text) {
		if s.current().line == 0 && strings.TrimSpace(part) != "" {
			s.current().line, s.current().inBranch = line, inBranch
		}
		if strings.HasSuffix(part, "\n") {
			s.lines = append(s.lines, origin{})
			line++
		}
	}
}
