package imagecmd

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// answerURL matches the URL of an answer file. The name is empty for their directory, and ends in a brace if a
// variable completes it.
var answerURL = regexp.MustCompile(`\{\{\s*answers\s*\}\}/?([\w.-]*\{?)`)

func indexOfAnswer(answers []fleet.AnswerFile, name string) int {
	return slices.IndexFunc(answers, func(a fleet.AnswerFile) bool { return a.Name == name })
}

// withoutComments drops the lines that answer files and iPXE scripts ignore.
func withoutComments(text string) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimLeft(line, " \t")
		if !strings.HasPrefix(line, "#") || strings.HasPrefix(line, "#include") {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// requests reports whether a template has the URL of the answer file, or a URL that may lead to it.
func requests(text, name string) bool {
	for _, match := range answerURL.FindAllStringSubmatch(withoutComments(text), -1) {
		start, isComputed := strings.CutSuffix(match[1], "{")
		if start == "" || start == name || (isComputed && strings.HasPrefix(name, start)) {
			return true
		}
	}
	return false
}

// mentions reports whether a template has the file's name as a word, as a relative include has.
func mentions(text, name string) bool {
	return regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(name) + `($|[^\w.-])`).MatchString(withoutComments(text))
}

// mainAnswer returns the index of the user's file that has to be served under the name that the installer requests,
// or -1. It is a file that nothing else refers to.
func mainAnswer(name string, built, own []fleet.AnswerFile, args string) int {
	if name == "" || indexOfAnswer(own, name) >= 0 {
		return -1
	}
	if len(own) > 1 && answerURL.MatchString(args) && !requests(args, name) {
		return -1 // --args chooses the file
	}
	best := -1
	for i, a := range own {
		includes := func(other fleet.AnswerFile) bool { return other.Name != a.Name && mentions(other.Text, a.Name) }
		isInArgs := answerURL.MatchString(args) && mentions(args, a.Name)
		if indexOfAnswer(built, a.Name) >= 0 || isInArgs || slices.ContainsFunc(own, includes) {
			continue
		}
		if best < 0 || (hasAnswerExtension(a) && !hasAnswerExtension(own[best])) {
			best = i
		}
	}
	return best
}

func hasAnswerExtension(a fleet.AnswerFile) bool {
	return slices.Contains([]string{".cfg", ".ks", ".seed", ".preseed", ".yaml", ".yml", ".xml", ".toml"}, path.Ext(a.Name))
}

// withOwn adds the user's answer files to the built-in ones. A file replaces an earlier one of its name.
func withOwn(built, own []fleet.AnswerFile) []fleet.AnswerFile {
	all := slices.Clone(built)
	for _, a := range own {
		i := indexOfAnswer(all, a.Name)
		if i < 0 {
			all = append(all, a)
		} else {
			all[i] = a
		}
	}
	return all
}

// usedAnswers returns the answer files that the installer reads first, and all that those lead to.
func usedAnswers(all []fleet.AnswerFile, readsFirst func(name string) bool) (used []fleet.AnswerFile) {
	for _, a := range all {
		if readsFirst(a.Name) {
			used = append(used, a)
		}
	}
	for next := 0; next < len(used); next++ {
		text := used[next].Text
		for _, a := range all {
			if indexOfAnswer(used, a.Name) < 0 && (requests(text, a.Name) || mentions(text, a.Name)) {
				used = append(used, a)
			}
		}
	}
	return used
}
