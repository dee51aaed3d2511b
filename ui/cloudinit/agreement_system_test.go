//go:build system

package cloudinit

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var mutations = flag.Int("mutations", 1000, "how many mutated files each comparison takes")

//tier:no-qemu
func TestManyVerdictsAgreeWithNetplan(t *testing.T) {
	t.Parallel()
	compareWithNetplan(t, mutated(goodFiles(t, "networks.txtar"), *mutations))
}

//tier:no-qemu
func TestManyVerdictsAgreeWithPyYAML(t *testing.T) {
	t.Parallel()
	compareWithPyYAML(t, mutated(goodFiles(t, "userdata.txtar"), *mutations))
}

//tier:no-qemu
func TestNetplansOwnExamples(t *testing.T) {
	t.Parallel()
	examples := netplanExamples(t)
	for _, text := range examples {
		if _, err := CheckNetwork(text); err != nil {
			t.Errorf("%v, of\n%s", err, text)
		}
	}
	compareWithNetplan(t, examples)
	compareWithNetplan(t, mutated(examples, *mutations/2))
}

// TestNetplanKnowsOurKeys tries every key and word of the table, since mutations meet only some of them.
//
//tier:no-qemu
func TestNetplanKnowsOurKeys(t *testing.T) {
	t.Parallel()
	var texts []string
	for _, d := range []struct{ section, settings string }{
		{"ethernets", ""},
		{"ethernets", "renderer: NetworkManager"},
		{"wifis", "access-points: {a: {}}"},
		{"modems", "renderer: NetworkManager"},
		{"bonds", ""},
		{"bridges", ""},
		{"vlans", "id: 1, link: eno1"},
		{"vrfs", "table: 1"},
		{"tunnels", "mode: gre, local: 10.0.0.1, remote: 10.0.0.2"},
		{"tunnels", "mode: vxlan, id: 1"},
	} {
		device := netplanFile.keys[d.section].each
		for _, key := range slices.Sorted(maps.Keys(device.keys)) {
			values := samples(device.keys[key])
			if d.section != "ethernets" && anyDevice[key] != nil && key != "openvswitch" {
				values = values[:1]
			}
			for _, value := range values {
				texts = append(texts, fmt.Sprintf("version: 2\nethernets: {eno1: {}}\n%s: {x: {<<: {%s}, %s: %s}}", d.section, d.settings, key, value))
			}
		}
	}
	compareWithNetplan(t, texts)
}

// samples are values of a shape: each of its words, or else one value that fits.
func samples(s *shape) (values []string) {
	if s.valid != nil {
		words := strings.Fields(strings.NewReplacer(",", "", `"`, "", " or ", " ").Replace(s.want))
		if slices.ContainsFunc(words, func(w string) bool { return !s.valid(w) }) || s.valid("1") {
			candidates := slices.Concat([]string{"1", "eno1"}, words)
			words = candidates[slices.IndexFunc(candidates, s.valid):][:1]
		}
		for _, word := range words {
			values = append(values, strconv.Quote(word))
		}
	}
	if s.item != nil {
		for _, item := range samples(s.item) {
			values = append(values, "["+item+"]")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.keys)) {
		for _, value := range samples(s.keys[key]) {
			if s == route || s == rule {
				value += ", <<: {to: 192.0.2.0/24}"
			}
			values = append(values, "{"+key+": "+value+"}")
		}
	}
	if s.each != nil {
		name := "eno1"
		if s.name != nil {
			name = samples(s.name)[0]
		}
		for _, value := range samples(s.each) {
			values = append(values, "{"+name+": "+value+"}")
		}
	}
	return values
}

// netplanExamples are those that the package netplan.io installs.
func netplanExamples(t *testing.T) (texts []string) {
	t.Helper()
	paths, err := filepath.Glob("/usr/share/doc/netplan/examples/*.yaml")
	if err != nil || len(paths) == 0 {
		t.Fatalf("netplan's examples are not installed (%v): run the test with .ci/in-root", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(text))
	}
	return texts
}
