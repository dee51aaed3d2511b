package fleet

import (
	"flag"
	"testing"
)

// sequences is how many random command sequences a property test tries, unless -rapid.checks is given.
var sequences = "30"

func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", sequences); err != nil {
		panic(err)
	}
	m.Run()
}
