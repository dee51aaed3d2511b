package pyyaml

import (
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// The forms in which YAML 1.1 sees numbers and dates. Digits with colons between them count in sixties.
var (
	wholeNumber = lazyregexp.New(`^[-+]?(0b[01_]+|0x[\da-fA-F_]+|0[0-7_]*|[1-9][\d_]*(:[0-5]?\d)*)$`)
	fraction    = lazyregexp.New(`^(([-+]?\d[\d_]*\.|\.\d)[\d_]*([eE][-+]\d+)?|[-+]?\d[\d_]*(:[0-5]?\d)+\.[\d_]*|[-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$`)
	date        = lazyregexp.New(`^\d{4}-\d\d-\d\d$`)
	dateAndTime = lazyregexp.New(`^(\d{4}-\d\d?-\d\d?)(?:[Tt]|[ \t]+)(\d\d?:\d\d:\d\d)(\.\d*)?([ \t]*(Z|[-+]\d\d?(:\d\d)?))?$`)
)

var switches = map[string]string{"yes": "true", "true": "true", "on": "true", "no": "false", "false": "false", "off": "false"}

// typeOf is the type of a value that has neither quotation marks nor a tag.
func typeOf(text string) string {
	if text == "" {
		return "null"
	}
	lower := strings.ToLower(text)
	isUsualCase := slices.Contains([]string{lower, strings.ToUpper(text), strings.ToUpper(text[:1]) + strings.ToLower(text[1:])}, text)
	switch {
	case isUsualCase && switches[lower] != "":
		return "bool"
	case isUsualCase && (lower == "null" || text == "~"):
		return "null"
	case text == "<<":
		return "merge"
	case text == "=":
		return "value"
	case wholeNumber.MatchString(text):
		return "int"
	case fraction.MatchString(text):
		return "float"
	case date.MatchString(text) || dateAndTime.MatchString(text):
		return "timestamp"
	}
	return "str"
}

// setType reads a plain value as a type.
func (n *Node) setType(tag string) {
	n.Kind, n.Tag, n.Read, n.unreadable = IsText, tag, n.Text, ""
	ok, name := true, "a number"
	switch tag {
	case "null":
		n.Kind, n.Read = IsNothing, "null"
	case "bool":
		n.Read, ok = switches[strings.ToLower(n.Text)]
		name = "true or false"
	case "int":
		n.Read, ok = readWholeNumber(n.Text)
	case "float":
		n.Read, ok = readFraction(n.Text)
	case "timestamp":
		ok, name = isDate(n.Text), "a date"
	case "binary":
		ok, name = isPadded(n.Text), "base64"
	case "python/unicode":
		n.Tag = "str"
	}
	if !ok {
		n.unreadable = name
	}
}

// checkType comes after a tag has had its say.
func (r *reader) checkType(n *Node) {
	if n.unreadable != "" {
		r.fail(n.At, "YAML treats this value as %s but cannot parse it: correct it, or quote it and remove any tag", n.unreadable)
	}
}

// value refuses what cannot be a value, which includes two signs that can be keys.
func (r *reader) value(n *Node) *Node {
	r.checkType(n)
	if n.Tag == "merge" || n.Tag == "value" {
		r.fail(n.At, "a bare %.10s has a special meaning in YAML: put it in quotes", n.Text)
	}
	return n
}

func readWholeNumber(text string) (string, bool) {
	sum := new(big.Int)
	digits, negative := strings.CutPrefix(strings.ReplaceAll(text, "_", ""), "-")
	base := 0 // by its prefix
	if strings.Contains(digits, ":") {
		base = 10
	}
	for part := range strings.SplitSeq(digits, ":") {
		number, ok := new(big.Int).SetString(part, base)
		if !ok {
			return "", false
		}
		sum.Mul(sum, big.NewInt(60)).Add(sum, number)
	}
	if negative {
		sum.Neg(sum)
	}
	return sum.String(), true
}

func readFraction(text string) (string, bool) {
	number, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	if err != nil {
		return text, fraction.MatchString(text)
	}
	read := strconv.FormatFloat(number, 'f', -1, 64)
	if !strings.Contains(read, ".") {
		read += ".0"
	}
	return read, true
}

func isDate(text string) bool {
	day, clock := text, "0:00:00"
	if parts := dateAndTime.FindStringSubmatch(text); parts != nil {
		day, clock = parts[1], parts[2]
	}
	t, err := time.Parse("2006-1-2 15:04:05", day+" "+clock)
	return err == nil && t.Year() > 0
}

var (
	NotBase64 = lazyregexp.New(`[^A-Za-z0-9+/=]`)
	padded    = lazyregexp.New(`^=*(([^=]=*){4})*($|[^=]=*[^=]==|([^=]=*){2}[^=]=)`)
)

// isPadded is all that Python asks of base64: it passes over other characters, and stops at the padding.
func isPadded(text string) bool { return padded.MatchString(NotBase64.ReplaceAllString(text, "")) }
