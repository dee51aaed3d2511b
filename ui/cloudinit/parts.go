package cloudinit

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/jinja"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// merged is what cloud-init makes of all parts of user data, as far as that can be told before the boot.
// What cloud-init discards leaves only a warning, or the error.
type merged struct {
	keys map[string]*pyyaml.Node // of the cloud-configs; a later part replaces a key of an earlier one
	// expressions are those of templates. In keys, each stands as a placeholder with its index.
	expressions []string
	// unseen names a part that cannot be read here, and may hold any key.
	unseen string
	// inBranch has the keys whose values come from a template with branches.
	inBranch map[string]bool
	diskKeys []string // see DiskKeys
	budget   int      // bytes that may yet be unpacked

	configs  []config          // those that are merged as Combine asks
	conflict *Conflict         // the first among them
	compared int               // nodes, in the search for it
	places   map[string]string // of keys and variables in a message, as the start of a warning
	decoded  []string          // the parts that are encoded or compressed
	leaves   []File            // the decoded parts of a MIME message

	// These are only searched for a login on request, since that is slow.
	values map[string][]*pyyaml.Node // all that each key may have, in any branch or merged part
	texts  []string                  // scripts, and parts whose keys cannot be read

	required       Required
	neededToRender Required        // those without which cloud-init discards a whole template
	missing        map[string]bool // variables that the machine lacks; a template that cannot render without one is left out

	hasHandler bool // a #part-handler may take the later parts of any type
	gaveUp     bool // a part was too large to check; earlier releases refused nothing after such a part
	failed     bool // cloud-init stops before it uses any part

	isForeign bool // it has no header of cloud-init's, and may be meant for another program

	warnings  []Warning
	discarded string // the first warning of a setting that is lost with every version of cloud-init
	err       error  // the first reason to refuse
}

// part is the user data, or one document inside it.
type part struct {
	numbers   []int // its position in the enclosing messages and archives
	fileName  string
	mimeType  string
	text      string
	mergeType string
	// strict says that a syntax error is refused. Earlier releases accepted errors in compressed and nested parts,
	// so those only get a warning.
	strict bool
	sample *jinja.Sample // set if line numbers refer to the output of a template
	// isBranch says that this is one of a template's possible outputs, which a machine may never get.
	isBranch bool
}

func (p part) inner(index int) part {
	return part{numbers: append(slices.Clip(p.numbers), index+1), strict: p.strict}
}

func (p part) prefix(separator string) (text string) {
	for i, number := range p.numbers {
		text += "part " + strconv.Itoa(number)
		if i == len(p.numbers)-1 && p.fileName != "" {
			text += " (" + partName(strings.TrimPrefix(p.fileName, orderPrefix(number))) + ")"
		}
		text += separator
	}
	return text
}

// number is the part's position in the outermost message, or 0.
func (p part) number() int {
	if len(p.numbers) == 0 {
		return 0
	}
	return p.numbers[0]
}

// sourceLine maps a line of a template's output to the template.
func (p part) sourceLine(line int) int {
	if line > 0 && p.sample != nil {
		return p.sample.Origin(line).Line
	}
	return line
}

// isConditional reports whether a line of a template's output is inside a branch.
func (p part) isConditional(line int) bool { return p.sample != nil && p.sample.Origin(line).InBranch }

// forLine returns the part for a finding that depends on only one line, which every machine may get.
func (p part) forLine(line int) part {
	p.isBranch = p.isConditional(line)
	return p
}

// notePlace remembers which part of a message has a key or a variable. line may be 0.
func (m *merged) notePlace(name string, p part, line int) {
	m.places[name] = p.prefix(", ")
	if line > 0 && p.number() > 0 {
		m.places[name] += fmt.Sprintf("line %d: ", p.sourceLine(line))
	}
}

const (
	typeArchive     = "text/cloud-config-archive"
	typeBoothook    = "text/cloud-boothook"
	typeConfig      = "text/cloud-config"
	typeHandler     = "text/part-handler"
	typeInclude     = "text/x-include-url"
	typeIncludeOnce = "text/x-include-once-url"
	typePatch       = "text/cloud-config-jsonp"
	typePlain       = "text/plain"
	typeScript      = "text/x-shellscript"
	typeTemplate    = "text/jinja2"
)

