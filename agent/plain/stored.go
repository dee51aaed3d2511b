package plain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Who returns the subject for a sentence about a user's action: the given name, or "somebody" if it is empty.
func Who(by string) string { return cmp.Or(by, "somebody") }

// Elapsed is such as "40 s" or "2 min 5 s".
func Elapsed(d time.Duration) string {
	s := max(0, d.Round(time.Second)/time.Second)
	switch {
	case s < 60:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return fmt.Sprintf("%d min %d s", s/60, s%60)
	}
	return fmt.Sprintf("%d h %d min", s/3600, s/60%60)
}

// MaxSentence is the size limit, in bytes, for stored text that may quote a user or a machine.
const MaxSentence = 1000

// Cut truncates text that will be stored.
func Cut(s string) string {
	if len(s) <= MaxSentence {
		return s
	}
	return strings.ToValidUTF8(s[:MaxSentence-len("…")], "") + "…"
}

// QuoteOrNone puts a text in quotes, or says "none".
func QuoteOrNone(s string) string {
	if s == "" {
		return "none"
	}
	return `"` + s + `"`
}

// JSON is for hashing and comparing values of our own types. It panics at one that cannot be encoded.
func JSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic("fleet: cannot hash: " + err.Error())
	}
	return string(b)
}

// ShortHash is as much of a hash as people are shown.
func ShortHash(hash string) string { return hash[:min(len(hash), 12)] }
