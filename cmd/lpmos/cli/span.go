package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const day = 24 * time.Hour

// Span is the value of a flag for a length of time. Unlike Go's, it may begin with weeks or days: 2w, 3d, 1d12h.
type Span struct{ time.Duration }

var longUnit = regexp.MustCompile(`^(\d{1,3})([dw])(.*)$`)

// Set reads a span.
func (s *Span) Set(text string) error {
	var long time.Duration
	if parts := longUnit.FindStringSubmatch(text); parts != nil {
		n, _ := strconv.Atoi(parts[1])
		long, text = time.Duration(n)*day, cmp.Or(parts[3], "0")
		if parts[2] == "w" {
			long *= 7
		}
	}
	short, err := time.ParseDuration(text)
	if err != nil || short < 0 || short > fleet.MaxAllocation-long {
		return errors.New("must be a duration such as 90m, 8h, 3d or 2w, up to ten years")
	}
	s.Duration = long + short
	return nil
}

// String is empty for no time.
func (s *Span) String() string {
	switch {
	case s.Duration == 0:
		return ""
	case s.Duration%day == 0 && s.Duration < 1000*day:
		return fmt.Sprintf("%dd", s.Duration/day)
	case s.Duration%time.Hour == 0:
		return fmt.Sprintf("%dh", s.Duration/time.Hour)
	}
	return s.Duration.String()
}

// Type names the kind of value for the help.
func (s *Span) Type() string { return "time" }
