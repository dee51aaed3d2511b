package site

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestTooManyMachinesAreRefusedOnce(t *testing.T) {
	t.Parallel()
	file := func(head, row, tail string, n int) Input {
		text := []byte(head)
		for i := range n {
			text = fmt.Appendf(text, row, i)
		}
		return Input{"site.yaml", append(text, tail...)}
	}
	full := file("machines:\n", "- name: a%d\n  dns:\n  - 10.0.0.1\n", "presets:\n- name: web\n", fleet.MaxMachines)
	if _, err := Parse(full); err != nil {
		t.Fatal(err)
	}
	for name, inputs := range map[string][]Input{
		"before it is parsed": {file("machines:\n", "  - name: a%d\n", "[", fleet.MaxMachines+1)},
		"JSON":                {file(`{"machines": [`, `{"name": "a%d"},`, "{}]}", fleet.MaxMachines)},
		"in several files":    {full, file("machines:\n", "- name: b%d\n", "", 1), file("machines:\n", "- name: c%d\n", "", 1)},
	} {
		_, err := Parse(inputs...)
		mistakes, _ := err.(Mistakes)
		if len(mistakes) != 1 || !strings.Contains(err.Error(), "the limit of 20000 per cluster") {
			t.Errorf("%s: %.300v", name, err)
		}
	}
}
