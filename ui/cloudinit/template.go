package cloudinit

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/jinja"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

const templateHeader = "## template: jinja"

var (
	templateLine = lazyregexp.New(`(?im)^##[ \t]*template:[ \t]*jinja[ \t\r]*$`)
	// computedLine is a line of only expressions, which may stand for any amount of YAML.
	computedLine = lazyregexp.New(`(?m)^( *JINJA\d+EXPRESSION)+ *$`)
	// instanceVariable is a variable that only cloud-init could have been meant to fill in.
	instanceVariable = lazyregexp.New(`\{\{-?\s*(ds\.meta_data|v1)\.\w[\w.]*`)
	lpmosVariable    = lazyregexp.New(`\{\{\s*(ds\.meta_data\.)?lpmos\.[\w.]+`)
	// rendersLater matches signs that the user data passes a template to a program on the machine.
	rendersLater = lazyregexp.New(`(?i)##[ \t]*template:[ \t]*jinja|cloud-init\b.*\b(query|render)\b`)
)

// addTemplate reads a Jinja template, whose exact output is only known on the machine.
func (m *merged) addTemplate(p part) {
	p.text = strings.ReplaceAll(p.text, "\r\n", "\n")
	t := m.usableTemplate(p)
	if t == nil {
		m.searchDiskKeys(p.text)
		return
	}
	samples := t.Samples(&m.expressions)
	branch := p
	branch.isBranch = len(samples) > 1
	var configs []jinja.Sample
	ignored := 0
	for _, s := range samples {
		start := strings.TrimSpace(s.Text)
		switch header := known(start); {
		case header == "#cloud-config":
			configs = append(configs, s)
		case header == "#!":
			if !strings.HasPrefix(s.Text, "#!") {
				m.discard(branch, 0, "cloud-init cannot run this script, because the template prints whitespace before #!")
				continue
			}
			m.noteText(s.Text)
		case header == "#cloud-config-jsonp" || strings.HasPrefix(start, "JINJA"):
			m.searchText(p.text)
		case header == "#cloud-boothook":
			m.warn(p, 0, "cloud-init 22.4 (Debian 12) ignores a templated #cloud-boothook, though newer versions may run it: "+
				"use bootcmd in a #cloud-config")
		case header != "":
			m.discard(branch, 0, "cloud-init ignores a templated %s: only a #cloud-config or a #! script can be a template", header)
			m.searchDiskKeys(p.text)
		default:
			ignored++
			m.searchDiskKeys(p.text)
		}
	}
	if ignored == len(samples) {
		m.discard(p, 0, "cloud-init ignores this template, because its output does not start with #cloud-config or #!")
	}
	m.addSamples(branch, configs)
}

// usableTemplate returns nil if cloud-init cannot render the part, or it is too complex to tell.
func (m *merged) usableTemplate(p part) *jinja.Template {
	_, body, _ := strings.Cut(strings.TrimSpace(p.text), "\n")
	hasHeader := known(body) != "" || strings.HasPrefix(strings.TrimSpace(body), "{") // {% set … %} prints nothing
	if known(p.text) == templateHeader && !hasHeader {
		m.reject(p, &Error{Line: 2, Column: 1, Text: `the second line of a template must start with #cloud-config or #!`})
		return nil
	}
	first, body, _ := strings.Cut(p.text, "\n")
	if !templateLine.MatchString(first) {
		m.discard(p, 1, "cloud-init ignores a template unless its very first line is exactly %q", templateHeader)
		return nil
	}
	t, err := jinja.Parse(body, 2)
	if fault, ok := errors.AsType[*Error](err); ok {
		m.discard(p, fault.Line, "Jinja syntax error (%s), so cloud-init ignores the whole template: correct it, or %s", fault.Text, jinja.UseRaw)
		return nil
	}
	if err != nil {
		m.reject(p, err)
		return nil
	}
	for _, found := range t.Problems() {
		if found.Fatal {
			m.discard(p, found.Line, "%s, so the whole template is ignored", found.Text)
			return nil
		}
		warning := m.warn(p, found.Line, "%s", found.Text)
		if found.Garbles {
			m.noteDiscarded(p, warning)
		}
	}
	toRender, printed := t.RequiredVariables()
	m.neededToRender = append(m.neededToRender, toRender...)
	for _, name := range slices.Concat(toRender, printed) {
		m.required = append(m.required, name)
		m.notePlace(variablePlace+name, p, 0)
	}
	if slices.ContainsFunc(toRender, func(name string) bool { return m.missing[name] }) {
		return nil
	}
	return t
}

