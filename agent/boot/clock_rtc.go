package boot

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"
	"unsafe"
)

// rtcDevice is the clock that runs while the machine is off. The kernel reads it at the
// next boot (CONFIG_RTC_HCTOSYS_DEVICE).
const rtcDevice = "/dev/rtc0"

// rtcSlack is how far the hardware clock may be off the system's: it counts whole seconds.
const rtcSlack = 5 * time.Second

// Requests of linux/rtc.h.
const (
	rtcReadTime = 0x80247009
	rtcSetTime  = 0x4024700a
)

// rtcTime is struct rtc_time, which is as struct tm: months from 0, years from 1900.
type rtcTime struct {
	sec, min, hour, day, month, year, weekday, yearDay, dst int32
}

func rtcTimeOf(t time.Time) rtcTime {
	t = t.UTC()
	return rtcTime{
		sec: int32(t.Second()), min: int32(t.Minute()), hour: int32(t.Hour()),
		day: int32(t.Day()), month: int32(t.Month()) - 1, year: int32(t.Year()) - 1900,
		weekday: int32(t.Weekday()), yearDay: int32(t.YearDay()) - 1,
	}
}

func (r rtcTime) time() time.Time {
	return time.Date(int(r.year)+1900, time.Month(r.month+1), int(r.day), int(r.hour), int(r.min), int(r.sec), 0, time.UTC)
}

// SetHardwareClock sets the machine's hardware clock to the system's time, in UTC, when it is off.
// An installed system starts from it: with a dead battery its certificates and package lists would
// not be valid until it has found a time server.
func SetHardwareClock(say Say) {
	f, err := os.Open(rtcDevice)
	if errors.Is(err, fs.ErrNotExist) {
		return // as on many virtual machines and single-board computers
	}
	if err != nil {
		say("hardware clock: %v", err)
		return
	}
	defer f.Close()
	setRTC(time.Now, func(request uintptr, t *rtcTime) error {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), request, uintptr(unsafe.Pointer(t))); errno != 0 {
			return errno
		}
		return nil
	}, say)
}

func setRTC(now func() time.Time, ask func(request uintptr, t *rtcTime) error, say Say) {
	was := "invalid" // the clock has lost power
	var held rtcTime
	if err := ask(rtcReadTime, &held); err == nil {
		if off := held.time().Sub(now()); off.Abs() <= rtcSlack {
			return
		}
		was = held.time().Format(time.DateTime)
	}
	want := rtcTimeOf(now().Round(time.Second))
	if err := ask(rtcSetTime, &want); err != nil {
		say("hardware clock: failed to set the time (was %s): %v", was, err)
		return
	}
	say("hardware clock: was %s, set to %s UTC", was, want.time().Format(time.DateTime))
}
