package netboot

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func (s *Server) alarmTexts() (texts []string) {
	for _, report := range s.Alarms() {
		texts = append(texts, report.Problem)
	}
	return texts
}

func TestShortageAlarmsKeepTheirCauses(t *testing.T) {
	var s shortages
	now := time.Now()
	causesWith := func(text string) (causes []string) {
		now = now.Add(describeEvery)
		for _, network := range []string{"10.0.1.0/24", "10.0.2.0/24"} {
			s.note(netip.MustParsePrefix(network), now, func() string { return text })
		}
		for _, report := range s.alarms(now) {
			causes = append(causes, report.Cause)
		}
		return causes
	}
	before, after := causesWith("5 leased"), causesWith("6 leased")
	if len(before) != 2 || before[0] == before[1] || !slices.Equal(before, after) {
		t.Errorf("got the causes %q and then %q, want one lasting cause for each network", before, after)
	}
}