// addSamples adds the keys of all cloud-configs that a template may produce. The first sample with a key wins.
func (m *merged) addSamples(p part, samples []jinja.Sample) {
	var all []pyyaml.Entry
	var faults []*Error
	var origins []jinja.Origin
	for _, s := range samples {
		root, err := parseConfig(s.Text)
		if err != nil && computedLine.MatchString(s.Text) {
			m.searchText(p.text)
			root, err = parseConfig(computedLine.ReplaceAllString(s.Text, ""))
		}
		fault, isFault := errors.AsType[*Error](err)
		switch {
		case isFault:
			faults, origins = append(faults, fault), append(origins, s.Origin(fault.Line))
		case err != nil:
			m.reject(p, err)
		default:
			rendered := p
			rendered.sample = &s
			all = append(all, m.usedEntries(rendered, root)...)
			m.checkRepeatedKeys(rendered, root)
		}
	}
	if len(samples) > 1 || len(faults) > 0 { // some branches may not have been read
		m.searchDiskKeys(p.text)
	}
	m.addEntries(p, all)
	for i, fault := range faults {
		if m.reportSampleFault(p, fault, origins[i], len(faults) == len(samples)) {
			return
		}
	}
}

// reportSampleFault reports invalid YAML, unless a placeholder or an impossible mix of branches may be its cause.
func (m *merged) reportSampleFault(p part, fault *Error, at jinja.Origin, inEverySample bool) (reported bool) {
	err := faultBeforeTags(p.text)
	line := cmp.Or(at.Line, fault.Line+1)
	switch {
	case inEverySample && err != nil:
		m.reject(p, err)
	case at.Computed:
		m.searchText(p.text)
		return false
	case inEverySample || (at.InBranch && !at.Mixed):
		text := (&Error{Line: line, Column: fault.Column, Text: fault.Text}).Error() + "; cloud-init ignores a template whose output is not valid YAML"
		if strings.Contains(p.text, "%}\n") {
			text += " (Jinja keeps the spaces before a {% tag %}, and removes the newline after it)"
		}
		p.isBranch = !inEverySample
		m.noteDiscarded(p, m.addWarning(p, line, text))
	default:
		return false
	}
	return true
}

var wholeTag = lazyregexp.New(`(?s)\{\{.*?\}\}|\{%.*?%\}|\{#.*?#\}`)

// faultBeforeTags returns a YAML error above the first line with a tag. Only those are refused.
func faultBeforeTags(text string) error {
	_, err := parseConfig(wholeTag.ReplaceAllStringFunc(text, func(tag string) string {
		first, rest, _ := strings.Cut(tag, "\n")
		filler := " "
		if strings.HasPrefix(tag, "{{") {
			filler = "_"
		}
		return strings.Repeat(filler, len(first)) + strings.Repeat("\n", strings.Count(tag, "\n")) +
			strings.Repeat(" ", len(rest)-strings.LastIndex(rest, "\n")-1)
	}))
	lines := strings.Split(text, "\n")
	if slices.ContainsFunc(lines[:min(LineOf(err), len(lines))], jinja.TagStart.MatchString) {
		return nil
	}
	return err
}

// checkNotRendered looks for signs that a part was meant as a template, although cloud-init does not take it for one.
func (m *merged) checkNotRendered(p part) {
	header := templateLine.FindStringIndex(p.text)
	switch {
	case !jinja.TagStart.MatchString(p.text):
	case known(p.text) == templateHeader:
		m.discard(p, 0, "%s", wrongTemplateType(p))
	case header != nil && onlyComments(p.text[:header[0]]):
		line := strings.Count(p.text[:header[0]], "\n") + 1
		m.discard(p, line, "cloud-init does not render this template: %q must be its first line", templateHeader)
	case lpmosVariable.MatchString(p.text):
		m.reportDeadVariable(p, lpmosVariable.FindAllStringIndex(p.text, -1))
	case strings.Contains(p.text, "template:"), strings.Contains(p.text, "cloud-init query"): // rendered later
	case instanceVariable.MatchString(p.text):
		m.reportDeadVariable(p, instanceVariable.FindAllStringIndex(p.text, -1))
	}
}

// reportDeadVariable reports one of the variables in a part that is not a template.
func (m *merged) reportDeadVariable(p part, matches [][]int) {
	hasPlaybook := strings.Contains(p.text, "ansible")
	certain := slices.IndexFunc(matches, func(match []int) bool {
		mayBeForAnsible := hasPlaybook && !strings.Contains(p.text[match[0]:match[1]], "ds.meta_data")
		return !mayBeForAnsible && !jinja.InComment(p.text, match[0])
	})
	match := matches[max(0, certain)]
	warning := m.warn(p, strings.Count(p.text[:match[0]], "\n")+1, "%.100s }} will not be substituted: add the line %q above the header",
		p.text[match[0]:match[1]], templateHeader)
	if certain >= 0 && !rendersLater.MatchString(p.text) {
		m.noteDiscarded(p, warning)
	}
}

func wrongTemplateType(p part) string {
	return "cloud-init does not render a template in a part of type " + p.mimeType + ": change the type to " + typeTemplate
}

func onlyComments(text string) bool {
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "#") {
			return false
		}
	}
	return true
}
