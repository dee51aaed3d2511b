// Package namerange reads ranges of machine names, such as node[100-360] and node[01-04,09].
// ui/static/filter/filter.js has the same rules for the dashboard.
package namerange

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// MaxNames is the most names that a range can stand for.
const MaxNames = 10000

const (
	maxLength = 2000
	maxName   = 253
)

var (
	brackets = lazyregexp.New(`\[[\d,-]+\]`)
	spanText = lazyregexp.New(`^(\d{1,9})(?:-(\d{1,9}))?$`)
	tokens   = lazyregexp.New(`\[[\d,-]+\]|,|[^,\[]+|\[`)
)

// Contains reports whether a word has numbers in brackets. The range may still be invalid.
func Contains(word string) bool { return brackets.MatchString(word) }

// Span is a run of numbers, which are padded with zeros to the width of the first.
type Span struct{ low, high, width int }

// Numbers is the content of one pair of brackets.
type Numbers []Span

// ParseNumbers reads a list in brackets, such as [01-04,09].
func ParseNumbers(text string) (Numbers, error) {
	var numbers Numbers
	for item := range strings.SplitSeq(strings.Trim(text, "[]"), ",") {
		m := spanText.FindStringSubmatch(item)
		if m == nil {
			return nil, errInvalid(text)
		}
		first, last := m[1], m[2]
		if last == "" {
			last = first
		}
		low, _ := strconv.Atoi(first) // nine digits fit
		high, _ := strconv.Atoi(last)
		isPaddedDifferently := last[0] == '0' && len(last) != len(first) // [1-09] could mean 1 or 01
		if high < low || isPaddedDifferently {
			return nil, errInvalid(text)
		}
		numbers = append(numbers, Span{low, high, len(first)})
	}
	return numbers, nil
}

func errInvalid(text string) error {
	return fmt.Errorf(`invalid range "%s"; use ascending numbers, like [8-12] or [01-04,09]`, text)
}

// TooLarge is the error for a range with more than MaxNames names.
func TooLarge(word string) error {
	return fmt.Errorf(`the range "%s" has more than %d names`, word, MaxNames)
}

// Count returns how many numbers there are, but at most MaxNames+1, so that products cannot overflow.
func (n Numbers) Count() (count int) {
	for _, s := range n {
		count = min(count+s.high-s.low+1, MaxNames+1)
	}
	return count
}

// Has reports whether text is one of the numbers, with the same padding.
func (n Numbers) Has(text string) bool {
	number, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return false
	}
	for _, s := range n {
		if s.low <= int(number) && int(number) <= s.high && s.format(int(number)) == text {
			return true
		}
	}
	return false
}

// PaddedLike returns the list in brackets with as many digits as text has, or "" if text is none of its numbers,
// whatever the padding.
func (n Numbers) PaddedLike(text string) string {
	padded := slices.Clone(n)
	for i := range padded {
		padded[i].width = len(text)
	}
	if !padded.Has(text) {
		return ""
	}
	var items []string
	for _, s := range padded {
		item := s.format(s.low)
		if s.high > s.low {
			item += "-" + s.format(s.high)
		}
		items = append(items, item)
	}
	return "[" + strings.Join(items, ",") + "]"
}

func (s Span) format(number int) string { return fmt.Sprintf("%0*d", s.width, number) }

// Expand returns the names that a word stands for. As in Slurm, the word can have several pairs of brackets, and
// can be a list: r[1-2]n[01-04],login.
func Expand(word string) ([]string, error) {
	if len(word) > maxLength {
		return nil, fmt.Errorf("a range can have at most %d characters", maxLength)
	}
	var all []string
	names := []string{""} // of the list's current item, as far as it has been read
	for _, token := range tokens.FindAllString(word+",", -1) {
		switch {
		case token == "," && names[0] == "":
			return nil, fmt.Errorf(`missing name next to a comma in "%s"`, word)
		case token == ",":
			all = append(all, names...)
			names = []string{""}
		case Contains(token):
			numbers, err := ParseNumbers(token)
			if err != nil {
				return nil, err
			}
			if len(names)*numbers.Count() > MaxNames {
				return nil, TooLarge(word)
			}
			names = numbers.appendTo(names)
		default:
			for i := range names {
				names[i] += token
			}
		}
		if len(all) > MaxNames {
			return nil, TooLarge(word)
		}
		if len(names[0]) > maxName {
			return nil, fmt.Errorf("a name in a range can have at most %d characters", maxName)
		}
	}
	return all, nil
}

// appendTo returns each prefix with each number.
func (n Numbers) appendTo(prefixes []string) (names []string) {
	for _, prefix := range prefixes {
		for _, s := range n {
			for number := s.low; number <= s.high; number++ {
				names = append(names, prefix+s.format(number))
			}
		}
	}
	return names
}
