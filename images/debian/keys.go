package debian

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// SafeKeys returns lines of an authorized_keys file as they can stand in answer files, which installers and shells
// read. It drops an unsafe comment, such as corp\anna@PC-12. Unsafe options are an error, because they restrict a key.
func SafeKeys(lines []string) ([]string, error) {
	var keys []string
	for _, line := range lines {
		key := line
		if strings.ContainsFunc(key, isUnsafe) {
			key = withoutComment(key)
		}
		if strings.ContainsAny(line, "\r\n") || strings.ContainsFunc(key, isUnsafe) || len(strings.Fields(key)) < 2 {
			return nil, fmt.Errorf("%.60q is not a valid authorized_keys line, or has options that are unsafe in an "+
				"answer file; use the line from the key's .pub file", line)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func isUnsafe(r rune) bool { return strings.ContainsRune("\\%'\"$`{}", r) || !unicode.IsPrint(r) }

// withoutComment ends a line after the key's type and data, and separates its fields by spaces.
func withoutComment(line string) string {
	fields := strings.Fields(line)
	at := slices.IndexFunc(fields, func(field string) bool {
		family, _, _ := strings.Cut(field, "-")
		return family == "ssh" || family == "ecdsa" || family == "sk"
	})
	if at < 0 || at+2 > len(fields) {
		return line
	}
	return strings.Join(fields[:at+2], " ")
}
