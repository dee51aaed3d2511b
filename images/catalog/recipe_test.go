package catalog

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const ownRecipe = `recipes:
  - name: gold-{version}
    releases: [{version: 1.10}]
    arch: {amd64: x86_64}
    index: https://images.example.org/gold/
    build: 'gold-{version}-(\d+)\.raw'
    image: gold-{version}-{build}.raw
    sums: SHA256SUMS
`

func TestASitesRecipeNeedsFewKeys(t *testing.T) {
	t.Parallel()
	entries, err := Parse("site.yaml", []byte("\ufeff---\n"+strings.ReplaceAll(ownRecipe, "\n", "\r\n")))
	if err != nil || len(entries) != 1 {
		t.Fatalf("%d entries: %v", len(entries), err)
	}
	e := entries[0]
	got := fmt.Sprint(e.Name, " ", e.OS, " ", e.Version, " ", e.locate("7").sums)
	if want := "gold-1.10 gold 1.10 https://images.example.org/gold/SHA256SUMS"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if build := newestIn([]byte("gold-1.10-9.raw gold-1.10-10.raw gold-1x10-11.raw"), e.build); build != "10" {
		t.Errorf("the newest build is %q, want 10", build)
	}
}

func TestAMistakeIsNamedWithItsLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ old, with, want string }{
		{ownRecipe, "", `1: expected a mapping`},
		{ownRecipe, "recipes: []", `1: expected a list`},
		{"sums:", "summs:", `8: unknown key "summs"`},
		{"    sums", "\tsums", `8: `},
		{"SUMS\n", "SUMS\n    sums: again\n", `9: duplicate key`},
		{"    arch: {amd64: x86_64}\n", "", `2: this recipe is missing the required key arch`},
		{"amd64:", "riscv:", `4: unknown key "riscv"`},
		{"name: gold", "name: Gold", `2: "Gold-1.10": use up to 64 characters from a-z`},
		{"{version: 1.10}", "{version: 1}, {version: 1}", `2: duplicate entry name gold-1`},
		{"https:", "ftp:", `5: index is not an http or https URL`},
		{"gold/", "{build}/", `5: \{build\} has no value in index`},
		{`(\d+)`, `\d+`, `6: build must have exactly one capture group`},
		{`(\d+)`, `(\d+`, `6: build: .*missing closing`},
		{"-{build}", "-{biuld}", `7: \{biuld\} has no value in image`},
		{"SHA256SUMS", "[a]", `8: expected a string`},
		{"SUMS\n", "SUMS\n    signature: a.asc\n", `9: signature requires keys`},
		{"SUMS\n", "SUMS\n    signature: a.asc\n    keys: key.asc\n", `9: signature requires fingerprints`},
		{"SUMS\n", "SUMS\n    keys: key.asc\n", `9: .*require the signature field`},
		{"SUMS\n", "SUMS\n    fingerprints:\n      - 7DB87C81\n", `10: a fingerprint must be the full 40`},
		{"SUMS\n", "SUMS\n    redirects: [https://a.example]\n", `9: invalid hostname`},
	} {
		_, err := Parse("site.yaml", []byte(strings.Replace(ownRecipe, c.old, c.with, 1)))
		if !regexp.MustCompile(`^site.yaml:` + c.want).MatchString(fmt.Sprint(err)) {
			t.Errorf("%q for %q: got %v, want %s", c.with, c.old, err, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(Builtin))
	f.Add([]byte(ownRecipe))
	f.Add([]byte("recipes:\n- &a {name: *a, note: |\n    x\n}\n---\n"))
	withLine := regexp.MustCompile(`^f:\d+: `)
	f.Fuzz(func(t *testing.T, text []byte) {
		entries, err := Parse("f", text)
		if err != nil && !withLine.MatchString(err.Error()) {
			t.Errorf("no line in %v", err)
		}
		for _, e := range entries {
			if e.Host() == "" || (e.signature != "" && len(e.fingerprints) == 0) {
				t.Errorf("an entry cannot be used: %+v", e)
			}
		}
	})
}

func FuzzIndex(f *testing.F) {
	f.Add([]byte(`["v1.9.5","v1.14.10","v1.15.0-alpha.1"]`))
	f.Add([]byte(`["..\/..\/other", "99999999999999999999999", "1?x=", "\u001b[2J"]`))
	anything := regexp.MustCompile(`"([^"]*)"`)
	f.Fuzz(func(t *testing.T, index []byte) {
		build := newestIn(index, anything)
		if strings.ContainsAny(build, "/?#%@:\\ \x1b") || strings.HasPrefix(build, ".") || Newer(build, build) {
			t.Errorf("the build %q could steer a URL", build)
		}
	})
}
