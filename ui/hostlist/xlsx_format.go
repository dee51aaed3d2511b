package hostlist

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// A cell is read as its number format shows it (ECMA-376 part 1, 18.8.31): 7 in the format "node"000 is node007.
// What depends on the viewer's language is the exception: dates are ISO 8601, and digits are not grouped.

// builtInFormats are those that a workbook uses by their ID alone. All dates and all times are read alike.
func builtInFormats() map[string]string {
	codes := map[string]string{"1": "0", "2": "0.00", "3": "0", "4": "0.00", "9": "0%", "10": "0.00%", "22": "d h"}
	for _, id := range strings.Fields("14 15 16 17 27 28 29 30 31 36 50 51 54 57 58") {
		codes[id] = "d"
	}
	for _, id := range strings.Fields("18 19 20 21 32 33 45 46 47") {
		codes[id] = "h"
	}
	return codes
}

// numberFormat has up to four sections: for positive numbers, negative numbers, zero and text.
type numberFormat []formatSection

type formatSection struct {
	codes string   // the characters that stand for the value, in lowercase
	texts []string // before each of them, and after the last

	isForText bool
}

var (
	formatToken = lazyregexp.New(`(?is)"[^"]*"|[\\_*].|\[[^\]]*\]|general|e[-+]|am/pm|.`)
	formatCode  = lazyregexp.New(`^([0#?.%@ymdhs]|\[[hms]+\]|e[-+])$`)
	digitCodes  = lazyregexp.New(`^[0#?]*(\.[0#?]*)?%?$`)
	clockCodes  = lazyregexp.New(`^[ymdhs]+(\.0+)?$`)
)

func parseNumberFormat(format string) numberFormat {
	sections := numberFormat{{texts: []string{""}}}
	tokens := formatToken.FindAllString(format, -1)
	for i, token := range tokens {
		s, lower, text := &sections[len(sections)-1], strings.ToLower(token), ""
		addCode := func(code string) { s.codes, s.texts = s.codes+code, append(s.texts, "") }
		switch {
		case token == ";":
			sections = append(sections, formatSection{texts: []string{""}})
			continue
		case lower == "general":
			addCode("@")
		case formatCode.MatchString(lower):
			addCode(strings.TrimPrefix(lower, "[")[:1])
			s.isForText = s.isForText || token == "@"
		case token == "," && strings.ContainsAny(s.codes, "0#?"):
			if i+1 == len(tokens) || !strings.Contains("0#?", tokens[i+1]) {
				addCode(",") // it divides by 1000, which show does not support
			}
		case token[0] == '"':
			text = strings.Trim(token, `"`)
		case token[0] == '\\':
			text = token[1:]
		case strings.HasPrefix(token, "[$"): // a currency and a language, as in [$€-407]
			text, _, _ = strings.Cut(strings.TrimSuffix(token[2:], "]"), "-")
		case token[0] == '[' && strings.ContainsAny(token, "<=>"):
			addCode("<") // nor a condition
		case token[0] == '[', token[0] == '_', token[0] == '*', lower == "am/pm": // colors and padding
		case token == "/" && strings.HasSuffix(s.codes, "?"):
			addCode("/") // nor a fraction
		default:
			text = token
		}
		s.texts[len(s.texts)-1] += text
	}
	return sections
}

// showText adds what a format puts around text, as "rack-"@ does.
func (f numberFormat) showText(text string) string {
	if len(f) == 0 || trim(text) == "" {
		return text
	}
	last := f[len(f)-1]
	if last.codes != "@" || !last.isForText {
		return text
	}
	return last.texts[0] + text + last.texts[1]
}

// show returns a number as the sheet shows it. If it cannot, it returns the plain number and false.
func (f numberFormat) show(n float64, is1904 bool) (string, bool) {
	plain := strconv.FormatFloat(n, 'g', 15, 64)
	switch {
	case !(math.Abs(n) < 1e15): // a spreadsheet keeps 15 digits
		return strconv.FormatFloat(n, 'E', 5, 64), true
	case len(f) == 0:
		return plain, true
	case strings.Contains(f[0].codes, "<"):
		return plain, false
	}
	s, sign := f[0], ""
	switch {
	case n < 0 && len(f) > 1 && !f[1].isForText:
		s = f[1]
	case n < 0:
		sign = "-"
	case n == 0 && len(f) > 2 && !f[2].isForText:
		s = f[2]
	}
	hasText := trim(strings.Join(s.texts, "")) != ""
	switch {
	case s.isForText, s.codes == "" && !hasText, strings.Contains(s.codes, "e") && !hasText: // these only hide digits
		return plain, true
	case s.codes == "@":
		return sign + s.texts[0] + strings.TrimPrefix(plain, "-") + s.texts[1], true
	case digitCodes.MatchString(s.codes):
		return sign + s.fillDigits(math.Abs(n)), true
	case clockCodes.MatchString(s.codes) && n >= 0 && n < 3e6:
		return showDateOrTime(n, s.codes, is1904), true
	}
	return plain, false
}

// fillDigits puts the digits of n in the places of 0, # and ?. The first place takes those that are left over.
func (s formatSection) fillDigits(n float64) string {
	codes, isPercent := strings.CutSuffix(s.codes, "%")
	if isPercent {
		n *= 100
	}
	wholeCodes, decimalCodes, _ := strings.Cut(codes, ".")
	scale := math.Pow10(min(len(decimalCodes), 15))
	whole, decimals, _ := strings.Cut(strconv.FormatFloat(math.Round(n*scale)/scale, 'f', len(decimalCodes), 64), ".")
	whole, decimals = strings.TrimLeft(whole, "0"), strings.TrimRight(decimals, "0")
	var out strings.Builder
	for i, code := range s.codes {
		out.WriteString(s.texts[i])
		inWhole, inDecimals := len(whole)-len(wholeCodes)+i, i-len(wholeCodes)-1
		if i == 0 {
			out.WriteString(whole[:max(inWhole, 0)])
		}
		switch {
		case code == '.', code == '%':
			out.WriteRune(code)
		case i < len(wholeCodes) && inWhole >= 0:
			out.WriteByte(whole[inWhole])
		case inDecimals >= 0 && inDecimals < len(decimals):
			out.WriteByte(decimals[inDecimals])
		case code == '0':
			out.WriteByte('0')
		}
	}
	return out.String() + s.texts[len(s.codes)]
}

func showDateOrTime(days float64, codes string, is1904 bool) string {
	seconds := int64(math.Round(days * 24 * 60 * 60))
	hasTime := strings.ContainsAny(codes, "hs")
	if hasTime && !strings.ContainsAny(codes, "yd") {
		return strings.TrimSuffix(fmt.Sprintf("%d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60), ":00")
	}
	epoch := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
	if is1904 {
		epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	moment := time.Unix(epoch.Unix()+seconds, 0).UTC()
	if !hasTime {
		return moment.Format(time.DateOnly)
	}
	return strings.TrimSuffix(strings.TrimSuffix(moment.Format(time.DateTime), ":00"), " 00:00")
}
