package hostlist

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

var (
	// A label is key="text", key=text or a tag.
	nextLabel  = lazyregexp.New(`^[\s,;|]*([^=,;|\n]*)(= *(?:("(?:[^"\\]|\\.)*")|([^,;|\n]*)))?`)
	spacedPair = lazyregexp.New(`\s[\w./-]+=`)
)

// label sets a label, unless it has a value.
func (h *Host) label(key, value string) {
	if _, isSet := h.Labels[key]; !isSet {
		h.Labels = withEntry(h.Labels, key, value)
	}
}

// labelPair is one label of a cell, and its text there.
type labelPair struct{ key, value, text string }

func splitLabels(s string) (pairs []labelPair, err error) {
	for n := 0; s != ""; n++ {
		if n == maxColumns {
			return nil, fmt.Errorf("there are more than %d labels; remove some", maxColumns)
		}
		m := nextLabel.FindStringSubmatch(s)
		pair := labelPair{key: strings.ToLower(trim(m[1])), value: m[4]}
		used := len(m[0])
		if at := spacedPair.FindStringIndex(m[2]); at != nil && m[3] == "" { // role=worker rack=r7
			pair.value = m[2][1:at[0]]
			used += at[0] - len(m[2])
		}
		pair.text = strings.Trim(trim(s[:used]), ",;| ")
		s = s[used:]
		switch key, value, hasColon := strings.Cut(m[1], ":"); {
		case m[3] != "":
			pair.value, err = strconv.Unquote(m[3])
			if err != nil {
				return nil, errors.New(`cannot parse a quoted label; use \\ for a backslash`)
			}
		case m[2] != "":
			pair.value = trim(pair.value)
		case hasColon:
			pair.key, pair.value = labelKey(key), trim(value)
		case pair.key != "":
			pair.key, pair.value = cmp.Or(labelKey(pair.key), pair.key), "true"
		default:
			continue
		}
		pairs = append(pairs, pair)
	}
	return pairs, nil
}

// addLabels reads a cell of labels. Its warning has no value, which could be a password in the wrong column.
func (r *Row) addLabels(text string) error {
	pairs, err := splitLabels(text)
	for _, pair := range pairs {
		r.label(pair.key, pair.value)
		if r.Labels[pair.key] != pair.value {
			r.warn("label %.60q has several values, and only the first is used", pair.key)
		}
	}
	return err
}

// addTags reads NetBox's tags. Anybody can add one there, so a tag that makes no label is named, and stops nothing.
func (r *Row) addTags(text string) {
	pairs, err := splitLabels(text)
	if err != nil {
		r.warn("tag %.60q was skipped: %v", text, err)
	}
	for _, pair := range pairs {
		first, isSet := r.Labels[pair.key]
		switch {
		case settings.CheckLabelName(pair.key) != nil, pair.value == "":
			r.warn("tag %.60q was skipped because it makes no valid label", pair.text)
		case isSet && first != pair.value:
			r.warn("tag %.60q was skipped because label %s is already %.60q", pair.text, pair.key, first)
		default:
			r.label(pair.key, pair.value)
		}
	}
}
