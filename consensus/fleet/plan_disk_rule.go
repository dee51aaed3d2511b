package fleet

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// diskRule chooses a disk by its properties, so that one task description fits many machines:
// "smallest", "largest hdd", "ssd <1TB", "nvme model=*BOSS* not usb". All conditions must hold. The
// smallest match is used unless the rule says largest.
type diskRule struct {
	largest   bool
	single    bool // it says smallest or largest
	removable bool // it asks for such disks by name
	conds     []func(wire.Disk) bool
}

// diskRuleHelp is what a rule may say.
const diskRuleHelp = "smallest, largest, nvme, ssd, hdd, sata, sas, usb, model=TEXT, vendor=TEXT, a size such as <1TB, >=400GB or 400GB-1TB; not negates any of them"

// CheckDisk checks the syntax of a disk name or rule.
func CheckDisk(want string) error {
	_, err := parseDiskRule(want)
	return err
}

// IsDiskRule reports whether a text is a valid rule, as opposed to the name of one disk.
func IsDiskRule(want string) bool {
	rule, _ := parseDiskRule(want)
	return rule != nil
}

// HasDisk reports whether the machine has reported a disk that this name or rule stands for.
func (m *Machine) HasDisk(want string) bool {
	if m.Inventory == nil {
		return false
	}
	rule, _ := parseDiskRule(want)
	return slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return isNamed(d, want) || rule != nil && rule.takes(d) })
}

// parseDiskRule parses a rule. It returns nil if the text can only be a disk's name.
func parseDiskRule(want string) (*diskRule, error) {
	if strings.HasPrefix(want, "/dev/") && !strings.HasPrefix(want, "/dev/disk/by-") {
		return nil, invalid("disk", "%s may be a different disk at the next boot: give the serial number, the WWN, a path such as /dev/disk/by-path/…, or a rule (%s)", want, diskRuleHelp)
	}
	words, err := ruleWords(want)
	if err != nil {
		return nil, invalid("disk", "disk rule %q: %v", want, err)
	}
	r := &diskRule{}
	not := false
	for i, w := range words {
		if strings.EqualFold(w, "not") && i < len(words)-1 {
			not = !not
			continue
		}
		cond, err := r.cond(w, not)
		if err != nil {
			return nil, invalid("disk", "disk rule %q: %v", want, err)
		}
		if cond == nil {
			// A serial number may contain spaces, but no comparison.
			if strings.ContainsAny(want, "<>=") {
				return nil, invalid("disk", "disk rule %q: %q is not one of %s", want, w, diskRuleHelp)
			}
			return nil, nil
		}
		wanted := !not
		r.conds = append(r.conds, func(d wire.Disk) bool { return cond(d) == wanted })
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

// cond returns the condition for one word, or nil if rules have no such word.
func (r *diskRule) cond(word string, not bool) (func(wire.Disk) bool, error) {
	lower := strings.ToLower(word)
	if key, value, ok := strings.Cut(lower, "="); ok && key != "" && !strings.ContainsAny(key, "<>") {
		switch key {
		case "model":
			return func(d wire.Disk) bool { return like(d.Model, value) }, nil
		case "vendor":
			return func(d wire.Disk) bool { return like(d.Vendor, value) }, nil
		case "bus", "type":
			lower = value
		case "size":
			return sizeCond(value)
		default:
			return nil, nil
		}
	}
	switch lower {
	case "smallest", "largest":
		if not {
			return nil, fmt.Errorf("%s cannot be negated", lower)
		}
		r.largest, r.single = lower == "largest", true
		return func(wire.Disk) bool { return true }, nil
	case "ssd":
		return func(d wire.Disk) bool { return !d.Rotational }, nil
	case "hdd":
		return func(d wire.Disk) bool { return d.Rotational }, nil
	case "removable":
		r.removable = r.removable || !not
		return removable, nil
	case "nvme", "sata", "sas", "scsi", "virtio", "usb", "mmc":
		r.removable = r.removable || lower == "usb" && !not
		return func(d wire.Disk) bool { return d.Transport == lower }, nil
	}
	return sizeCond(strings.TrimPrefix(lower, "size"))
}

// like matches a substring or a pattern with *, ignoring case.
func like(have, want string) bool {
	have = strings.ToLower(have)
	if strings.Contains(want, "*") {
		ok, err := path.Match(want, have)
		return err == nil && ok
	}
	return want != "" && strings.Contains(have, want)
}

// sizeCond reads <1TB, <=1TB, >1TB, >=1TB and 400GB-1TB; nil if it is none of them.
func sizeCond(s string) (func(wire.Disk) bool, error) {
	op := s[:len(s)-len(strings.TrimLeft(s, "<>="))]
	if op == "" {
		from, to, ok := strings.Cut(s, "-")
		least, ok1 := parseSize(from)
		most, ok2 := parseSize(to)
		if !ok || !ok1 || !ok2 {
			return nil, nil
		}
		if least > most {
			return nil, fmt.Errorf("%s begins with the larger size", s)
		}
		return func(d wire.Disk) bool { return d.SizeBytes >= least && d.SizeBytes <= most }, nil
	}
	size, ok := parseSize(s[len(op):])
	if !ok {
		return nil, fmt.Errorf("%q is not a size; write it as 400GB or 1.5TB", s[len(op):])
	}
	switch op {
	case "<":
		return func(d wire.Disk) bool { return d.SizeBytes < size }, nil
	case "<=":
		return func(d wire.Disk) bool { return d.SizeBytes <= size }, nil
	case ">":
		return func(d wire.Disk) bool { return d.SizeBytes > size }, nil
	case ">=":
		return func(d wire.Disk) bool { return d.SizeBytes >= size }, nil
	}
	return nil, fmt.Errorf("%q is not a comparison; write <, <=, > or >=, or a range such as 400GB-1TB", op)
}

// parseSize reads a size as disks are sold (GB are powers of 1000) or with binary units.
func parseSize(s string) (uint64, bool) {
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

func (r *diskRule) takes(d wire.Disk) bool {
	return !slices.ContainsFunc(r.conds, func(holds func(wire.Disk) bool) bool { return !holds(d) })
}

func (r *diskRule) order(a, b wire.Disk) int {
	if r.largest && a.SizeBytes != b.SizeBytes {
		return bySize(b, a)
	}
	return bySize(a, b)
}

// explain says how the disk was chosen, where there was a choice.
func (r *diskRule) explain(want string, d wire.Disk, of int) string {
	which := "smallest"
	if r.largest {
		which = "largest"
	}
	switch {
	case want != "":
		return fmt.Sprintf("%s was chosen by the rule %q, as the %s of %d that fit", d.ID(), want, which, of)
	case of > 1:
		return fmt.Sprintf("no disk selected; the %s of %d that fit will be used: %s", which, of, d.ID())
	}
	return ""
}
