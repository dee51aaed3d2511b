package main

import "testing"

func TestSearchEndsAtTheHighestRateThatPasses(t *testing.T) {
	t.Parallel()
	for _, first := range []int{200, 2000} {
		for _, limit := range append([]int{0}, leaseRates...) {
			last := 0 // benchDHCP reports the last rate that passed
			err := search(first, func(rate int) (bool, error) {
				if rate <= limit {
					last = rate
				}
				return rate <= limit, nil
			})
			if err != nil || last != limit {
				t.Errorf("from %d: found %d, %v; want %d", first, last, err, limit)
			}
		}
	}
}
