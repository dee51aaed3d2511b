package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
)

func TestNamePatterns(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 3)
	promised := create("t1")
	promised.Spec.Hostname = "web-02"
	r.must(promised)
	r.machine("m1").Name = "web-01"
	r.machine("m0").Labels, r.machine("m1").Labels = map[string]string{"rack": "Row 7"}, map[string]string{"rack": "r8"}
	for pattern, want := range map[string]string{
		"":                     "ser0 web-01 ser2",
		"web-{01..40}":         "web-03 web-01 web-04",
		"web-{01..03}":         "web-03 web-01 refused",
		"web-{9..11}":          "web-9 web-10 web-11",
		"{rack}-{1..9}":        "row-7-1 r8-1 refused",
		"{serial}.example.org": "ser0.example.org ser1.example.org ser2.example.org",
		"db":                   "db refused refused",
	} {
		names, err := r.s.Namer(pattern)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range r.s.Machines() {
			name, err := names.Next(m)
			if err != nil {
				name = "refused"
			}
			got = append(got, name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q gives %v, want %s", pattern, got, want)
		}
	}
	for _, pattern := range []string{"web-{", "web}", "{}", "{a,b}", "{9..1}", "{a..z}", "{1..2}{1..2}", "web_{1..2}", "{1..99999999999}"} {
		if _, err := r.s.Namer(pattern); ErrorCode(err) != Invalid {
			t.Errorf("%q: %v", pattern, err)
		}
	}
}

func FuzzNamePattern(f *testing.F) {
	f.Add("web-{01..40}", "r7")
	f.Add("{rack}-{1..2}.{rack}", "=É 1")
	f.Fuzz(func(t *testing.T, pattern, rack string) {
		names, err := NewState().Namer(pattern)
		if err != nil {
			return
		}
		name, err := names.Next(&Machine{ID: "m", Name: "web-07", Record: Record{Labels: map[string]string{"rack": rack}}})
		if err == nil && !plain.ValidFQDN(name) {
			t.Errorf("it gives %q", name)
		}
	})
}
