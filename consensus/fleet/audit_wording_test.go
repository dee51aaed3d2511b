package fleet

import (
	"bytes"
	"fmt"
	"go/build"
	"hash/crc32"
	"os"
	"strconv"
	"testing"
)

// A sentence that is edited in its rule would silently lose its older wording.
func TestTheWordingOfTheAuditDoesNotChange(t *testing.T) {
	p, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	var rules []byte
	for _, name := range p.GoFiles {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if name != "audit_wording.go" {
			rules = append(rules, text...)
		}
	}
	for _, w := range rewordedSinceLevel0 {
		if !bytes.Contains(rules, []byte(strconv.Quote(w.now))) {
			t.Errorf("no rule says %q any more.\n%s", w.now, needsALevel)
		}
	}
	if sum := crc32.ChecksumIEEE(fmt.Append(nil, rewordedSinceLevel0)); sum != 0x6a3ba2d {
		t.Errorf("rewordedSinceLevel0 has changed (checksum %#x).\n%s", sum, needsALevel)
	}
}
