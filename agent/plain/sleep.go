package plain

import (
	"context"
	"time"
)

// Sleep waits for d, or until the context ends. It returns the context's error.
func Sleep(ctx context.Context, d time.Duration) error { return SleepUntilWoken(ctx, d, nil) }

// SleepUntilWoken is Sleep that also ends when it can receive from wake.
func SleepUntilWoken(ctx context.Context, d time.Duration, wake <-chan struct{}) error {
	select {
	case <-time.After(d):
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err()
}
