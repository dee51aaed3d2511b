package api

import (
	"fmt"
	"strconv"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// Mistakes and warnings quote the text that they are about. A text that a site only refers to is a secret,
// or any file of the caller's that somebody else's change names, so they keep no more than the line.

// textOf returns the text that the object at path has in a key, or refers to in KEY_from, which may be nil.
func (p *sitePlan) textOf(path, key, inline string, from *site.Reference, stored, placeholder string) string {
	if from == nil {
		return inline
	}
	field := path + "." + key + "_from"
	if inline != "" {
		p.refuse(field, "specify either %s or %s_from, not both", key, key)
	}
	return p.secret(field, from, stored, placeholder)
}

// withheld stands in for a message about a text that came from a reference. verdict is what the text has.
func withheld(from *site.Reference, verdict string, line int) string {
	where := ""
	if line > 0 {
		where = fmt.Sprintf(" on line %d", line)
	}
	return fmt.Sprintf("%s has %s%s; details could reveal a secret, so they are only shown for inline text in the site configuration",
		clip(from.String()), verdict, where)
}

// withholdMistakes rewords those about a field whose text came from a reference, which may be nil.
func (p *sitePlan) withholdMistakes(field string, from *site.Reference, since int) {
	for i := since; i < len(p.mistakes); i++ {
		if mistake := &p.mistakes[i]; from != nil && mistake.Location == "body."+field {
			mistake.Message = withheld(from, "an error", mistake.Line)
		}
	}
}

// withholdWarnings rewords those about a preset's user data and network file, if they came from references.
func withholdWarnings(preset site.Preset, warnings []firstBootWarning) []string {
	texts := warningTexts(warnings)
	for i, w := range warnings {
		if from := userDataSource(preset, w.part); from != nil && w.mayQuoteUserData {
			texts[i] = withheld(from, "a possible problem", w.line)
		}
		if from := preset.NetworkConfigFrom; from != nil && w.mayQuoteNetwork {
			texts[i] = withheld(from, "a possible problem", 0)
		}
	}
	return texts
}

var lineInMessage = lazyregexp.New(`^[^"{]*?\bline (\d+)`)

// findTemplateLines gives the mistakes of a profile their lines, which a fleet.Error has only in its message.
func findTemplateLines(mistakes []types.FieldError) {
	for i, mistake := range mistakes {
		found := lineInMessage.FindStringSubmatch(mistake.Message)
		if found != nil {
			mistakes[i].Line, _ = strconv.Atoi(found[1]) // digits
		}
	}
}
