package consensus

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestWhichClockWins(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		name      string
		clocks    []time.Duration
		log, want time.Duration
	}{
		{"a majority against an earlier clock", []time.Duration{-time.Hour, 0, 0}, -day, 0},
		{"a majority against the log", []time.Duration{400 * day, 0, 0}, 400 * day, 0},
		{"two, one ahead", []time.Duration{400 * day, 0}, -day, 0},
		{"two, one behind the log", []time.Duration{0, -3 * day}, -day, 0},
		{"two, both behind the log", []time.Duration{0, -3 * day}, day, 0},
		{"three that all differ", []time.Duration{day, -day, 0}, -time.Second, 0},
		{"two against two", []time.Duration{day, day, 0, 0}, 0, 0},
	} {
		var clocks []time.Time
		for _, off := range tc.clocks {
			clocks = append(clocks, now.Add(off))
		}
		if got := agreedTime(clocks, now.Add(tc.log)).Sub(now); got != tc.want {
			t.Errorf("%s: got the clock that is off by %s, want %s", tc.name, got, tc.want)
		}
	}
}

func TestWhatANodeWithAWrongClockMayPropose(t *testing.T) {
	t.Parallel()
	at := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	login := fleet.RedeemLogin{}
	login.Session.ExpiresAt = at
	for _, tc := range []struct {
		by   fleet.Origin
		body fleet.Body
		want bool
	}{
		{body: fleet.ClaimPool{NodeID: "n1"}, want: true},
		{body: fleet.ExpireAllocation{MachineID: "m"}, want: true},
		{body: fleet.ReportMachine{ClaimExpires: at}, want: true},
		{body: fleet.ExtendLease{Until: at}},
		{body: login},
		{body: fleet.NoteFastBoot{}},
		{by: fleet.Origin{Name: "ann"}, body: fleet.DecideTask{TaskID: "t"}},
	} {
		if got := allowedWithWrongClock(tc.by, tc.body); got != tc.want {
			t.Errorf("%T by %q: got %t, want %t", tc.body, tc.by.Name, got, tc.want)
		}
	}
}
