package imagecmd

import (
	"path"
	"regexp"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/answers"
)

func indexOfAnswer(files []fleet.AnswerFile, name string) int {
	return slices.IndexFunc(files, func(a fleet.AnswerFile) bool { return a.Name == name })
}

// mentions reports whether a template has the file's name as a word, as a relative include has.
func mentions(text, name string) bool {
	return regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(name) + `($|[^\w.-])`).MatchString(answers.WithoutCommentLines(text))
}

// mainAnswer returns the index of the user's file that has to be served under the name that the installer requests,
// or -1. It is a file that nothing else refers to.
func mainAnswer(name string, built, own []fleet.AnswerFile, args string) int {
	if name == "" || indexOfAnswer(own, name) >= 0 {
		return -1
	}
	hasURL := len(answers.URLs(args)) > 0
	requested := answers.Boot{Start: args}.Read([]answers.File{{Name: name}})
	if len(own) > 1 && hasURL && len(requested) == 0 {
		return -1 // --args chooses the file
	}
	best := -1
	for i, a := range own {
		includes := func(other fleet.AnswerFile) bool { return other.Name != a.Name && mentions(other.Text, a.Name) }
		isInArgs := hasURL && mentions(args, a.Name)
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
