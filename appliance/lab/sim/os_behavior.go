package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/lpmos/lpmos/ui/cloudinit"
)

// OSBehavior is what a simulated OS does in its first boot. The zero value succeeds at once and changes nothing.
type OSBehavior struct {
	Slow          time.Duration `json:"slow"` // how long the user data runs
	Fail          bool          `json:"fail"`
	Warn          bool          `json:"warn"`
	Silent        bool          `json:"silent"` // it never reports
	AddPartitions bool          `json:"add_partitions"`
	FormatDisks   bool          `json:"format_disks"`
	NewLease      time.Duration `json:"new_lease"` // the delay after the user data; 0 keeps the lease
	Hang          time.Duration `json:"hang"`      // the delay after the user data; 0 keeps running
}

// OSBehaviorNames lists the words that ParseOSBehavior accepts.
const OSBehaviorNames = "slow=DURATION, fail, warn, silent, add-partitions, format-disks, new-lease=DELAY, hang=DELAY"

// behaviorComment starts a line of user data that sets the behavior of one install.
const behaviorComment = "# lpmos-sim:"

// ParseOSBehavior reads a list such as "slow=45s,fail".
func ParseOSBehavior(text string) (OSBehavior, error) {
	var b OSBehavior
	switches := map[string]*bool{"fail": &b.Fail, "warn": &b.Warn, "silent": &b.Silent,
		"add-partitions": &b.AddPartitions, "format-disks": &b.FormatDisks}
	durations := map[string]*time.Duration{"slow": &b.Slow, "new-lease": &b.NewLease, "hang": &b.Hang}
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		name, value, _ := strings.Cut(word, "=")
		switch {
		case switches[word] != nil:
			*switches[word] = true
		case durations[name] != nil:
			d, err := time.ParseDuration(value)
			if err != nil || d <= 0 {
				return OSBehavior{}, fmt.Errorf("%q needs a positive duration, such as %s=45s", word, name)
			}
			*durations[name] = d
		default:
			return OSBehavior{}, fmt.Errorf("unknown behavior %q; use %s", word, OSBehaviorNames)
		}
	}
	return b, nil
}

// forUserData returns the behavior that the comments in the user data ask for, or else b.
func (b OSBehavior) forUserData(userData string) (OSBehavior, error) {
	var lists []string
	for line := range strings.Lines(cloudinit.Searchable(userData)) {
		list, found := strings.CutPrefix(strings.TrimSpace(line), behaviorComment)
		if found {
			lists = append(lists, list)
		}
	}
	if lists == nil {
		return b, nil
	}
	return ParseOSBehavior(strings.Join(lists, ","))
}
