package clustercmd

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// periodFlag is a flag for the start or the end of a period.
type periodFlag struct {
	at    *time.Time
	isEnd bool
}

func (f periodFlag) Type() string   { return "time" }
func (f periodFlag) String() string { return "" }

func (f periodFlag) Set(text string) (err error) {
	*f.at, err = parseMoment(text, f.isEnd, time.Now())
	return err
}

// parseMoment reads a time as lpmos audit prints it, in the zone of now, or as JSON has it, or an age. A
// date at the end of a period includes that day.
func parseMoment(text string, isEnd bool, now time.Time) (time.Time, error) {
	if day, err := time.ParseInLocation(time.DateOnly, text, now.Location()); err == nil {
		if isEnd {
			return day.AddDate(0, 0, 1), nil
		}
		return day, nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return at, nil
		}
	}
	if number, isDays := strings.CutSuffix(text, "d"); isDays {
		if days, err := strconv.ParseUint(number, 10, 16); err == nil {
			return now.AddDate(0, 0, -int(days)), nil
		}
	}
	if age, err := time.ParseDuration(text); err == nil && age >= 0 {
		return now.Add(-age), nil
	}
	return time.Time{}, errors.New(`specify a date (2026-03-01), a time ("2026-03-01 14:30") or an age (90m, 12h, 7d)`)
}
