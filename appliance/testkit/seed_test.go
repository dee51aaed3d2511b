package testkit

import "testing"

func TestSeedIsFreshOnlyInATier(t *testing.T) {
	seeds := func() int {
		return len(map[uint64]bool{Seed(t): true, Seed(t): true, Seed(t): true})
	}
	t.Setenv("LPMOS_SEED", "")
	t.Setenv(SizeVariable, "")
	if got := seeds(); got != 1 {
		t.Errorf("got %d different seeds outside a tier, want 1", got)
	}
	t.Setenv(SizeVariable, "100")
	if seeds() == 1 {
		t.Error("a tier got the same seed three times")
	}
	t.Setenv("LPMOS_SEED", "42")
	if got := Seed(t); got != 42 {
		t.Errorf("got the seed %d, want that of LPMOS_SEED", got)
	}
}
