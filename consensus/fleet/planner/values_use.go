package planner

import (
	"encoding/base64"
	"slices"
	"strings"
)

// valueUse is how user data refers to a machine's variables.
type valueUse struct {
	references []valueReference
	all        bool // it takes lpmos as a whole
	allLabels  bool // it takes lpmos.labels as a whole
	hidden     bool // it includes or packs text, which may be a template
}

// valueReference is one use of one variable.
type valueReference struct {
	name     string
	optional bool // the template provides for a machine without it
	raw      bool // cloud-init puts it into the text as it is
}

func (u valueUse) mayUseAny() bool {
	return len(u.references) > 0 || u.all || u.allLabels || u.hidden
}

// takesInBulk reports whether the variable may be used without being named.
func (u valueUse) takesInBulk(name string) bool {
	return u.all || u.hidden || (u.allLabels && strings.HasPrefix(name, labelPrefix))
}

// findValueUse reads user data for {{ ds.meta_data.lpmos.serial }}, {{ lpmos.labels.rack }} and the like.
func findValueUse(userData string) (use valueUse) {
	text, packed := withDecodedParts(userData)
	use.hidden = packed || includesText(text)
	for _, expr := range expressions(text) {
		use.read(strings.ReplaceAll(expr, `\`, "")) // inside JSON or YAML, quotation marks are escaped
	}
	optional := map[string]bool{}
	for _, ref := range use.references {
		optional[ref.name] = optional[ref.name] || ref.optional
	}
	for i, ref := range use.references {
		use.references[i].optional = optional[ref.name]
	}
	return use
}

// expressions returns each {{ … and {% … of a text, without its end.
func expressions(text string) (found []string) {
	for at := 0; at+1 < len(text); at++ {
		var end string
		switch text[at : at+2] {
		case "{{":
			end = "}}"
		case "{%":
			end = "%}"
		default:
			continue
		}
		expr, _, _ := strings.Cut(text[at:], end)
		found = append(found, expr)
		at += len(expr)
	}
	return found
}

// read notes the variables of one expression.
func (u *valueUse) read(expr string) {
	optional := hasFallback(expr)
	printed := strings.HasPrefix(expr, "{{") && !strings.Contains(expr, "tojson")
	for rest := expr; ; {
		before, after, found := strings.Cut(rest, "lpmos")
		if !found {
			return
		}
		rest = after
		inMetaData := endsAtMetaData(before)
		beginsPath := strings.TrimRight(before, "{( \t\n") != before
		if leadingName(after) != "" || (!inMetaData && !beginsPath) {
			continue
		}
		keys := pathKeys(strings.TrimLeft(after, `"']`))
		switch {
		case len(keys) == 0:
			u.all = true
		case keys[0] != "labels":
			u.references = append(u.references, valueReference{keys[0], optional, printed && inMetaData})
		case len(keys) == 1:
			u.allLabels = true
		default:
			u.references = append(u.references, valueReference{labelPrefix + keys[1], optional, printed && inMetaData})
		}
	}
}

// endsAtMetaData reports whether what follows is a key of cloud-init's meta-data.
func endsAtMetaData(path string) bool {
	path = strings.TrimSuffix(strings.TrimRight(path, `"'`), ".get(")
	path = strings.TrimRight(path, `.[]"'`)
	return strings.HasSuffix(path, "meta_data") || strings.HasSuffix(path, "meta-data")
}

// hasFallback reports whether an expression tests for a value, or has one for when it is missing.
func hasFallback(expr string) bool {
	words := strings.FieldsFunc(expr, func(r rune) bool { return !isNameCharacter(r) })
	return slices.ContainsFunc(words, func(w string) bool {
		return slices.Contains([]string{"default", "d", "get", "if", "elif", "or", "defined", "undefined"}, w)
	})
}

// pathKeys reads steps like .key, ["key"] and .get("key"), up to a method that takes a mapping as a whole.
func pathKeys(path string) (keys []string) {
	for {
		key, rest := pathStep(path)
		if key == "" {
			return keys
		}
		keys, path = append(keys, key), rest
	}
}

func pathStep(path string) (key, rest string) {
	for _, open := range []string{`["`, `['`, `.get("`, `.get('`} {
		if after, found := strings.CutPrefix(path, open); found {
			key, rest, _ = strings.Cut(after, open[len(open)-1:])
			return key, strings.TrimLeft(rest, "])")
		}
	}
	after, found := strings.CutPrefix(path, ".")
	key = leadingName(after)
	if !found || slices.Contains([]string{"items", "keys", "values", "get"}, key) {
		return "", ""
	}
	return key, after[len(key):]
}

func leadingName(text string) string {
	return text[:len(text)-len(strings.TrimLeftFunc(text, isNameCharacter))]
}

func isNameCharacter(r rune) bool {
	return r == '_' || r > 0x7f || (r >= '0' && r <= '9') || (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z')
}

// includesText reports whether cloud-init fetches more user data from a URL.
func includesText(text string) bool {
	for line := range strings.Lines(strings.ToLower(text)) {
		words := strings.Fields(line)
		isHeader := len(words) > 0 && (words[0] == "#include" || words[0] == "#include-once")
		if isHeader && (len(words) == 1 || strings.Contains(words[1], "://")) { // not a line of C
			return true
		}
	}
	return strings.Contains(text, "text/x-include")
}

// withDecodedParts adds to a MIME message what its encoded parts say. packed says that one is compressed.
func withDecodedParts(userData string) (text string, packed bool) {
	if !strings.Contains(strings.ToLower(userData), "content-transfer-encoding:") {
		return userData, false
	}
	userData = strings.ReplaceAll(userData, "\r\n", "\n")
	text = strings.ReplaceAll(userData, "=\n", "") // quoted-printable breaks lines so
	for paragraph := range strings.SplitSeq(userData, "\n\n") {
		body, _, _ := strings.Cut(paragraph, "\n--")
		part, err := base64.StdEncoding.DecodeString(body)
		if err != nil {
			continue
		}
		packed = packed || strings.HasPrefix(string(part), "\x1f\x8b")
		text += "\n" + string(part)
	}
	return text, packed
}
