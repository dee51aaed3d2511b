package fleet

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// wording turns facts into sentences. Its templates are text with these marks:
//
//	{name}         an argument; {by}, {task} and {batch} may also be those of the record
//	{name:format}  an argument in one of the formats of wording.format
//	[name|text]    text that appears only if the argument is there and is not 0
//	[!name|text]   text that appears only otherwise
type wording struct {
	kinds   map[string]string
	phrases map[string]string

	// These add a record's subject to a sentence, {what}, that does not name it.
	aboutTask, aboutMachine, aboutBatch string
}

// wording returns the words that rules write with. Below LevelConsent they are hashed, and so frozen.
func (s *State) wording() *wording {
	switch {
	case s.level < LevelRacks:
		return &level0Wording
	case s.level < LevelConsent:
		return &level3Wording
	}
	return &currentWording
}

// word puts a fact or phrase into words for the state's free text, such as the log of a task.
func (s *State) word(f fact) string {
	w := s.wording()
	return w.fill(w.kinds[f.kind], f.args.quoted())
}

// wordPhrase is word for a phrase.
func (s *State) wordPhrase(p phrase) string { return s.wording().text(valueOf(p, false)) }

// Sentence says what the record says.
func (r *AuditRecord) Sentence() string {
	if r.Kind == "" {
		return r.What
	}
	return cut(currentWording.sentence(r, r.Kind, r.values()))
}

// Worded returns a copy of the record with its sentence in What.
func (r *AuditRecord) Worded() AuditRecord {
	worded := *r
	worded.What = r.Sentence()
	return worded
}

// AuditKinds lists the kinds of records, sorted.
func AuditKinds() []string { return slices.Sorted(maps.Keys(currentWording.kinds)) }

func (w *wording) sentence(r *AuditRecord, kind string, given values) string {
	v := values{"by": r.By, "task": r.Task, "batch": r.Batch}
	maps.Copy(v, given)
	template, known := w.kinds[kind]
	if !known { // from the export of a later version
		return kind + " " + string(r.Args)
	}
	v["what"] = w.fill(template, v)
	switch {
	case strings.Contains(template, "{machine}"), strings.Contains(template, "{batch}"):
		return w.text(v["what"])
	case r.Task != "":
		return w.fill(w.aboutTask, v)
	case r.Machine != "":
		return w.fill(w.aboutMachine, v)
	case r.Batch != "":
		return w.fill(w.aboutBatch, v)
	}
	return w.text(v["what"])
}

// fill fills in a template. What it puts in is never read as a template itself.
func (w *wording) fill(template string, v values) string {
	var out strings.Builder
	for template != "" {
		var text, mark string
		text, mark, template = nextMark(template)
		out.WriteString(text)
		switch {
		case strings.HasPrefix(mark, "{"):
			name, format, _ := strings.Cut(mark[1:], ":")
			out.WriteString(w.format(v[name], name, format))
		case strings.HasPrefix(mark, "["):
			condition, optional, _ := strings.Cut(mark[1:], "|")
			if holds(condition, v) {
				out.WriteString(w.fill(optional, v))
			}
		}
	}
	return out.String()
}

// nextMark splits a template at its first mark, which it returns without the closing bracket.
func nextMark(template string) (before, mark, after string) {
	start, depth := 0, 0
	for i, c := range template {
		switch c {
		case '{', '[':
			if depth == 0 {
				start = i
			}
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return template[:start], template[start:i], template[i+1:]
			}
		}
	}
	return template, "", ""
}

func holds(condition string, v values) bool {
	name, negated := strings.CutPrefix(condition, "!")
	given := !isEmpty(v[name]) && v[name] != json.Number("0")
	return given != negated
}

// format writes an argument. The frozen wordings use these formats too, so add one rather than change one.
func (w *wording) format(value any, name, format string) string {
	text := w.text(value)
	if noun, isCount := strings.CutPrefix(format, "#"); isCount {
		n, _ := strconv.Atoi(text)
		return plain.Count(n, noun)
	}
	if name == "by" {
		return who(text)
	}
	switch format {
	case "who":
		return who(text)
	case "people":
		return who(strings.Join(w.texts(value), " and "))
	case "last":
		return who(last(w.texts(value)))
	case "and":
		return strings.Join(w.texts(value), " and ")
	case "disks":
		return plain.Disks(w.texts(value))
	case ";":
		return strings.Join(w.texts(value), "; ")
	case "word": // one of a few values, whose wording is the phrase name.value
		return cmp.Or(w.phrases[name+"."+text], text)
	case "quoted":
		return strconv.Quote(text)
	case "quoted or none":
		return quoteOrNone(text)
	case "bytes":
		n, _ := strconv.ParseUint(text, 10, 64)
		return plain.Bytes(n)
	case "minutes":
		d, _ := time.ParseDuration(text)
		return plain.Minutes(d)
	case "elapsed":
		d, _ := time.ParseDuration(text)
		return elapsed(d)
	case "short":
		return short(text)
	}
	return text
}

// text writes a value plainly, and a list with commas.
func (w *wording) text(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case json.Number:
		return string(v)
	case []any:
		return strings.Join(w.texts(v), ", ")
	case values:
		kind, _ := v["kind"].(string)
		return w.fill(w.phrases[kind], v)
	}
	return ""
}

func (w *wording) texts(value any) []string {
	list, _ := value.([]any)
	out := make([]string, len(list))
	for i, item := range list {
		out[i] = w.text(item)
	}
	return out
}

func last(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return list[len(list)-1]
}

// who begins a sentence about what a person did.
func who(by string) string { return cmp.Or(by, "somebody") }
