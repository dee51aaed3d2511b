package settings

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// DiskRule chooses a disk by its properties, so that one task description fits many machines:
// "smallest", "largest hdd", "ssd <1TB", "nvme model=*BOSS* not usb". All conditions must hold. The
// smallest match is used unless the rule says largest. Which disks meet a condition is the planner's business.
type DiskRule struct {
	Largest    bool
	Single     bool // it says smallest or largest
	Removable  bool // it asks for such disks by name
	Conditions []DiskCondition
}

// DiskCondition is one word of a rule.
type DiskCondition struct {
	Test DiskTest
	Not  bool
	Text string // in lower case
	// Size is what a disk is compared with, and the start of a range that ends at UpTo.
	Size, UpTo uint64
}

// DiskTest is what a condition asks of a disk.
type DiskTest int

// The tests.
const (
	AnyDisk DiskTest = iota + 1
	IsSSD
	IsHDD
	IsRemovable
	OnBus
	OfModel
	OfVendor
	SizeBelow
	SizeAtMost
	SizeAbove
	SizeAtLeast
	SizeBetween
)

// diskRuleHelp is what a rule may say.
const diskRuleHelp = "smallest, largest, nvme, ssd, hdd, sata, sas, usb, model=TEXT, vendor=TEXT, a size such as <1TB, >=400GB or 400GB-1TB; not negates any of them"

// CheckDisk checks the syntax of a disk name or rule.
func CheckDisk(want string) error {
	_, err := ParseDiskRule(want)
	return err
}

// IsDiskRule reports whether a text is a valid rule, as opposed to the name of one disk.
func IsDiskRule(want string) bool {
	rule, _ := ParseDiskRule(want)
	return rule != nil
}

// ParseDiskRule parses a rule. It returns nil if the text can only be a disk's name.
func ParseDiskRule(want string) (*DiskRule, error) {
	if strings.HasPrefix(want, "/dev/") && !strings.HasPrefix(want, "/dev/disk/by-") {
		return nil, refusal.Field("disk", "%s may be a different disk at the next boot: give the serial number, the WWN, a path such as /dev/disk/by-path/…, or a rule (%s)", want, diskRuleHelp)
	}
	words, err := ruleWords(want)
	if err != nil {
		return nil, refusal.Field("disk", "disk rule %q: %v", want, err)
	}
	r := &DiskRule{}
	not := false
	for i, w := range words {
		if strings.EqualFold(w, "not") && i < len(words)-1 {
			not = !not
			continue
		}
		cond, err := r.condition(w, not)
		if err != nil {
			return nil, refusal.Field("disk", "disk rule %q: %v", want, err)
		}
		if cond == nil {
			// A serial number may contain spaces, but no comparison.
			if strings.ContainsAny(want, "<>=") {
				return nil, refusal.Field("disk", "disk rule %q: %q is not one of %s", want, w, diskRuleHelp)
			}
			return nil, nil
		}
		cond.Not = not
		r.Conditions = append(r.Conditions, *cond)
		not = false
	}
	return r, nil
}

// ruleWords takes a rule apart at spaces and commas, and before a comparison, so that
// "ssd<1TB" is two words. A value in quotes may have spaces.
func ruleWords(s string) (words []string, err error) {
	word, quoted := "", false
	end := func() {
		if word != "" {
			words = append(words, word)
		}
		word = ""
	}
	for _, c := range s {
		switch {
		case c == '"':
			quoted = !quoted
		case quoted:
			word += string(c)
		case c == ' ' || c == ',':
			end()
		case (c == '<' || c == '>') && !strings.EqualFold(word, "size"):
			end()
			word = string(c)
		default:
			word += string(c)
		}
	}
	if quoted {
		return nil, fmt.Errorf("a quotation mark is missing")
	}
	end()
	return words, nil
}

// condition reads one word. It returns nil if rules have no such word.
func (r *DiskRule) condition(word string, not bool) (*DiskCondition, error) {
	lower := plain.ToLower(word)
	if key, value, ok := strings.Cut(lower, "="); ok && key != "" && !strings.ContainsAny(key, "<>") {
		switch key {
		case "model":
			return &DiskCondition{Test: OfModel, Text: value}, nil
		case "vendor":
			return &DiskCondition{Test: OfVendor, Text: value}, nil
		case "bus", "type":
			lower = value
		case "size":
			return sizeCondition(value)
		default:
			return nil, nil
		}
	}
	switch lower {
	case "smallest", "largest":
		if not {
			return nil, fmt.Errorf("%s cannot be negated", lower)
		}
		r.Largest, r.Single = lower == "largest", true
		return &DiskCondition{Test: AnyDisk}, nil
	case "ssd":
		return &DiskCondition{Test: IsSSD}, nil
	case "hdd":
		return &DiskCondition{Test: IsHDD}, nil
	case "removable":
		r.Removable = r.Removable || !not
		return &DiskCondition{Test: IsRemovable}, nil
	case "nvme", "sata", "sas", "scsi", "virtio", "usb", "mmc":
		r.Removable = r.Removable || lower == "usb" && !not
		return &DiskCondition{Test: OnBus, Text: lower}, nil
	}
	return sizeCondition(strings.TrimPrefix(lower, "size"))
}

var comparisons = map[string]DiskTest{"<": SizeBelow, "<=": SizeAtMost, ">": SizeAbove, ">=": SizeAtLeast}

// sizeCondition reads <1TB, <=1TB, >1TB, >=1TB and 400GB-1TB; nil if it is none of them.
func sizeCondition(s string) (*DiskCondition, error) {
	op := s[:len(s)-len(strings.TrimLeft(s, "<>="))]
	if op == "" {
		from, to, ok := strings.Cut(s, "-")
		least, ok1 := ParseSize(from)
		most, ok2 := ParseSize(to)
		if !ok || !ok1 || !ok2 {
			return nil, nil
		}
		if least > most {
			return nil, fmt.Errorf("%s begins with the larger size", s)
		}
		return &DiskCondition{Test: SizeBetween, Size: least, UpTo: most}, nil
	}
	size, ok := ParseSize(s[len(op):])
	if !ok {
		return nil, fmt.Errorf("%q is not a size; write it as 400GB or 1.5TB", s[len(op):])
	}
	if comparisons[op] == 0 {
		return nil, fmt.Errorf("%q is not a comparison; write <, <=, > or >=, or a range such as 400GB-1TB", op)
	}
	return &DiskCondition{Test: comparisons[op], Size: size}, nil
}

// ParseSize reads a size in lower case, as disks are sold (GB are powers of 1000) or with binary units.
func ParseSize(s string) (uint64, bool) {
	units := map[string]float64{"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12, "pb": 1e15,
		"k": 1e3, "m": 1e6, "g": 1e9, "t": 1e12, "p": 1e15, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40, "pib": 1 << 50}
	number := strings.TrimRight(s, "abcdefghijklmnopqrstuvwxyz")
	factor, ok := units[s[len(number):]]
	n, err := strconv.ParseFloat(number, 64)
	if !ok || err != nil || n < 0 || n*factor >= 1<<63 || strings.ContainsAny(number, "enxp+-") {
		return 0, false
	}
	return uint64(n * factor), true
}
