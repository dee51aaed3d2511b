package main

import (
	"go/format"
	"path"
	"regexp"
	"strings"
)

var (
	importLine = regexp.MustCompile(`(?m)^\t"(.+)"\n`)
	// A declaration is one line, or a block that ends with a brace in the first column.
	declaration = regexp.MustCompile(`(?m)^(?:func|var) (?:.*\{\n(?:\t.*\n)*\}.*|.*)\n`)
	// A member is a line that checks a field, a promoted field or a constant.
	member = regexp.MustCompile(`(?m)^\t(?:\t\w+: .*,|_ = [^&].*|keepsValue.*)\n`)
	// The first alternative skips string literals, which may look like qualified names.
	qualifier = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\b(\w+)\.`)
	alignment = regexp.MustCompile(`^(\t\t\w+:) +`)
)

// checks is the set of declarations, fields and constants that the records so far use.
type checks map[string]bool

// add adds the checks of a formatted record to the set, and returns the record without those that the set already had.
func (c checks) add(record string) ([]byte, error) {
	imports := map[string]string{}
	for _, match := range importLine.FindAllStringSubmatch(record, -1) {
		imports[path.Base(match[1])] = match[1]
	}
	isNew := func(code string) bool {
		// The same name is a different check after its package has moved.
		key := code
		for _, match := range qualifier.FindAllStringSubmatch(code, -1) {
			key += " " + imports[match[1]]
		}
		known := c[key]
		c[key] = true
		return !known
	}
	record = declaration.ReplaceAllStringFunc(record, func(code string) string {
		frame := member.ReplaceAllString(code, "")
		keep := isNew(frame)
		if strings.HasPrefix(frame, "func Test") {
			frame = "" // a field belongs to its struct, but a constant does not belong to a release's test
		}
		code = member.ReplaceAllStringFunc(code, func(line string) string {
			if !isNew(frame + alignment.ReplaceAllString(line, "$1")) {
				return ""
			}
			keep = true
			return line
		})
		if !keep {
			return ""
		}
		return code
	})
	return format.Source([]byte(withoutUnusedImports(record)))
}

func withoutUnusedImports(record string) string {
	used := map[string]bool{}
	for _, match := range qualifier.FindAllStringSubmatch(record, -1) {
		used[match[1]] = true
	}
	return importLine.ReplaceAllStringFunc(record, func(line string) string {
		if !used[path.Base(strings.Trim(line, "\t\"\n"))] {
			return ""
		}
		return line
	})
}