var headerTypes = map[string]string{
	"#cloud-config-archive": typeArchive, "#cloud-boothook": typeBoothook, "#cloud-config": typeConfig,
	"#part-handler": typeHandler, "#include": typeInclude, "#include-once": typeIncludeOnce,
	"#cloud-config-jsonp": typePatch, "#!": typeScript, templateHeader: typeTemplate, "#upstart-job": "text/upstart-job",
}

var (
	jinjaExpression = lazyregexp.New(`(?s)\{\{.*?\}\}`)
	placeholder     = lazyregexp.New(`JINJA(\d+)EXPRESSION`)
)

func merge(userData string, missing ...string) *merged {
	m := &merged{keys: map[string]*pyyaml.Node{}, values: map[string][]*pyyaml.Node{}, budget: maxUnpacked, missing: map[string]bool{},
		places: map[string]string{}, inBranch: map[string]bool{}}
	for _, name := range missing {
		m.missing[name] = true
	}
	p := part{text: userData, strict: true}
	if strings.HasPrefix(p.text, gzipMagic) && !m.unpack(&p) {
		return m
	}
	header := known(p.text)
	// cloud-init looks for this word, and for nothing else, to tell a MIME message.
	mentionsMIME := strings.Contains(strings.ToLower(p.text[:min(len(p.text), 4096)]), "mime-version:")
	switch {
	case strings.TrimSpace(p.text) == "":
	case header != "":
		if header != templateHeader && strings.TrimLeft(p.text, " \t\r\n") != p.text {
			m.warn(p, 0, "whitespace before %q causes older versions of cloud-init to ignore the whole file", header)
		}
		if mentionsMIME { // Python takes all of it for the body of a message
			p.strict = false
			m.checkASCII(p)
		}
		p.mimeType = headerTypes[header]
		m.addPart(p)
	case mentionsMIME:
		m.addMessage(p)
	default:
		m.addForeign(p)
	}
	if m.failed {
		m.keys, m.values, m.texts, m.unseen = nil, nil, nil, ""
	}
	return m
}

// addForeign is for user data that may be meant for another program.
func (m *merged) addForeign(p part) {
	warnings, err := checkUnknown(p.text)
	if err != nil {
		m.reject(p, err)
		return
	}
	m.warnings = warnings
	m.isForeign = true
	if len(warnings) == 0 {
		m.noteText(p.text)
		return
	}
	m.discarded = warnings[0].Text
}

// addPart reads a part as cloud-init's handler for its type does.
func (m *merged) addPart(p part) {
	if strings.TrimSpace(p.text) == "" {
		return
	}
	switch p.mimeType {
	case typeConfig:
		m.addConfig(p)
	case typeTemplate:
		m.addTemplate(p)
	case typeArchive:
		m.addArchive(p)
	case typeInclude, typeIncludeOnce:
		m.checkNotRendered(p)
		m.unseen = "included files"
	case typePatch:
		m.addPatch(p)
	case typeScript, typeScript + "-per-boot", typeScript + "-per-instance", typeScript + "-per-once":
		m.addScript(p)
	case typeBoothook:
		m.checkNotRendered(p)
		m.noteText(p.text)
	case typeHandler:
		m.hasHandler = true
		m.noteText(p.text)
	default:
		m.addUnhandled(p)
	}
}

func (m *merged) addScript(p part) {
	m.checkNotRendered(p)
	if !strings.HasPrefix(p.text, "#!") && !strings.HasPrefix(p.text, "\x7fELF") && !isWindowsScript(p.text) {
		m.discard(p, 1, "cloud-init cannot run a script unless its first line is a shebang, such as #!/bin/sh")
		return
	}
	m.noteText(p.text)
}

