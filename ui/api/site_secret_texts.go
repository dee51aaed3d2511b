package api

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/ui/site"
)

// Mistakes and warnings quote the text that they are about. A text that a site only refers to is a secret,
// or any file of the caller's that somebody else's change names, so they keep no more than the line.

var lineInMessage = regexp.MustCompile(`^[^"{]*?\b(line \d+)`)

// withheld stands in for a message about a text that came from a reference. verdict is what the text has.
func withheld(from *site.Reference, verdict, message string) string {
	where := ""
	if found := lineInMessage.FindStringSubmatch(message); found != nil {
		where = " in " + found[1]
	}
	return fmt.Sprintf("%s has %s%s; the reason could quote a secret, so it is only shown for a text that stands in the site itself",
		clip(from.String()), verdict, where)
}

// withholdMistakes rewords those about a field whose text came from a reference, which may be nil.
func (p *sitePlan) withholdMistakes(field string, from *site.Reference, since int) {
	for i := since; i < len(p.mistakes); i++ {
		if mistake := &p.mistakes[i]; from != nil && mistake.Location == "body."+field {
			mistake.Message = withheld(from, "a mistake", mistake.Message)
		}
	}
}

// withholdWarnings rewords those about user data that came from a reference, which may be nil.
func withholdWarnings(from *site.Reference, warnings []string) []string {
	for i, warning := range warnings {
		if from != nil && strings.HasPrefix(warning, "user data") {
			warnings[i] = withheld(from, "something doubtful", warning)
		}
	}
	return warnings
}
