package audit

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

// Wording turns facts into sentences. Its templates are text with these marks:
//
//	{name}         an argument; {by}, {task} and {batch} may also be those of the record
//	{name:format}  an argument in one of the formats of wording.format
//	[name|text]    text that appears only if the argument is there and is not 0
//	[!name|text]   text that appears only otherwise
type Wording struct {
	Kinds   map[string]string
	Phrases map[string]string

	// These add a record's subject to a sentence, {what}, that does not name it.
	aboutTask, aboutMachine, aboutBatch string
}

// OfRecord words a fact in full, with the subject of its record.
func (w *Wording) OfRecord(r *Record, f Fact) string {
	return w.sentence(r, f.Kind, f.Args.quoted())
}

// OfFact words a fact by itself.
func (w *Wording) OfFact(f Fact) string { return w.fill(w.Kinds[f.Kind], f.Args.quoted()) }

// OfPhrase words a phrase.
func (w *Wording) OfPhrase(p Phrase) string { return w.fill(w.Phrases[p.Kind], p.Args.values(false)) }

// OfPhrases words each of them.
func (w *Wording) OfPhrases(all []Phrase) []string { return w.texts(valueOf(all, false)) }

// Sentence says what the record says.
func (r *Record) Sentence() string { return CurrentWording.OfStored(r) }

// OfStored words a stored record.
func (w *Wording) OfStored(r *Record) string {
	if r.Kind == "" {
		return r.What
	}
	return plain.Cut(w.sentence(r, r.Kind, r.Values()))
}

// Worded returns a copy of the record with its sentence in What.
func (r *Record) Worded() Record {
	worded := *r
	worded.What = r.Sentence()
	return worded
}

// Kinds lists the kinds of records, sorted.
func Kinds() []string { return slices.Sorted(maps.Keys(CurrentWording.Kinds)) }

func (w *Wording) sentence(r *Record, kind string, given values) string {
	v := values{"by": r.By, "task": r.Task, "batch": r.Batch}
	maps.Copy(v, given)
	template, known := w.Kinds[kind]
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
func (w *Wording) fill(template string, v values) string {
	var out strings.Builder
	out.Grow(len(template))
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
func (w *Wording) format(value any, name, format string) string {
	text := w.text(value)
	if noun, isCount := strings.CutPrefix(format, "#"); isCount {
		n, _ := strconv.Atoi(text)
		return plain.Count(n, noun)
	}
	if name == "by" {
		return plain.Who(text)
	}
	switch format {
	case "who":
		return plain.Who(text)
	case "people":
		return plain.Who(strings.Join(w.texts(value), " and "))
	case "last":
		return plain.Who(last(w.texts(value)))
	case "and":
		return strings.Join(w.texts(value), " and ")
	case "disks":
		return plain.Disks(w.texts(value))
	case ";":
		return strings.Join(w.texts(value), "; ")
	case "word": // one of a few values, whose wording is the phrase name.value
		return cmp.Or(w.Phrases[name+"."+text], text)
	case "quoted":
		return plain.Quote(text)
	case "quoted or none":
		return plain.QuoteOrNone(text)
	case "bytes":
		n, _ := strconv.ParseUint(text, 10, 64)
		return plain.Bytes(n)
	case "minutes":
		d, _ := time.ParseDuration(text)
		return plain.Minutes(d)
	case "elapsed":
		d, _ := time.ParseDuration(text)
		return plain.Elapsed(d)
	case "short":
		return plain.ShortHash(text)
	}
	return text
}

// text writes a value plainly, and a list with commas.
func (w *Wording) text(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case json.Number:
		return string(v)
	case []any:
		return strings.Join(w.texts(v), ", ")
	case values:
		kind, _ := v["kind"].(string)
		return w.fill(w.Phrases[kind], v)
	}
	return ""
}

func (w *Wording) texts(value any) []string {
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
