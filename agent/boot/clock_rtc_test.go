package boot

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

func TestTheHardwareClockIsSetWhenItIsOff(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 18, 23, 59, 58, 7e8, time.FixedZone("CET", 3600))
	for _, c := range []struct {
		name  string
		holds time.Time // zero: no valid time
		fails error     // when it is set
		set   bool
		says  string
	}{
		{"right", now.Add(-2 * time.Second), nil, false, ""},
		{"a dead battery", time.Date(1970, 1, 1, 0, 0, 9, 0, time.UTC), nil, true, "was 1970-01-01 00:00:09, set to 2026-12-18 22:59:59 UTC"},
		{"ahead", now.AddDate(73, 0, 0), nil, true, "was 2099-12-18 22:59:58, set to"},
		{"no valid time", time.Time{}, nil, true, "was invalid, set to"},
		{"it cannot be set", time.Unix(0, 0), syscall.EACCES, false, "failed to set the time (was 1970-01-01 00:00:00): permission denied"},
	} {
		var said string
		var got *rtcTime
		setRTC(func() time.Time { return now }, func(request uintptr, r *rtcTime) error {
			switch {
			case request == rtcSetTime && c.fails != nil:
				return c.fails
			case request == rtcSetTime:
				got = r
			case c.holds.IsZero():
				return syscall.EINVAL
			default:
				*r = rtcTimeOf(c.holds)
			}
			return nil
		}, func(format string, args ...any) { said += fmt.Sprintf(format, args...) })
		if (got != nil) != c.set || !strings.Contains(said, c.says) || c.says == "" && said != "" {
			t.Errorf("%s: set to %v, said %q; want %q", c.name, got, said, c.says)
		}
		if c.set && *got != (rtcTime{59, 59, 22, 18, 11, 126, 5, 351, 0}) {
			t.Errorf("%s: the clock is told %+v", c.name, *got)
		}
	}
	// The size is part of the request numbers.
	for _, request := range []uintptr{rtcReadTime, rtcSetTime} {
		if size := request >> 16 & 0x3fff; size != unsafe.Sizeof(rtcTime{}) {
			t.Errorf("request %x is for %d bytes, struct rtc_time has %d here", request, size, unsafe.Sizeof(rtcTime{}))
		}
	}
}
