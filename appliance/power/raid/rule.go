package raid

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

const drivesHelp = "give serial numbers separated by commas, or a rule such as 'count=2 ssd'. A rule can have " +
	"count=N, controller=ID, ssd, hdd, sata, sas, nvme, model=TEXT, smallest, largest, and a size such as 480GB or <1TB"

// request is a level with either serial numbers or a rule.
type request struct {
	level   string
	serials []string

	count      int    // 0 takes all drives that match
	controller string // empty for any
	text       string // the rest of the rule, in the grammar of disk rules
	rule       settings.DiskRule
}

// CheckRequest checks the form of a level and of a list of serial numbers or a rule. It needs no BMC.
func CheckRequest(level, drives string) error {
	_, err := parseRequest(level, drives)
	return err
}

func parseRequest(level, drives string) (*request, error) {
	r := &request{level: strings.TrimSpace(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(level)), "raid"))}
	if _, known := driveCounts[r.level]; !known {
		return nil, refusal.Field("level", "invalid RAID level %q; use 0, 1, 5, 6, 10, 50 or 60", level)
	}
	if err := r.parseDrives(drives); err != nil {
		return nil, err
	}
	if r.count == 0 && r.level == "1" {
		r.count = 2
	}
	if len(r.serials) == 1 && !driveCounts[r.level].allows(1) {
		return nil, refusal.Field("drives", "%q is no rule, and as a serial number it is too few for RAID %s, which needs %s; %s",
			drives, r.level, driveCounts[r.level].words, drivesHelp)
	}
	if r.count > 0 && !driveCounts[r.level].allows(r.count) {
		return nil, refusal.Field("drives", "RAID %s needs %s, not %d; %s",
			r.level, driveCounts[r.level].words, r.count, drivesHelp)
	}
	return r, nil
}

func (r *request) parseDrives(drives string) error {
	terms := settings.DiskRuleTerms(drives)
	if len(terms) == 0 {
		return refusal.Field("drives", "%q names no drives; %s", drives, drivesHelp)
	}
	var rest []string
	for _, term := range terms {
		key, value, _ := strings.Cut(term, "=")
		key, value = strings.ToLower(key), strings.Trim(value, `"`)
		switch {
		case key != "count" && key != "controller":
			rest = append(rest, term)
		case len(rest) > 0 && strings.EqualFold(rest[len(rest)-1], "not"):
			return refusal.Field("drives", "%s cannot be negated; remove \"not\"", key)
		case key == "count":
			count, err := strconv.Atoi(value)
			if err != nil || count < 1 || r.count != 0 {
				return refusal.Field("drives", "invalid %q; give one count of 1 or more, such as count=2", term)
			}
			r.count = count
		case value == "" || r.controller != "":
			return refusal.Field("drives", "invalid %q; give one controller, as lpmos machine raid names it", term)
		default:
			r.controller = value
		}
	}
	hasOwnWords := len(rest) < len(terms)
	r.text = settings.AsDiskRule(strings.Join(rest, " "))
	if !hasOwnWords {
		r.text = settings.AsDiskRule(drives) // with its commas, which tell serial numbers from sizes
	}
	rule, err := settings.ParseDiskRule(r.text)
	switch {
	case rule == nil && (err != nil || hasOwnWords):
		return refusal.Field("drives", "invalid rule %q; %s", drives, drivesHelp)
	case rule == nil:
		return r.parseSerials(drives)
	case hasTest(rule, settings.OfVendor):
		return refusal.Field("drives", "a RAID rule cannot select drives by vendor; use model=TEXT")
	}
	r.rule = *rule
	return nil
}

func (r *request) parseSerials(list string) error {
	for serial := range strings.SplitSeq(list, ",") {
		serial = strings.TrimSpace(serial)
		if serial == "" {
			return refusal.Field("drives", "%q has an empty serial number; remove the extra comma", list)
		}
		if containsFold(r.serials, serial) {
			return refusal.Field("drives", "drive %s is listed twice; list each drive once", serial)
		}
		r.serials = append(r.serials, serial)
	}
	r.count = len(r.serials)
	return nil
}

func hasTest(rule *settings.DiskRule, tests ...settings.DiskTest) bool {
	return slices.ContainsFunc(rule.Conditions, func(c settings.DiskCondition) bool {
		return slices.Contains(tests, c.Test)
	})
}

func (r *request) allowsController(c *hwraid.Controller) bool {
	return r.controller == "" || strings.EqualFold(r.controller, c.ID)
}

// matches applies the rule's conditions exactly as an install applies them to disks.
func (r *request) matches(d hwraid.Drive) bool {
	if d.Media == "" && hasTest(&r.rule, settings.IsSSD, settings.IsHDD) {
		return false
	}
	disk := wire.Disk{Model: d.Model, SizeBytes: d.SizeBytes, Rotational: d.Media == "hdd", Transport: d.Protocol}
	return r.text == "" || planner.HasDisk([]wire.Disk{disk}, r.text)
}

// driveCount is how many drives a level can have.
type driveCount struct {
	words  string
	allows func(n int) bool
}

var driveCounts = map[string]driveCount{
	"0":  {"at least 1 drive", func(n int) bool { return n >= 1 }},
	"1":  {"exactly 2 drives", func(n int) bool { return n == 2 }},
	"5":  {"at least 3 drives", func(n int) bool { return n >= 3 }},
	"6":  {"at least 4 drives", func(n int) bool { return n >= 4 }},
	"10": {"an even number of drives, at least 4", func(n int) bool { return n >= 4 && n%2 == 0 }},
	"50": {"equal groups of 3 or more drives, such as 6, 8 or 9", func(n int) bool { return hasSpans(n, 3) }},
	"60": {"equal groups of 4 or more drives, such as 8, 10 or 12", func(n int) bool { return hasSpans(n, 4) }},
}

// hasSpans reports whether n drives divide into equal spans. Controllers allow at most eight.
func hasSpans(n, fewestPerSpan int) bool {
	for spans := 2; spans <= 8; spans++ {
		if n%spans == 0 && n/spans >= fewestPerSpan {
			return true
		}
	}
	return false
}

func containsFold(list []string, text string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return strings.EqualFold(item, text) })
}