func (m *merged) addPatch(p part) {
	m.checkNotRendered(p)
	m.searchDiskKeys(p.text)
	var operations []map[string]any
	patch := strings.TrimPrefix(strings.TrimSpace(p.text), "#cloud-config-jsonp")
	if err := json.Unmarshal([]byte(patch), &operations); err != nil {
		m.discard(p, 0, "cloud-init ignores this patch, because it is not a JSON list of operations")
		return
	}
	m.noteText(p.text)
}

func (m *merged) addUnhandled(p part) {
	m.searchDiskKeys(p.text)
	if m.hasHandler {
		m.noteText(p.text)
		return
	}
	advice := "use a type such as " + typeConfig + " or " + typeScript
	if strings.HasPrefix(p.text, gzipMagic) {
		advice = "compressed data requires a MIME part of type application/gzip"
	}
	m.discard(p, 0, "cloud-init ignores this part of type %.60q: %s", p.mimeType, advice)
}

// searchText is for a part that cloud-init may use, but whose keys cannot be read here.
func (m *merged) searchText(text string) {
	m.searchDiskKeys(text)
	m.noteText(text)
}

// reject reports a part that cannot be parsed.
func (m *merged) reject(p part, err error) {
	m.searchDiskKeys(p.text)
	switch {
	case errors.Is(err, pyyaml.ErrTooMany):
		m.warn(p, 0, "%s%v", notChecked, err)
		m.unseen = "a part that LPMOS cannot parse as YAML"
	case !p.strict || m.gaveUp:
		m.noteDiscarded(p, m.addWarning(p, LineOf(err), err.Error()+"; cloud-init ignores this part"))
	case m.err == nil:
		m.err = partError{p.number(), fmt.Errorf("%s%w", p.prefix(": "), err)}
	}
	m.gaveUp = m.gaveUp || errors.Is(err, pyyaml.ErrTooMany)
}

// warn adds a warning about a line of a part, or about all of it if line is 0.
func (m *merged) warn(p part, line int, format string, args ...any) Warning {
	text := fmt.Sprintf(format, args...)
	line = p.sourceLine(line)
	if line > 0 {
		text = fmt.Sprintf("line %d: %s", line, text)
	}
	return m.addWarning(p, line, text)
}

// discard is warn for a setting that is certain to have no effect.
func (m *merged) discard(p part, line int, format string, args ...any) {
	m.noteDiscarded(p, m.warn(p, line, format, args...))
}

func (m *merged) noteDiscarded(p part, w Warning) {
	if m.discarded == "" && !p.isBranch {
		m.discarded = w.Text
	}
}

func (m *merged) addWarning(p part, line int, text string) Warning {
	return m.record(Warning{Part: p.number(), Line: line, Text: p.prefix(", ") + text})
}

func (m *merged) record(w Warning) Warning {
	switch {
	case slices.Contains(m.warnings, w):
	case len(m.warnings) < mostWarnings:
		m.warnings = append(m.warnings, w)
	case len(m.warnings) == mostWarnings:
		m.warnings = append(m.warnings, Warning{Text: "further warnings are not shown; fix the warnings above to see the rest"})
	}
	return w
}

func (m *merged) has(key string) bool {
	_, found := m.keys[key]
	return found
}

// text returns a plain value as it is written, with the expressions of a template.
func (m *merged) text(n *pyyaml.Node) string { return m.withExpressions(pyyaml.Scalar(n)) }

// withExpressions puts the expressions of a template back in place of their placeholders.
func (m *merged) withExpressions(text string) string {
	if !strings.Contains(text, "JINJA") {
		return text
	}
	return placeholder.ReplaceAllStringFunc(text, func(word string) string {
		i, err := strconv.Atoi(placeholder.FindStringSubmatch(word)[1])
		if err != nil || i >= len(m.expressions) {
			return word
		}
		return m.expressions[i]
	})
}

// field follows keys through mappings. It returns nil where one is missing.
func field(n *pyyaml.Node, keys ...string) *pyyaml.Node {
	for _, key := range keys {
		n, _ = pyyaml.Find(pyyaml.Entries(n), key)
	}
	return n
}

// isTrue is cloud-init's reading of a switch.
func isTrue(n *pyyaml.Node) bool {
	return slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(pyyaml.Scalar(n)))
}
