package fleet

import (
	"flag"
	"strconv"
	"testing"
)

// sequences is how many random command sequences a property test tries, unless -rapid.checks is given.
const sequences = 30

func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", strconv.Itoa(sequences)); err != nil {
		panic(err)
	}
	m.Run()
}
