package plain

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsAtTheFirstReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(want time.Duration, wantErr error, sleep func() error) {
			t.Helper()
			began := time.Now()
			err := sleep()
			if time.Since(began) != want || !errors.Is(err, wantErr) {
				t.Errorf("it slept %s and returned %v, want %s and %v", time.Since(began), err, want, wantErr)
			}
		}
		check(time.Hour, nil, func() error { return Sleep(t.Context(), time.Hour) })

		wake := make(chan struct{})
		time.AfterFunc(time.Second, func() { close(wake) })
		check(time.Second, nil, func() error { return SleepUntilWoken(t.Context(), time.Hour, wake) })

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		check(time.Minute, context.DeadlineExceeded, func() error { return Sleep(ctx, time.Hour) })
	})
}
