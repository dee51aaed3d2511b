package filter

import (
	"strings"
	"testing"
)

// ui/api runs testdata/cases.json, because its rows are the API's views.

func noLabel(string) bool { return false }

func TestBlankAndOverlongFiltersAreRefused(t *testing.T) {
	t.Parallel()
	for _, query := range []string{" ", "\t\u00a0", strings.Repeat("*", maxLength+1)} {
		if f, err := Parse(query, noLabel); err == nil || f.Match(Machine{Name: "a"}) {
			t.Errorf("%.20q was accepted", query)
		}
	}
}

func TestAnExpectationSaysWhatIsThereInstead(t *testing.T) {
	t.Parallel()
	m := Machine{Health: "good", Hardware: &Hardware{MemoryBytes: 240 << 30, Cores: 32, Switches: []string{"leaf-2"},
		Parts: []HardwareParts{{KindLink, 1, 25000}, {KindLink, 1, 100}, {KindNVMe, 1, 3840755982336}}}}
	f, err := ParseExpectation("NVMe=2 memory=256G cores>=32 links=2x25G hdd>0 health=good switch=leaf-1")
	want := "NVMe=2, but the machine has 1x3.84T; memory=256G, but the machine has 240G; links=2x25G, but the machine has 1x25G and 1x100M; " +
		"hdd>0, but the machine has none; switch=leaf-1, but the machine has leaf-2"
	if got := strings.Join(f.Unmet(m), "; "); err != nil || got != want {
		t.Errorf("got %q, %v", got, err)
	}
	m.Hardware.Arch, m.Hardware.GPUs = "arm64", []GPUs{{7, "NVIDIA", "10de:2330"}}
	f, err = ParseExpectation("gpus>0 gpus=8 gpu=nvidia arch=amd64")
	if got := strings.Join(f.Unmet(m), "; "); err != nil || got != "gpus=8, but the machine has 7x10de:2330; arch=amd64, but the machine has arm64" {
		t.Errorf("got %q, %v", got, err)
	}
	for _, query := range []string{"", "gpus=8xnvida", "arch=x86", "2 NVMe", "nvmes=2", "memory=256", "health=fine", "rack=r7", "name=web", "memory>"} {
		if _, err := ParseExpectation(query); err == nil {
			t.Errorf("%q was accepted", query)
		}
	}
}

func TestCablesThatAreSwappedFailAnExpectation(t *testing.T) {
	t.Parallel()
	m := Machine{Hardware: &Hardware{Switches: []string{"mgmt-a", "leaf-a"}, Ports: []string{"e2", "e1"},
		Cables: []HardwareCable{{Switch: "mgmt-a", Port: "e2"}, {Switch: "leaf-a", Port: "e1"}}}}
	const has = " on the same cable, but the machine has leaf-a e1 and mgmt-a e2"
	for query, want := range map[string]string{
		"switch=leaf-a port=e1 switch=mgmt-a port=e2": "",
		"switch=leaf-a port=e2":                       "switch=leaf-a and port=e2" + has,
		"switch=leaf-a port=e1 port=e2":               "switch=leaf-a and port=e2" + has,
		"switch=leaf-a port=e2 switch=mgmt-a port=e1": "switch=leaf-a and port=e2" + has + "; switch=mgmt-a and port=e1" + has,
		"switch=leaf-a port=e3":                       "port=e3, but the machine has e1 and e2", // as acceptances have stored it
	} {
		f, err := ParseExpectation(query)
		if got := strings.Join(f.Unmet(m), "; "); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", query, got, err, want)
		}
		if why := f.Explain([]Machine{m}); (why == "") != (want == "") {
			t.Errorf("%s: got the explanation %q for the shortfall %q", query, why, want)
		}
	}
}

// Nothing selects a machine by accident: it takes a star, its name, or an exclusion of a fixed choice.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{`role=a,b -rack="r 7"`, "mac:52-54-", "''", "-x", "is:stalled", "a:'", "code:abc-def", "memory>=1.5TiB", "-links=2x25G,1", "health=ok", "switch:a*", "name=a[01-04,9]*,b", "-name='[1]'[2-1]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, query string) {
		m := Machine{Name: "§"}
		expected, _ := ParseExpectation(query)
		expected.Unmet(m)
		expected.Unmet(Machine{Hardware: &Hardware{Cores: 1, Parts: []HardwareParts{{KindLink, 1, 0}}}})
		parsed, _ := Parse(query, noLabel)
		parsed.Explain([]Machine{m, {Labels: map[string]string{"a": "b"}, Hardware: &Hardware{}}})
		if !parsed.Match(m) || parsed.Check([]Machine{m}) != nil || strings.ContainsAny(query, "*§") {
			return
		}
		for _, term := range parsed.terms {
			if !term.not || !term.values[0].choice {
				t.Errorf("%q selects a machine that it does not describe", query)
			}
		}
	})
}

func TestThreadsLabelWinsLikeAnyLabelNamedAfterHardware(t *testing.T) {
	t.Parallel()
	m := Machine{Labels: map[string]string{"threads": "8"}, Hardware: &Hardware{Threads: 64}}
	for query, want := range map[string]bool{"threads=8": true, "threads=64": false, "threads:64": true, "threads:8": false} {
		f, err := Parse(query, func(key string) bool { return key == "threads" })
		if err != nil || f.Match(m) != want {
			t.Errorf("%s: got %v, %v, want %v", query, f.Match(m), err, want)
		}
	}
}
