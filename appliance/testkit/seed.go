package testkit

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// DefaultSeed is random in make soak and make test-system, whose job is to find new bugs. Everywhere else it is
// fixed, so that a test's result depends only on the code. It is never 0.
func DefaultSeed() uint64 {
	if os.Getenv(SizeVariable) != "" {
		return 1 + rand.Uint64N(1e9)
	}
	return 1
}

// Seed returns the seed of a randomized test, and logs it. LPMOS_SEED overrides DefaultSeed.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := DefaultSeed()
	if text := os.Getenv("LPMOS_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("LPMOS_SEED is %q; give a number", text)
		}
	}
	t.Logf("LPMOS_SEED=%d", seed)
	return seed
}
