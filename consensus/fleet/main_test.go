package fleet

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// sequences is how many random command sequences a property test tries, unless -rapid.checks is given.
const sequences = 30

func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", strconv.Itoa(sequences)); err != nil {
		panic(err)
	}
	if err := flag.Set("rapid.seed", fmt.Sprint(testkit.DefaultSeed())); err != nil {
		panic(err)
	}
	if m.Run() != 0 || *corpusFile == "" {
		return
	}
	if err := writeCorpus(*corpusFile); err != nil {
		fmt.Fprintln(os.Stderr, "record the corpus:", err)
		os.Exit(1)
	}
}
